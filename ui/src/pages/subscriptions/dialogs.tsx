// The forms for a Kafka cluster and for a subscription.
import { Button, NativeSelect, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import {
  createCluster,
  createSubscription,
  type KafkaCluster,
  type Properties,
  updateCluster,
} from "../../api/subscriptions.ts";
import { Dialog, useChange } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { Problem } from "../../components/layout.tsx";

const REQUIRED = { required: true, withAsterisk: false, spellCheck: false };

const textOf = (properties: Properties) => JSON.stringify(properties, null, 2);

// The parser's own message would quote the text, which may hold a secret.
function propertiesIn(text: string): Properties {
  try {
    return JSON.parse(text.trim() || "{}");
  } catch {
    throw new Error("The text is not valid JSON.");
  }
}

function FormDialog(props: { title: string; save: () => Promise<string>; onClose: () => void; children: ReactNode }) {
  const save = useChange(props.save, props.onClose);
  return (
    <Dialog title={props.title} size="lg" onClose={props.onClose}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        {props.children}
        <Problem error={save.error} />
        <div className="row end">
          <Button variant="default" onClick={props.onClose}>
            Cancel
          </Button>
          <Button type="submit" loading={save.isPending}>
            Save
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

export function ClusterDialog({ cluster, onClose }: { cluster?: KafkaCluster; onClose: () => void }) {
  const [name, setName] = useState(cluster?.name ?? "");
  const [text, setText] = useState(textOf(cluster?.properties ?? { "bootstrap.servers": "" }));
  async function save() {
    await (cluster ? updateCluster : createCluster)({ name, properties: propertiesIn(text) });
    return "Kafka cluster saved";
  }
  return (
    <FormDialog title={cluster ? "Edit the Kafka cluster" : "Add a Kafka cluster"} save={save} onClose={onClose}>
      <TextInput
        label="Name"
        data-autofocus
        disabled={Boolean(cluster)}
        {...REQUIRED}
        value={name}
        onChange={(event) => setName(event.currentTarget.value)}
      />
      <CodeInput label="Properties, as JSON" value={text} rows={8} onText={setText} />
      <p className="muted">A saved secret is shown as ***, and keeps its value if you leave it so.</p>
    </FormDialog>
  );
}

export function SubscriptionDialog({ clusters, onClose }: { clusters: string[]; onClose: () => void }) {
  const options = textOf({ "auto.offset.reset": "earliest" });
  const [form, setForm] = useState({ cluster: clusters[0] ?? "", topic: "", handler: "", options });
  const field = (name: keyof typeof form) => ({
    value: form[name],
    onChange: (event: { currentTarget: { value: string } }) => setForm({ ...form, [name]: event.currentTarget.value }),
  });
  async function save() {
    await createSubscription({
      source: `kafka://${form.cluster}/${form.topic.trim()}`,
      sink: `service://${form.handler.trim()}`,
      options: propertiesIn(form.options),
    });
    return "Subscription created";
  }
  return (
    <FormDialog title="Create a subscription" save={save} onClose={onClose}>
      <NativeSelect label="Kafka cluster" data={clusters} {...field("cluster")} />
      <TextInput label="Topic" data-autofocus {...REQUIRED} {...field("topic")} />
      <TextInput label="Handler" placeholder="Service/handler" {...REQUIRED} {...field("handler")} />
      <CodeInput
        label="Options, as JSON"
        rows={4}
        value={form.options}
        onText={(text) => setForm({ ...form, options: text })}
      />
    </FormDialog>
  );
}

import { Checkbox, TextInput } from "@mantine/core";
import { Webhook } from "lucide-react";
import { useState } from "react";
import { deleteHook, type Hook, putHook, useHooks } from "../api/hooks.ts";
import { ChangeButton, ConfirmButton, ConfirmDialog } from "../components/actions.tsx";
import { Card, Empty, Facts, Loaded, Notice, Page } from "../components/layout.tsx";
import { clip } from "../model/format.ts";

const EVENTS = ["failed", "paused", "killed", "overdue"];

function HookDialog({ hooks, onClose }: { hooks: Hook[]; onClose: () => void }) {
  const [form, setForm] = useState({ name: "", source: "", after: "", target: "" });
  const [on, setOn] = useState(["failed", "paused"]);
  const hasDeadline = on.includes("overdue");
  const field = (name: keyof typeof form) => ({
    required: true,
    withAsterisk: false,
    spellCheck: false,
    value: form[name],
    onChange: (event: { currentTarget: { value: string } }) => setForm({ ...form, [name]: event.currentTarget.value }),
  });
  async function create() {
    const name = form.name.trim();
    if (hooks.some((hook) => hook.name === name)) throw new Error("A hook of this name exists already.");
    await putHook({ ...form, name, on, after: hasDeadline ? form.after : undefined });
    return "Hook created";
  }
  return (
    <ConfirmDialog title="Create a hook" confirm="Create" size="lg" change={create} onClose={onClose}>
      <TextInput label="Name" data-autofocus {...field("name")} />
      <TextInput label="Source" placeholder="Service/handler, in which * matches any text" {...field("source")} />
      <Checkbox.Group label="Report invocations that are" value={on} onChange={setOn}>
        <div className="fields">
          {EVENTS.map((event) => (
            <Checkbox key={event} value={event} label={event} />
          ))}
        </div>
      </Checkbox.Group>
      {hasDeadline && <TextInput label="Overdue after" placeholder="1h" {...field("after")} />}
      <TextInput label="Target" placeholder="Service/handler or Object/key/handler" {...field("target")} />
    </ConfirmDialog>
  );
}

function HookCard({ hook }: { hook: Hook }) {
  return (
    <Card
      title={hook.name}
      actions={
        <ConfirmButton
          needs="deploy"
          label="Delete"
          title="Delete the hook"
          effect="It reports nothing more. The calls that it has made go on."
          change={() => deleteHook(hook.name).then(() => "Hook deleted")}
        />
      }
    >
      <div className="stack">
        <Facts
          facts={{
            Source: <bdi>{clip(hook.source)}</bdi>,
            Reports: hook.on.join(", "),
            "Overdue after": hook.after,
            Target: <bdi>{clip(hook.target)}</bdi>,
          }}
        />
        {hook.info?.map(({ message }) => (
          <Notice key={message}>{clip(message, 400)}</Notice>
        ))}
      </div>
    </Card>
  );
}

export function HooksPage() {
  const hooks = useHooks();
  const [isCreating, setCreating] = useState(false);
  return (
    <Page
      title="Hooks"
      summary="A hook calls a handler once when an invocation fails, pauses, is killed or is overdue."
      actions={
        <ChangeButton needs="deploy" onClick={() => setCreating(true)}>
          Create a hook
        </ChangeButton>
      }
    >
      <Loaded query={hooks}>
        {(all) => (
          <>
            {all.map((hook) => (
              <HookCard key={hook.name} hook={hook} />
            ))}
            {all.length === 0 && (
              <div className="card">
                <Empty icon={Webhook} title="No hooks yet">
                  The target of a hook gets the invocation's id, labels, step and error, and can alert a person.
                </Empty>
              </div>
            )}
            {isCreating && <HookDialog hooks={all} onClose={() => setCreating(false)} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

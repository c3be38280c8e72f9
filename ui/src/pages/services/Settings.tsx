import { Button, Switch, TextInput } from "@mantine/core";
import { useState } from "react";
import { queryClient } from "../../api/http.ts";
import { changeService, type Service, type ServiceSettings } from "../../api/registry.ts";
import { hasRole, useSession } from "../../api/session.ts";
import { ChangeButton, useChange } from "../../components/actions.tsx";
import { Card, Notice, Problem } from "../../components/layout.tsx";
import { plural } from "../../model/format.ts";

const DURATIONS = [
  ["journal_retention", "Journal retention", "Keeps the steps after completion."],
  ["idempotency_retention", "Idempotency retention", "Keeps results for retried requests."],
  ["workflow_completion_retention", "Workflow retention", "Keeps a workflow's result and state."],
  ["inactivity_timeout", "Inactivity timeout", "Asks a silent handler to suspend."],
  ["abort_timeout", "Abort timeout", "Then ends its attempt."],
] as const;

function retryText({ retry_policy: policy }: Service): string {
  const limit =
    policy.max_attempts === null
      ? "without a limit"
      : `and ${policy.on_max_attempts === "Kill" ? "killed" : "paused"} after ${plural(policy.max_attempts, "attempt")}`;
  return `A failing invocation is retried after ${policy.initial_interval} to ${policy.max_interval}, ${limit}. The service's code sets this policy.`;
}

export function Settings({ service }: { service: Service }) {
  const disabled = !hasRole(useSession(), "deploy");
  // Only what the user has changed is sent, so the other settings keep following the deployment.
  const [changes, setChanges] = useState<Partial<ServiceSettings>>({});
  const [saved, setSaved] = useState<Service>();
  const shown = { ...service, ...changes };
  const save = useChange(
    async () => {
      const isCleared = changes.failure_retention?.trim() === "";
      setSaved(await changeService(service.name, isCleared ? { ...changes, failure_retention: "0s" } : changes));
      await queryClient.refetchQueries({ queryKey: ["services"] });
      return "Settings saved";
    },
    () => setChanges({}),
  );
  const { info } = saved?.name === service.name && saved.revision === service.revision ? saved : service;
  const isChanged = Object.keys(changes).length > 0;
  return (
    <Card title="Settings">
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Switch
          label="Public"
          description="Clients can call it through the ingress."
          disabled={disabled}
          checked={shown.public}
          onChange={(event) => setChanges({ ...changes, public: event.currentTarget.checked })}
        />
        <div className="fields">
          {DURATIONS.filter(([name]) => service[name] !== undefined).map(([name, label, description]) => (
            <TextInput
              key={name}
              label={label}
              description={description}
              readOnly={disabled}
              value={shown[name]}
              onChange={(event) => setChanges({ ...changes, [name]: event.currentTarget.value })}
            />
          ))}
          <TextInput
            label="Failure retention"
            description="Keeps failures and their steps at least this long."
            placeholder="As long as successes"
            readOnly={disabled}
            value={shown.failure_retention ?? ""}
            onChange={(event) => setChanges({ ...changes, failure_retention: event.currentTarget.value })}
          />
          {service.ty === "VirtualObject" && (
            <TextInput
              label="State time to live"
              description="Deletes an object's state after this time without use."
              placeholder="Never expires"
              readOnly={disabled}
              value={shown.state_ttl ?? ""}
              onChange={(event) => setChanges({ ...changes, state_ttl: event.currentTarget.value || null })}
            />
          )}
        </div>
        <p className="muted">{retryText(service)}</p>
        {info?.map(({ message }) => (
          <Notice key={message}>{message}</Notice>
        ))}
        <Problem error={save.error} />
        <div className="row end">
          {isChanged && (
            <Button
              variant="default"
              onClick={() => {
                setChanges({});
                save.reset();
              }}
            >
              Discard
            </Button>
          )}
          <ChangeButton needs="deploy" type="submit" disabled={!isChanged} loading={save.isPending}>
            Save
          </ChangeButton>
        </div>
      </form>
    </Card>
  );
}

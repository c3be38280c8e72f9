// What an action on one invocation shares with a bulk job: its options, and the server's reasons to refuse.
import { Checkbox, NativeSelect } from "@mantine/core";
import { useDeployments } from "../api/registry.ts";
import { clip, formatCount, shortId } from "../model/format.ts";
import type { Action } from "../model/invocation.ts";
import { type ActionOptions, DEFAULT_DEPLOYMENTS, type Reason } from "../model/jobs.ts";
import { AppliedInput } from "./inputs.tsx";
import { InvocationLink } from "./values.tsx";

interface Props {
  action: Action;
  /** Limits the choice of deployments. */
  service?: string;
  options: ActionOptions;
  offersForce: boolean;
  onChange: (options: ActionOptions) => void;
}

function DeploymentSelect({ action, service, options, onChange }: Props) {
  const deployments = (useDeployments().data ?? []).filter(
    (deployment) => !service || deployment.services.some(({ name }) => name === service),
  );
  return (
    <NativeSelect
      label="Deployment"
      description="Its code must take the same steps as those that are kept."
      data={[
        { value: "latest", label: "The service's latest" },
        { value: "keep", label: "The same as before" },
        ...deployments.map(({ id, uri }) => ({ value: id, label: `${shortId(id)} at ${clip(uri, 60)}` })),
      ]}
      value={options.deployment ?? DEFAULT_DEPLOYMENTS[action]}
      onChange={(event) => onChange({ ...options, deployment: event.currentTarget.value })}
    />
  );
}

export function OptionFields(props: Props) {
  const { action, options, offersForce, onChange } = props;
  const { from = "failed" } = options;
  const start = from === "failed" || from === "start" ? from : "1";
  const setFrom = (value?: string) => onChange({ ...options, from: value?.trim() || undefined });
  return (
    <>
      {action === "retry" && (
        <NativeSelect
          label="Run again from"
          data={[
            { value: "failed", label: "The step that failed" },
            { value: "start", label: "The start" },
            { value: "1", label: "A journal entry" },
          ]}
          value={start}
          onChange={(event) => setFrom(event.currentTarget.value)}
        />
      )}
      {action === "retry" && start === "1" && (
        <AppliedInput label="First entry to discard" inputMode="numeric" value={from} onApply={setFrom} />
      )}
      {action === "restart-as-new" && (
        <AppliedInput
          label="Last entry to keep"
          placeholder="0, the input"
          inputMode="numeric"
          value={options.from}
          onApply={setFrom}
        />
      )}
      {DEFAULT_DEPLOYMENTS[action] && <DeploymentSelect {...props} />}
      {(offersForce || options.force) && (
        <Checkbox
          label="Force the retry"
          description="Only if the kept steps still hold: nothing has undone them, and changed state does not matter."
          checked={options.force ?? false}
          onChange={(event) => onChange({ ...options, force: event.currentTarget.checked || undefined })}
        />
      )}
    </>
  );
}

export function Reasons({ reasons }: { reasons: Reason[] }) {
  return reasons.map(({ message, count, example }) => (
    <p key={message}>
      <b>{formatCount(count)}</b>, such as <InvocationLink id={example} />:{" "}
      <span className="muted">{clip(message, 400)}</span>
    </p>
  ));
}

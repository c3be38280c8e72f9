// Previews an action on everything that matches a filter, and starts it as a job.
import { TextInput } from "@mantine/core";
import { useState } from "react";
import { useNavigate } from "react-router";
import { randomKey } from "../../api/http.ts";
import { getInvocations } from "../../api/invocations.ts";
import { previewJob, startJob } from "../../api/jobs.ts";
import { useLive } from "../../api/live.ts";
import { ConfirmDialog } from "../../components/actions.tsx";
import { Loaded, Notice } from "../../components/layout.tsx";
import { CodeBlock } from "../../components/Payload.tsx";
import { OptionFields, Reasons } from "../../components/repairs.tsx";
import { StatusTag, TargetName } from "../../components/values.tsx";
import { condition, type Filter } from "../../model/filter.ts";
import { formatCount, plural, shortId } from "../../model/format.ts";
import { type Action, ACTIONS, targetOf } from "../../model/invocation.ts";
import { type ActionOptions, allowsForce, type JobPreview, mayHaveEffect } from "../../model/jobs.ts";

const SAMPLE_SIZE = 5;

function Forecast({ preview }: { preview: JobPreview }) {
  const { matched, checked, would_succeed: succeed, would_skip: skip, would_fail: fail } = preview;
  const text =
    (checked < matched ? `Of the first ${formatCount(checked)}, ` : "") +
    `${formatCount(succeed)} would succeed, ${formatCount(skip)} would be skipped and ${formatCount(fail)} would fail.`;
  return (
    <>
      {skip + fail > 0 ? <Notice>{text}</Notice> : <p>{text}</p>}
      <Reasons reasons={preview.reasons} />
    </>
  );
}

export function BulkDialog({ action, filter, onClose }: { action: Action; filter: Filter; onClose: () => void }) {
  const navigate = useNavigate();
  const [key] = useState(randomKey);
  const [options, setOptions] = useState<ActionOptions>({});
  const [rate, setRate] = useState("");
  const { label, effect, statuses, isDestructive } = ACTIONS[action];
  // Without this, the preview of "Resume" would count invocations that are not stopped.
  const where = condition({
    ...filter,
    status: statuses.filter((status) => !filter.status || filter.status.includes(status)),
  });
  const job = { action, filter: where, ...options };
  const preview = useLive(
    ["preview", key, options],
    async (signal) => {
      const found = await previewJob(job, signal);
      return { ...found, invocations: await getInvocations(found.sample.slice(0, SAMPLE_SIZE), signal) };
    },
    { every: false },
  );
  const matched = preview.data?.matched ?? 0;

  async function start() {
    await startJob({ ...job, rate: rate ? Number(rate) : undefined }, key);
    navigate("/jobs");
    return "Job started";
  }
  return (
    <ConfirmDialog
      title={`${label}: all matching invocations`}
      confirm={matched ? `${label} (${formatCount(matched)})` : label}
      size="lg"
      disabled={!preview.data || !mayHaveEffect(preview.data)}
      isDestructive={isDestructive || options.force}
      change={start}
      onClose={onClose}
    >
      <p>{effect}</p>
      <CodeBlock label="the condition" code={where} />
      <div className="fields">
        <OptionFields
          action={action}
          service={filter.service}
          options={options}
          offersForce={preview.data?.reasons.some(({ message }) => allowsForce(message)) ?? false}
          onChange={setOptions}
        />
        <TextInput
          label="Actions per second"
          placeholder="2500"
          type="number"
          min={0.02}
          max={2500}
          step="any"
          value={rate}
          onChange={(event) => setRate(event.currentTarget.value)}
        />
      </div>
      <Loaded query={preview}>
        {({ invocations: sample, ...found }) => (
          <>
            <b>
              {matched
                ? `${plural(matched, "invocation matches", "invocations match")} now`
                : "The action applies to no invocation that matches."}
            </b>
            {matched > 0 && <Forecast preview={found} />}
            <ul className="sample">
              {sample.map((invocation) => (
                <li key={invocation.id}>
                  <span className="ellipsis">
                    <TargetName target={targetOf(invocation)} />
                  </span>
                  <code className="muted nowrap push">{shortId(invocation.id)}</code>
                  <StatusTag status={invocation.status} />
                </li>
              ))}
              {matched > sample.length && <li className="muted">and {formatCount(matched - sample.length)} more</li>}
            </ul>
          </>
        )}
      </Loaded>
      <p className="muted">The server runs the job, so you can close this page.</p>
    </ConfirmDialog>
  );
}

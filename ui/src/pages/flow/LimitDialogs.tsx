// The forms for a rule, a cluster limit and a pause.
import { NativeSelect, TextInput } from "@mantine/core";
import { useState } from "react";
import {
  type ClusterLimit,
  type Limits,
  putLimits,
  putRule,
  type Rule,
  setPaused,
  type Subject,
  subjectName,
} from "../../api/limits.ts";
import { useDeployments, useServices } from "../../api/registry.ts";
import { ConfirmDialog } from "../../components/actions.tsx";
import { clip } from "../../model/format.ts";

type LimitForm = Record<"concurrency" | "count" | "interval" | "burst", string>;

const formOf = ({ concurrency, rate }: Limits = {}): LimitForm => ({
  concurrency: String(concurrency ?? ""),
  count: String(rate?.count ?? ""),
  interval: rate?.interval ?? "1s",
  burst: rate?.burst === rate?.count ? "" : String(rate?.burst),
});

const numberIn = (text: string) => (text ? Number(text) : undefined);

const limitsOf = ({ concurrency, count, interval, burst }: LimitForm): Limits => ({
  concurrency: numberIn(concurrency),
  rate: count ? { count: Number(count), interval, burst: numberIn(burst) } : undefined,
});

function LimitFields({ form, onChange }: { form: LimitForm; onChange: (form: LimitForm) => void }) {
  const field = (name: keyof LimitForm) => ({
    value: form[name],
    onChange: (event: { currentTarget: { value: string } }) => onChange({ ...form, [name]: event.currentTarget.value }),
  });
  const positive = { type: "number", min: 1 };
  return (
    <>
      <TextInput label="Running at once" placeholder="Unlimited" {...positive} {...field("concurrency")} />
      <TextInput label="Starts per interval" placeholder="Unlimited" {...positive} {...field("count")} />
      {form.count && (
        <>
          <TextInput label="Interval" placeholder="1s, 5m or 1h" {...field("interval")} />
          <TextInput label="Starts at once" placeholder={form.count} {...positive} {...field("burst")} />
        </>
      )}
    </>
  );
}

export function RuleDialog({ rule, onClose }: { rule?: Rule; onClose: () => void }) {
  // The page refreshes `rule`. Saving must fail if it has changed since the form was filled from it.
  const [initial] = useState(rule);
  const [pattern, setPattern] = useState(initial?.pattern ?? "");
  const [description, setDescription] = useState(initial?.description ?? "");
  const [form, setForm] = useState(formOf(initial?.limits));
  const save = () =>
    putRule({ disabled: false, ...initial, pattern, description, limits: limitsOf(form) }).then(() => "Rule saved");
  return (
    <ConfirmDialog title={initial ? "Edit the rule" : "Add a rule"} confirm="Save" change={save} onClose={onClose}>
      <TextInput
        label="Pattern"
        placeholder="*, acme or acme/*"
        required
        withAsterisk={false}
        spellCheck={false}
        disabled={initial !== undefined}
        value={pattern}
        onChange={(event) => setPattern(event.currentTarget.value)}
      />
      <LimitFields form={form} onChange={setForm} />
      <TextInput
        label="Description"
        value={description}
        onChange={(event) => setDescription(event.currentTarget.value)}
      />
    </ConfirmDialog>
  );
}

interface SubjectProps {
  label: string;
  withHandlers: boolean;
  value?: Subject;
  onChange: (subject?: Subject) => void;
}

function SubjectSelect({ label, withHandlers, value, onChange }: SubjectProps) {
  const services = useServices().data ?? [];
  const deployments = useDeployments().data ?? [];
  const choices: { subject: Subject; uri?: string }[] = [
    ...services.flatMap(({ name, handlers }) => [
      { subject: { service: name } },
      ...(withHandlers ? handlers : []).map((handler) => ({ subject: { service: name, handler: handler.name } })),
    ]),
    ...deployments.map(({ id, uri }) => ({ subject: { deployment_id: id }, uri })),
  ];
  const data = choices.map(({ subject, uri }) => ({
    value: subjectName(subject),
    label: clip(uri ? `${subjectName(subject)} at ${uri}` : subjectName(subject), 100),
  }));
  return (
    <NativeSelect
      label={label}
      data={[{ value: "", label: "Choose…" }, ...data]}
      value={value ? subjectName(value) : ""}
      onChange={(event) => onChange(choices[event.currentTarget.selectedIndex - 1]?.subject)}
    />
  );
}

interface ClusterLimitProps {
  all: ClusterLimit[];
  limit?: ClusterLimit;
  onClose: () => void;
}

export function ClusterLimitDialog({ all, limit, onClose }: ClusterLimitProps) {
  const [subject, setSubject] = useState<Subject | undefined>(limit);
  const [form, setForm] = useState(formOf(limit));
  function choose(chosen?: Subject) {
    setSubject(chosen);
    const stored = chosen && all.find((each) => subjectName(each) === subjectName(chosen));
    if (stored) setForm(formOf(stored));
  }
  return (
    <ConfirmDialog
      title={limit ? `Limits of ${clip(subjectName(limit), 60)}` : "Add a limit"}
      confirm="Save"
      disabled={!subject}
      change={() => putLimits(subject ?? {}, limitsOf(form)).then(() => "Limits saved")}
      onClose={onClose}
    >
      {!limit && (
        <SubjectSelect label="Service, handler or deployment" withHandlers value={subject} onChange={choose} />
      )}
      <LimitFields form={form} onChange={setForm} />
    </ConfirmDialog>
  );
}

export function PauseDialog({ onClose }: { onClose: () => void }) {
  const [subject, setSubject] = useState<Subject>();
  return (
    <ConfirmDialog
      title="Pause a service or deployment"
      confirm="Pause"
      disabled={!subject}
      change={() => setPaused(subject ?? {}, true).then(() => "Paused")}
      onClose={onClose}
    >
      <SubjectSelect label="Service or deployment" withHandlers={false} value={subject} onChange={setSubject} />
      <p className="muted">Running attempts finish, and no new ones start. New invocations are accepted, and wait.</p>
    </ConfirmDialog>
  );
}

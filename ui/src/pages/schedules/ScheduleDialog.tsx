// Stores a schedule in two steps: a dry run shows its next run times, and then it is saved.
import { Button, NativeSelect, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { putSchedule, scheduleExists } from "../../api/schedules.ts";
import { Dialog, useChange } from "../../components/actions.tsx";
import { CodeInput } from "../../components/inputs.tsx";
import { Problem } from "../../components/layout.tsx";
import { When } from "../../components/values.tsx";
import { formatTime } from "../../model/format.ts";
import type { ScheduleForm } from "../../model/schedule.ts";

const OVERLAPS = [
  { value: "allow", label: "Start another one" },
  { value: "skip", label: "Skip the tick" },
  { value: "queue", label: "Wait for it to end" },
];
const CATCH_UPS = [
  { value: "all", label: "Run all of them" },
  { value: "latest", label: "Run the latest" },
  { value: "none", label: "Run none" },
];

function NextRuns({ times }: { times: string[] }) {
  if (!times.length) return <p className="muted">The schedule is paused.</p>;
  return (
    <>
      <b>Next runs, in your browser’s time zone</b>
      <ul className="sample">
        {times.map((time) => (
          <li key={time}>
            <code>{formatTime(Date.parse(time))}</code>
            <span className="push muted">
              <When at={Date.parse(time)} />
            </span>
          </li>
        ))}
      </ul>
    </>
  );
}

export function ScheduleDialog({ initial, onClose }: { initial: ScheduleForm; onClose: () => void }) {
  const [form, setForm] = useState(initial);
  const isNew = !initial.name;
  const preview = useMutation({
    mutationFn: async () => {
      if (isNew && (await scheduleExists(form.name))) throw new Error("A schedule of this name exists already.");
      return putSchedule(form, true);
    },
  });
  const save = useChange(() => putSchedule(form, false).then(() => "Schedule saved"), onClose);
  function edit(name: keyof ScheduleForm, value: string) {
    setForm({ ...form, [name]: value });
    preview.reset();
    save.reset();
  }
  const field = (name: keyof ScheduleForm) => ({
    value: form[name],
    onChange: (event: { currentTarget: { value: string } }) => edit(name, event.currentTarget.value),
  });
  const required = { required: true, withAsterisk: false, spellCheck: false };

  return (
    <Dialog title={isNew ? "Create a schedule" : "Edit the schedule"} size="lg" onClose={onClose}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          (preview.data ? save : preview).mutate();
        }}
      >
        <TextInput label="Name" data-autofocus disabled={!isNew} {...required} {...field("name")} />
        <TextInput
          label="Target"
          placeholder="Service/handler or Object/key/handler"
          {...required}
          {...field("target")}
        />
        <TextInput
          label="Cron expression or interval"
          placeholder="0 9 * * mon-fri, or 15m"
          {...required}
          {...field("when")}
        />
        <TextInput label="Time zone" placeholder="Europe/Berlin" spellCheck={false} {...field("timezone")} />
        <CodeInput label="Input, as JSON" rows={3} value={form.input} onText={(text) => edit("input", text)} />
        <details>
          <summary>More options</summary>
          <div className="stack">
            <NativeSelect label="If the previous invocation has not ended" data={OVERLAPS} {...field("overlap")} />
            <NativeSelect label="If ticks were missed" data={CATCH_UPS} {...field("catch_up")} />
            <TextInput label="Scope" {...field("scope")} />
            <TextInput label="Limit key" {...field("limit_key")} />
            <CodeInput
              label="Headers"
              placeholder="name: value"
              rows={2}
              value={form.headers}
              onText={(text) => edit("headers", text)}
            />
          </div>
        </details>
        {preview.data && <NextRuns times={preview.data.next_runs} />}
        <Problem error={preview.error ?? save.error} />
        <div className="row end">
          <Button variant="default" onClick={onClose}>
            Back
          </Button>
          <Button type="submit" loading={preview.isPending || save.isPending}>
            {preview.data ? "Save" : "Show next runs"}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

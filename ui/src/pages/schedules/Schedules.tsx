import { TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { CalendarClock } from "lucide-react";
import { useState } from "react";
import {
  deleteSchedule,
  loadScheduleForm,
  type Schedule,
  setSchedulePaused,
  triggerSchedule,
  useSchedules,
} from "../../api/schedules.ts";
import { ChangeButton, ConfirmDialog, useChange } from "../../components/actions.tsx";
import { Pager } from "../../components/inputs.tsx";
import { Card, Empty, Facts, Loaded, Page, Problem } from "../../components/layout.tsx";
import { InvocationLink, Tag, When } from "../../components/values.tsx";
import { clip, formatCount } from "../../model/format.ts";
import { EMPTY_FORM } from "../../model/schedule.ts";
import { ScheduleDialog } from "./ScheduleDialog.tsx";

const PAGE_SIZE = 20;

function StateTag({ schedule }: { schedule: Schedule }) {
  const active = schedule.error ? (["red", "Held"] as const) : (["green", "Active"] as const);
  const [tone, label] = schedule.paused ? (["orange", "Paused"] as const) : active;
  return (
    <Tag tone={tone}>
      <i className="dot" />
      {label}
    </Tag>
  );
}

function ScheduleFacts({ schedule }: { schedule: Schedule }) {
  const [next] = schedule.next_runs;
  const last = schedule.last_run;
  const count = (number: number) => (number ? formatCount(number) : undefined);
  return (
    <Facts
      facts={{
        Target: <bdi>{clip(schedule.target)}</bdi>,
        Every: schedule.every,
        Cron: schedule.cron && <code>{clip(schedule.cron)}</code>,
        "Time zone": schedule.cron && schedule.timezone,
        "Next run": next && <When at={Date.parse(next)} />,
        "Last run": last && (
          <>
            <InvocationLink id={last.invocation_id} /> <When at={Date.parse(last.time)} />
          </>
        ),
        Overlap: schedule.overlap,
        "Catch-up": schedule.catch_up,
        Started: formatCount(schedule.started),
        Queued: count(schedule.queued),
        Skipped: count(schedule.skipped),
        Missed: count(schedule.missed),
      }}
    />
  );
}

function ScheduleCard({ schedule }: { schedule: Schedule }) {
  const { name, paused } = schedule;
  const [isDeleting, setDeleting] = useState(false);
  const trigger = useChange(() => triggerSchedule(name).then(() => "Invocation started"));
  const pause = useChange(() =>
    setSchedulePaused(name, !paused).then(() => (paused ? "Schedule resumed" : "Schedule paused")),
  );
  const edit = useMutation({ mutationFn: () => loadScheduleForm(name) });
  const buttons = [
    ["Run now", trigger],
    [paused ? "Resume" : "Pause", pause],
    ["Edit", edit],
  ] as const;
  return (
    <Card
      title={name}
      note={<StateTag schedule={schedule} />}
      actions={
        <>
          {buttons.map(([label, action], i) => (
            <ChangeButton key={i} size="xs" variant="default" loading={action.isPending} onClick={() => action.mutate()}>
              {label}
            </ChangeButton>
          ))}
          <ChangeButton size="xs" variant="default" onClick={() => setDeleting(true)}>
            Delete
          </ChangeButton>
        </>
      }
    >
      <div className="stack">
        <ScheduleFacts schedule={schedule} />
        <Problem error={schedule.error ? new Error(schedule.error) : null} />
        <Problem error={trigger.error ?? pause.error ?? edit.error} />
      </div>
      {edit.data && <ScheduleDialog initial={edit.data} onClose={edit.reset} />}
      {isDeleting && (
        <ConfirmDialog
          title="Delete the schedule"
          confirm="Delete"
          isDestructive
          change={() => deleteSchedule(name).then(() => "Schedule deleted")}
          onClose={() => setDeleting(false)}
        >
          <p>
            <bdi>{name}</bdi> starts no more invocations. Those that it has started go on.
          </p>
        </ConfirmDialog>
      )}
    </Card>
  );
}

function ScheduleList({ all }: { all: Schedule[] }) {
  const [search, setSearch] = useState("");
  const [wanted, setPage] = useState(0);
  const found = all.filter(({ name, target }) => `${name} ${target}`.toLowerCase().includes(search.toLowerCase()));
  const lastPage = Math.max(0, Math.ceil(found.length / PAGE_SIZE) - 1);
  const page = Math.min(wanted, lastPage);
  return (
    <>
      {(all.length > PAGE_SIZE || search) && (
        <TextInput
          aria-label="Name or target"
          placeholder="Name or target"
          value={search}
          onChange={(event) => setSearch(event.currentTarget.value)}
        />
      )}
      {found.slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE).map((schedule) => (
        <ScheduleCard key={schedule.name} schedule={schedule} />
      ))}
      <Pager
        onPrevious={page > 0 ? () => setPage(page - 1) : undefined}
        onNext={page < lastPage ? () => setPage(page + 1) : undefined}
      />
    </>
  );
}

export function SchedulesPage() {
  const schedules = useSchedules();
  const [isCreating, setCreating] = useState(false);
  return (
    <Page
      title="Schedules"
      summary="A schedule calls a handler at the times of a cron expression, or at an interval."
      actions={<ChangeButton onClick={() => setCreating(true)}>Create a schedule</ChangeButton>}
    >
      <Loaded query={schedules}>
        {(all) =>
          all.length ? (
            <ScheduleList all={all} />
          ) : (
            <div className="card">
              <Empty icon={CalendarClock} title="No schedules yet">
                Each tick of a schedule starts exactly one invocation, even if a node fails.
              </Empty>
            </div>
          )
        }
      </Loaded>
      {isCreating && <ScheduleDialog initial={EMPTY_FORM} onClose={() => setCreating(false)} />}
    </Page>
  );
}

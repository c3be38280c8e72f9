import { TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { CalendarClock } from "lucide-react";
import { useState } from "react";
import { Link } from "react-router";
import { getInvocations, listInvocations } from "../../api/invocations.ts";
import { useLive } from "../../api/live.ts";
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
import { InvocationLink, Tag, type Tone, When } from "../../components/values.tsx";
import { clip, formatCount } from "../../model/format.ts";
import { links } from "../../model/links.ts";
import { sqlText } from "../../model/quote.ts";
import { EMPTY_FORM } from "../../model/schedule.ts";
import { InvocationTable } from "../invocations/InvocationTable.tsx";
import { ScheduleDialog } from "./ScheduleDialog.tsx";

const PAGE_SIZE = 20;
const RECENT_COUNT = 8;

function stateOf(schedule: Schedule, isBlocked: boolean): [Tone, string] {
  if (schedule.paused) return ["orange", "Paused"];
  if (schedule.error) return ["red", "Held"];
  return isBlocked ? ["red", "Blocked"] : ["green", "Active"];
}

function usePausedRun({ running }: Schedule) {
  const ids = running.slice(0, RECENT_COUNT).map((run) => run.invocation_id);
  const runs = useLive(["schedule runs", ids], (signal) => getInvocations(ids, signal));
  return runs.data?.find((run) => run.status === "paused");
}

/** Its query may read every invocation of the service, so it runs only on request. */
function RecentRuns({ schedule }: { schedule: Schedule }) {
  const [isOpen, setOpen] = useState(false);
  const filter = { service: schedule.target.split("/")[0], where: `invoked_by_schedule = ${sqlText(schedule.name)}` };
  const runs = useLive(["recent", filter], (signal) => listInvocations({ filter }, RECENT_COUNT, signal), {
    every: false,
    enabled: isOpen,
  });
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Recent runs</summary>
      {isOpen && (
        <Loaded query={runs}>
          {(rows) =>
            rows.length ? <InvocationTable invocations={rows} /> : <p className="muted">None is retained.</p>
          }
        </Loaded>
      )}
      <Link to={links.invocations(filter)}>All runs</Link>
    </details>
  );
}

function StateTag({ schedule, isBlocked }: { schedule: Schedule; isBlocked: boolean }) {
  const [tone, label] = stateOf(schedule, isBlocked);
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
  const pausedRun = usePausedRun(schedule);
  const buttons = [
    ["Run now", trigger],
    [paused ? "Resume" : "Pause", pause],
    ["Edit", edit],
  ] as const;
  return (
    <Card
      title={name}
      note={<StateTag schedule={schedule} isBlocked={pausedRun !== undefined} />}
      actions={
        <>
          {buttons.map(([label, action], i) => (
            <ChangeButton
              needs="operate"
              key={i}
              size="xs"
              variant="default"
              loading={action.isPending}
              onClick={() => action.mutate()}
            >
              {label}
            </ChangeButton>
          ))}
          <ChangeButton needs="deploy" size="xs" variant="default" onClick={() => setDeleting(true)}>
            Delete
          </ChangeButton>
        </>
      }
    >
      <div className="stack">
        {pausedRun && (
          <p>
            Its run <InvocationLink id={pausedRun.id} /> is paused. No tick starts another until that one ends.
          </p>
        )}
        <ScheduleFacts schedule={schedule} />
        {schedule.started > 0 && <RecentRuns schedule={schedule} />}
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
      actions={
        <ChangeButton needs="deploy" onClick={() => setCreating(true)}>
          Create a schedule
        </ChangeButton>
      }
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

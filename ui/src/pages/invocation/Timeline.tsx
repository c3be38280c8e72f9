// The steps and failed attempts of an invocation on a time axis, one page at a time.
import { Pagination, SegmentedControl, TextInput } from "@mantine/core";
import { ListX, Search } from "lucide-react";
import { useMemo, useState } from "react";
import { ENTRIES_MAX, loadPreviews } from "../../api/journal.ts";
import { useLive } from "../../api/live.ts";
import { Card, Empty, Notice } from "../../components/layout.tsx";
import { useNow } from "../../components/values.tsx";
import { formatCount, formatDuration, plural } from "../../model/format.ts";
import { type Invocation, isCompleted, journalKey, targetText } from "../../model/invocation.ts";
import { type JournalEvent, type Step, verbOf } from "../../model/journal.ts";
import { timeScale } from "../../model/timeScale.ts";
import { type Axis, EventRow, StepRow, valueIndex } from "./TimelineRows.tsx";

const ROWS_PER_PAGE = 100;
const ROWS_WITHOUT_FILTERS_MAX = 20;
const VIEWS = ["All", "Open", "Failed"] as const;

type Row =
  { position: number; step: Step; event?: undefined } | { position: number; step?: undefined; event: JournalEvent };

function rowsOf(steps: Step[], events: JournalEvent[]): Row[] {
  const rows: Row[] = [
    ...steps.map((step) => ({ position: step.index, step })),
    ...events.map((event) => ({ position: event.afterIndex + 0.5, event })),
  ];
  return rows.sort((a, b) => a.position - b.position);
}

function matches({ step, event }: Row, view: (typeof VIEWS)[number], search: string): boolean {
  if (view === "Open" && step?.outcome !== "open") return false;
  if (view === "Failed" && step && step.outcome !== "failure") return false;
  if (!search) return true;
  const text = step
    ? `${verbOf(step)} ${step.name} ${step.target ? targetText(step.target) : ""}`
    : (event.failure?.message ?? "");
  return text.toLowerCase().includes(search);
}

function axisOf(rows: Row[], invocation: Invocation, now: number): Axis & { from: number; to: number } {
  const times = rows
    .flatMap(({ step, event }) => (step ? [step.startedAt, step.endedAt] : [event.at]))
    .filter((at) => at !== null);
  // The browser's clock may be behind the server's.
  const end = Math.max(invocation.completed_at ?? now, ...times);
  if (rows.some(({ step }) => step?.outcome === "open") || times.length === 0) times.push(end);
  return {
    scale: timeScale(times),
    origin: invocation.created_at,
    end,
    from: Math.min(...times),
    to: Math.max(...times),
  };
}

function Rows({ rows, invocation }: { rows: Row[]; invocation: Invocation }) {
  const axis = axisOf(rows, invocation, useNow());
  const isTimed = rows.some(({ step }) => step?.startedAt !== null);
  const indexes = rows.flatMap(({ step }) => (step ? (valueIndex(step) ?? []) : []));
  const previews = useLive(
    ["previews", journalKey(invocation), indexes],
    (signal) => loadPreviews(invocation.id, indexes, signal),
    { every: false, keepPrevious: true },
  );
  return (
    <div className="timeline">
      <div className="timeline-row timeline-head" aria-hidden>
        <span>Step</span>
        <span className="step-value">Value</span>
        <span className="track">
          {isTimed ? (
            <>
              <span>+{formatDuration(axis.from - axis.origin)}</span>
              <span>+{formatDuration(axis.to - axis.origin)}</span>
            </>
          ) : (
            <span>Written by a release that stored no times</span>
          )}
        </span>
        <span className="number">Took</span>
      </div>
      <ol>
        {rows.map(({ step, event }) =>
          step ? (
            <StepRow
              key={step.index}
              step={step}
              invocation={invocation}
              axis={axis}
              preview={previews.data?.get(valueIndex(step) ?? -1)}
            />
          ) : (
            <EventRow key={`${event.type} ${event.at} ${event.afterIndex}`} event={event} axis={axis} />
          ),
        )}
      </ol>
    </div>
  );
}

function NoJournal({ invocation }: { invocation: Invocation }) {
  return isCompleted(invocation.status) ? (
    <Empty icon={ListX} title="There is no journal">
      The invocation never started, its journal was purged, or the service's journal retention has ended.
    </Empty>
  ) : (
    <Empty icon={ListX} title="No steps yet">
      The steps and the input appear when the invocation starts.
    </Empty>
  );
}

export function Timeline({
  invocation,
  steps,
  events,
}: {
  invocation: Invocation;
  steps: Step[];
  events: JournalEvent[];
}) {
  const [view, setView] = useState<(typeof VIEWS)[number]>("All");
  const [search, setSearch] = useState("");
  const [chosenPage, setPage] = useState<number>();
  const all = useMemo(() => rowsOf(steps, events), [steps, events]);
  const rows = useMemo(() => all.filter((row) => matches(row, view, search.trim().toLowerCase())), [all, view, search]);
  const pages = Math.ceil(rows.length / ROWS_PER_PAGE);
  // Until the user chooses a page, the last is shown: that is where an invocation is stuck or has failed.
  const page = Math.min(chosenPage ?? (invocation.status === "succeeded" ? 1 : pages), pages);

  const filters = all.length > ROWS_WITHOUT_FILTERS_MAX && (
    <>
      <TextInput
        size="xs"
        aria-label="Find a step"
        placeholder="Find a step"
        leftSection={<Search size={13} />}
        value={search}
        onChange={(event) => setSearch(event.currentTarget.value)}
      />
      <SegmentedControl
        size="xs"
        aria-label="Steps shown"
        data={[...VIEWS]}
        value={view}
        onChange={(value) => setView(value as typeof view)}
      />
    </>
  );
  return (
    <Card title="Timeline" note={steps.length > 0 && plural(steps.length, "step")} actions={filters} flush>
      {(invocation.journal_size ?? 0) > ENTRIES_MAX && (
        <Notice>
          The timeline has the first {formatCount(ENTRIES_MAX)} journal entries. Query <code>sys_journal</code> for the
          others.
        </Notice>
      )}
      {all.length === 0 && <NoJournal invocation={invocation} />}
      {all.length > 0 && rows.length === 0 && <Empty icon={Search} title="No step matches" />}
      {rows.length > 0 && (
        <Rows rows={rows.slice((page - 1) * ROWS_PER_PAGE, page * ROWS_PER_PAGE)} invocation={invocation} />
      )}
      {pages > 1 && (
        <div className="card-foot row end">
          <Pagination
            size="sm"
            total={pages}
            value={page}
            onChange={setPage}
            getItemProps={(number) => ({ "aria-label": `Page ${number}` })}
            getControlProps={(control) => ({ "aria-label": `${control} page` })}
          />
        </div>
      )}
    </Card>
  );
}

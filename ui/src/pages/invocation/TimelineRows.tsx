import { ChevronRight } from "lucide-react";
import { type ReactNode, useState } from "react";
import { ChangeButton } from "../../components/actions.tsx";
import { FailureView } from "../../components/Payload.tsx";
import { InvocationLink, TargetName, type Tone, When } from "../../components/values.tsx";
import { clip, formatDuration, formatTime } from "../../model/format.ts";
import { actionsFor, type Invocation, isCompleted } from "../../model/invocation.ts";
import { type JournalEvent, type Step, verbOf } from "../../model/journal.ts";
import type { TimeScale } from "../../model/timeScale.ts";
import { ActionDialog } from "./Actions.tsx";
import { EntryView } from "./EntryView.tsx";
import { RetryDialog } from "./RetryDialog.tsx";

export interface Axis {
  scale: TimeScale;
  /** When the invocation was created. */
  origin: number;
  /** Where the bars of open steps end. */
  end: number;
}

/** The types of step whose own entry carries a payload, and what that payload is. */
const OWN_PAYLOADS: Record<string, string | undefined> = {
  Input: "Input",
  Output: "Output",
  Call: "Argument",
  OneWayCall: "Argument",
  SetState: "Value",
  GetEagerState: "Value",
  GetEagerStateKeys: "Keys",
  CompletePromise: "Value",
  CompleteAwakeable: "Value",
  SendSignal: "Value",
  Awakeable: "Value",
  Signal: "Value",
};

const TONES: Record<string, Tone | undefined> = {
  Run: "teal",
  Call: "blue",
  OneWayCall: "blue",
  AttachInvocation: "blue",
  Sleep: "violet",
  GetPromise: "violet",
  Awakeable: "violet",
  Signal: "violet",
};

/** The entry whose payload represents the step in its row. */
export const valueIndex = (step: Step): number | undefined =>
  step.type === "Sleep"
    ? undefined
    : (step.resultIndex ?? (OWN_PAYLOADS[step.type] && step.outcome !== "open" ? step.index : undefined));

function Track({
  axis: { scale },
  from,
  to,
  isOpen,
}: {
  axis: Axis;
  from: number | null;
  to: number | null;
  isOpen?: boolean;
}) {
  const span = (start: number, end: number) => ({
    left: `${scale.percent(start)}%`,
    width: `${scale.percent(end) - scale.percent(start)}%`,
  });
  return (
    <span className="track">
      {scale.breaks.map((gap) => (
        <i
          key={gap.from}
          className="idle"
          style={span(gap.from, gap.to)}
          title={`${formatDuration(gap.to - gap.from)}, not to scale`}
        />
      ))}
      {from !== null && <i className="bar" data-open={isOpen || undefined} style={span(from, to ?? from)} />}
    </span>
  );
}

function ExpandableRow({
  tone,
  verb,
  name,
  value,
  track,
  took,
  children,
}: {
  tone: Tone;
  verb: string;
  name: ReactNode;
  value: ReactNode;
  track: ReactNode;
  took?: string;
  children: () => ReactNode;
}) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <li data-tone={tone}>
      <button
        type="button"
        className="timeline-row"
        aria-expanded={isExpanded}
        onClick={() => setExpanded(!isExpanded)}
      >
        <span className="step-name">
          <ChevronRight size={14} className="chevron" />
          <span className="verb">{verb}</span> <span className="ellipsis">{name}</span>
        </span>
        <span className="step-value ellipsis">{value}</span>
        {track}
        <span className="number">{took}</span>
      </button>
      {isExpanded && <div className="step-detail stack tight">{children()}</div>}
    </li>
  );
}

const moment = (at: number, axis: Axis) => `${formatTime(at)} (+${formatDuration(at - axis.origin)})`;

function StepDetail({ step, invocation, axis }: { step: Step; invocation: Invocation; axis: Axis }) {
  const [chosen, setChosen] = useState<"retry" | "restart">();
  const own = OWN_PAYLOADS[step.type];
  const actions = step.type === "Output" || step.signal ? [] : actionsFor(invocation);
  return (
    <>
      <div className="row muted">
        <span>
          Entry {step.index}
          {step.startedAt !== null && `, at ${moment(step.startedAt, axis)}`}
        </span>
        {step.dueAt !== undefined && <span>Due {formatTime(step.dueAt)}</span>}
        {step.otherId && (
          <span>
            Invocation <InvocationLink id={step.otherId} />
          </span>
        )}
        <span className="row push">
          {actions.includes("retry") && step.index > 0 && (
            <ChangeButton needs="operate" size="compact-xs" variant="default" onClick={() => setChosen("retry")}>
              Retry from this step
            </ChangeButton>
          )}
          {actions.includes("restart-as-new") && step.index > 1 && (
            <ChangeButton needs="operate" size="compact-xs" variant="default" onClick={() => setChosen("restart")}>
              Restart from this step
            </ChangeButton>
          )}
        </span>
      </div>
      <div className="step-payloads">
        {own && (
          <div>
            <h3>{own}</h3>
            <EntryView
              invocation={invocation}
              index={step.index}
              label={`the ${own.toLowerCase()} of entry ${step.index}`}
            />
          </div>
        )}
        {step.resultIndex !== undefined && step.type !== "Sleep" && (
          <div>
            <h3>Result</h3>
            <EntryView invocation={invocation} index={step.resultIndex} label={`the result of entry ${step.index}`} />
          </div>
        )}
      </div>
      {chosen === "retry" && (
        <RetryDialog invocation={invocation} from={step.index} onClose={() => setChosen(undefined)} />
      )}
      {chosen === "restart" && (
        <ActionDialog
          invocation={invocation}
          action="restart-as-new"
          keepThrough={step.index - 1}
          onClose={() => setChosen(undefined)}
        />
      )}
    </>
  );
}

export function StepRow({
  step,
  invocation,
  axis,
  preview,
}: {
  step: Step;
  invocation: Invocation;
  axis: Axis;
  preview?: string;
}) {
  const isOpen = step.outcome === "open";
  const end = isOpen ? axis.end : step.endedAt;
  const openText = isCompleted(invocation.status) ? (
    "not completed"
  ) : step.dueAt ? (
    <>
      fires <When at={step.dueAt} />
    </>
  ) : (
    "waiting"
  );
  return (
    <ExpandableRow
      tone={step.outcome === "failure" ? "red" : (TONES[step.type] ?? "gray")}
      verb={verbOf(step)}
      name={step.target ? <TargetName target={step.target} /> : <bdi>{clip(step.name)}</bdi>}
      value={isOpen ? <em>{openText}</em> : preview && <code>{clip(preview)}</code>}
      track={<Track axis={axis} from={step.startedAt} to={end} isOpen={isOpen} />}
      took={
        step.completionId !== undefined && step.startedAt !== null && end !== null
          ? formatDuration(end - step.startedAt)
          : undefined
      }
    >
      {() => <StepDetail step={step} invocation={invocation} axis={axis} />}
    </ExpandableRow>
  );
}

function describe({ type, failure }: JournalEvent): { tone: Tone; verb: string; name: string; note?: string } {
  if (type === "Paused")
    return { tone: "orange", verb: "paused", name: failure ? "after too many attempts" : "on request" };
  if (type === "Retried") {
    const name = failure?.step ? `after ${clip(failure.step)} failed` : "after it failed";
    return { tone: "blue", verb: "retried", name, note: "The invocation had ended with this failure." };
  }
  const note = "Attempts that fail in the same way one after another are listed once.";
  return { tone: "amber", verb: "error", name: "attempt failed", note };
}

export function EventRow({ event, axis }: { event: JournalEvent; axis: Axis }) {
  const { note, ...row } = describe(event);
  return (
    <ExpandableRow
      {...row}
      value={event.failure && <code>{clip(event.failure.message)}</code>}
      track={<Track axis={axis} from={event.at} to={event.at} />}
    >
      {() => (
        <>
          <p className="muted">
            At {moment(event.at, axis)}. {note}
          </p>
          {event.failure && <FailureView failure={event.failure} open />}
        </>
      )}
    </ExpandableRow>
  );
}

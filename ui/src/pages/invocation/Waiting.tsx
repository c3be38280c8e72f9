// Says in plain words what an invocation is waiting for, and what that is waiting for in turn.
import { CirclePause, Cpu, Hourglass, Lock, type LucideIcon, RotateCw } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { useLive } from "../../api/live.ts";
import { useCluster } from "../../api/monitoring.ts";
import { useSeesCluster } from "../../api/session.ts";
import { loadWaitGraph, QUEUE_POSITION_MAX, queuedAhead } from "../../api/waiting.ts";
import { ChangeButton } from "../../components/actions.tsx";
import { Problem } from "../../components/layout.tsx";
import { PauseOr, usePauseOf } from "../../components/pauses.tsx";
import { FailureView } from "../../components/Payload.tsx";
import { Copyable, InvocationLink, STATUS_TONES, StatusTag, When } from "../../components/values.tsx";
import { clip, formatCount, formatTime, plural } from "../../model/format.ts";
import { type Invocation, type Status, targetOf } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { type Failure, type JournalEvent, splitFailure, type Step } from "../../model/journal.ts";
import {
  blockers,
  deadlockOf,
  isGuess,
  mayWaitForKey,
  type Wait,
  type Waiter,
  type WaitGraph,
  waitOf,
} from "../../model/waiting.ts";
import { CompleteDialog } from "./CompleteDialog.tsx";

const LISTED_WAITS_MAX = 6;
const CHAIN_LENGTH_MAX = 8;
const ICONS: Partial<Record<Status, LucideIcon>> = {
  running: Cpu,
  pending: Lock,
  paused: CirclePause,
  "backing-off": RotateCw,
};

const Name = ({ text }: { text: string }) => <bdi className="name">{clip(text, 100)}</bdi>;
const linkTo = ({ invocation }: Waiter) => <InvocationLink id={invocation.id} target={targetOf(invocation)} />;
const objectName = (invocation: Invocation) => (
  <Name text={`${invocation.target_service_name}/${invocation.target_service_key}`} />
);
const due = (at: number) => (
  <>
    <When at={at} /> <span className="muted nowrap">({formatTime(at).slice(0, -4)})</span>
  </>
);

/** The words that follow "Waiting for". */
function phrase(wait: Wait, invocation: Invocation, graph: WaitGraph): ReactNode {
  switch (wait.kind) {
    case "any":
      return "whichever of these comes first:";
    case "all":
      return "all of these:";
    case "invocation": {
      const known = graph.get(wait.id)?.invocation;
      return (
        <>
          the result of <InvocationLink id={wait.id} target={wait.target ?? (known && targetOf(known))} />
        </>
      );
    }
    case "key": {
      const holder = graph.get(wait.holder ?? "")?.invocation;
      return (
        <>
          the key {objectName(invocation)}
          {wait.holder && (
            <>
              , which <InvocationLink id={wait.holder} target={holder && targetOf(holder)} /> holds
            </>
          )}
        </>
      );
    }
    case "timer":
      return (
        <>
          {wait.name ? (
            <>
              the timer <Name text={wait.name} />, which
            </>
          ) : (
            "a timer that"
          )}{" "}
          fires {due(wait.until)}
        </>
      );
    case "awakeable":
      return "an awakeable, which another system or a person must complete";
    case "promise":
      return (
        <>
          the promise <Name text={wait.name} />, which{" "}
          <Link
            to={links.service(
              invocation.target_service_name,
              invocation.target_service_key ?? undefined,
              invocation.scope ?? undefined,
            )}
          >
            another handler
          </Link>{" "}
          of the workflow must complete
        </>
      );
    case "signal":
      return (
        <>
          the signal <Name text={wait.name} />
        </>
      );
    case "run":
      return wait.name ? (
        <>
          its step <Name text={wait.name} /> to finish
        </>
      ) : (
        "one of its steps to finish"
      );
    case "result":
      return (
        <>
          the result of <Name text={wait.name} />
        </>
      );
    case "start":
      return <>its scheduled start{wait.at !== null && <>, {due(wait.at)}</>}</>;
    case "retry":
      return <>a retry{wait.at !== null && <>, due {due(wait.at)}</>}</>;
    case "capacity":
      return <PauseOr invocation={invocation}>a free slot within the limits on concurrent attempts</PauseOr>;
    case "limit":
      return (
        <PauseOr invocation={invocation}>
          its turn under the limits of{" "}
          {invocation.scope ? (
            <>
              the scope <Name text={invocation.scope} />
            </>
          ) : (
            "its service or deployment"
          )}
        </PauseOr>
      );
    case "resume":
      return "an operator to resume it";
    case "code":
      return "its own code";
    case "unknown":
      return "an entry of its journal to be completed";
  }
}

function CompleteButton({ id, signal }: { id: string; signal?: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <div className="row">
      {signal === undefined && <Copyable text={id} label="Copy the awakeable's id" />}
      <ChangeButton needs="operate" size="compact-xs" variant="default" onClick={() => setOpen(true)}>
        {signal === undefined ? "Complete" : "Send the signal"}
      </ChangeButton>
      {isOpen && <CompleteDialog id={id} signal={signal} onClose={() => setOpen(false)} />}
    </div>
  );
}

interface ChainProps {
  wait: Wait;
  invocation: Invocation;
  graph: WaitGraph;
  /** The ids that lead here. The chain ends where it would repeat one. */
  path: string[];
}

/** What stands behind a wait: the parts of a group, or the wait of the blocking invocation. */
function Causes({ wait, invocation, graph, path }: ChainProps): ReactNode {
  if (wait.kind === "awakeable") return <CompleteButton key={wait.id} id={wait.id} />;
  if (wait.kind === "signal") return <CompleteButton key={wait.name} id={invocation.id} signal={wait.name} />;
  if (wait.kind === "any" || wait.kind === "all") {
    // Lists get shorter with depth, because their sizes multiply.
    const listed = wait.of.slice(0, Math.max(2, LISTED_WAITS_MAX - 2 * (path.length - 1)));
    return (
      <ul className="causes">
        {listed.map((part, i) => (
          <li key={i}>
            {phrase(part, invocation, graph)}
            <Causes wait={part} invocation={invocation} graph={graph} path={path} />
          </li>
        ))}
        {wait.of.length > listed.length && (
          <li className="muted">and {formatCount(wait.of.length - listed.length)} more</li>
        )}
      </ul>
    );
  }
  const blocker = graph.get(blockers(wait)[0]);
  if (!blocker?.wait || path.includes(blocker.invocation.id) || path.length >= CHAIN_LENGTH_MAX) return null;
  const error = blocker.invocation.last_failure;
  return (
    <ul className="causes">
      <li>
        {linkTo(blocker)} <StatusTag status={blocker.invocation.status} /> waits for{" "}
        {phrase(blocker.wait, blocker.invocation, graph)}
        {error && <div className="muted">Last error: {clip(splitFailure(error).message)}</div>}
        <Causes
          wait={blocker.wait}
          invocation={blocker.invocation}
          graph={graph}
          path={[...path, blocker.invocation.id]}
        />
      </li>
    </ul>
  );
}

function Deadlock({ cycle, invocation }: { cycle: Waiter[]; invocation: Invocation }) {
  const isMember = cycle[0].invocation.id === invocation.id;
  return (
    <section className="waiting" data-tone="red" aria-label="Deadlock">
      <span className="tone-icon">
        <Lock size={18} />
      </span>
      <div className="stack tight">
        <h2>
          {isMember
            ? `Deadlock: ${cycle.length} invocations wait for each other`
            : "Blocked by a deadlock between other invocations"}
        </h2>
        <ol className="cycle">
          {cycle.map((member, i) => {
            const next = linkTo(cycle[(i + 1) % cycle.length]);
            return (
              <li key={member.invocation.id}>
                {linkTo(member)}
                {member.invocation.id === invocation.id && <span className="muted"> (this one)</span>}{" "}
                {member.wait?.kind === "key" ? (
                  <>
                    is queued for the key {objectName(member.invocation)}, which {next} holds
                  </>
                ) : (
                  <>waits for the result of {next}</>
                )}
              </li>
            );
          })}
        </ol>
        <p className="muted">
          {cycle.some((member) => isGuess(member.invocation)) &&
            "This assumes that the running handlers await their calls, which is certain once they suspend. "}
          Cancel or kill one of them to let the others continue. To prevent this, replace one of the calls with a
          one-way send.
        </p>
      </div>
    </section>
  );
}

function lastFailure(invocation: Invocation, events: JournalEvent[]): Failure | undefined {
  const last = events.at(-1);
  if (invocation.status === "paused" && last?.type === "Paused") return last.failure;
  if (!invocation.last_failure) return undefined;
  return { ...splitFailure(invocation.last_failure), step: invocation.last_failure_related_command_name ?? undefined };
}

function CapacityAdvice({ invocation }: { invocation: Invocation }) {
  const paused = usePauseOf(invocation);
  if (useCluster(useSeesCluster()).data?.status.paused)
    return (
      <>
        The cluster is paused, and has no slots until <code>perdure cluster resume</code>.
      </>
    );
  if (paused) return null;
  return (
    <>
      If this lasts, look for a deployment that hangs, or raise <code>--concurrent-invocations-max</code>.
    </>
  );
}

function remark(
  wait: Wait,
  invocation: Invocation,
  failure: Failure | undefined,
  ahead: number | undefined,
): ReactNode {
  const where = failure?.step && (
    <>
      {" "}
      in the step <Name text={failure.step} />
    </>
  );
  if (wait.kind === "resume")
    return failure ? (
      <>It was paused after this error{where}. Fix the cause, then resume it.</>
    ) : (
      "It was paused on request."
    );
  if (wait.kind === "retry")
    return (
      <>
        Attempt {formatCount(invocation.retry_count ?? 1)} failed{where}. Choose Resume to retry now.
      </>
    );
  if (failure) return <>The previous attempt failed{where}.</>;
  if (wait.kind === "code")
    return "No step is open. The handler is computing, or its SDK reports an awakeable or a signal only once it suspends.";
  if (wait.kind === "capacity") return <CapacityAdvice invocation={invocation} />;
  if (wait.kind !== "key" || ahead === undefined) return null;
  return ahead === 0
    ? "It is next in the key's queue."
    : `${ahead < QUEUE_POSITION_MAX ? "" : "At least "}${plural(ahead, "invocation is", "invocations are")} ahead of it in the key's queue.`;
}

export function Waiting({
  invocation,
  steps,
  events,
}: {
  invocation: Invocation;
  steps: Step[];
  events: JournalEvent[];
}) {
  const { id, status } = invocation;
  const query = useLive(
    ["waiting", id, status, invocation.journal_size],
    async (signal) => ({
      graph: await loadWaitGraph([invocation], signal),
      ahead: mayWaitForKey(invocation) ? await queuedAhead(invocation, signal) : undefined,
    }),
    { every: 2000, keepPrevious: true },
  );

  // The invocation's own wait is known before the graph arrives, and is newer than the graph's.
  const loaded = query.data?.graph.get(id)?.wait;
  const wait = waitOf(
    invocation,
    steps,
    loaded?.kind === "key" ? loaded.holder : loaded?.kind === "limit" ? id : undefined,
  );
  if (!wait) return null;
  const graph = new Map(query.data?.graph).set(id, { invocation, wait });
  const cycle = deadlockOf(graph, id);
  if (cycle?.[0].invocation.id === id) return <Deadlock cycle={cycle} invocation={invocation} />;

  const Icon = ICONS[status] ?? Hourglass;
  const failure = lastFailure(invocation, events);
  const note = remark(wait, invocation, failure, query.data?.ahead);
  return (
    <>
      <section className="waiting" data-tone={STATUS_TONES[status]} aria-label="Waiting for">
        <span className="tone-icon">
          <Icon size={18} />
        </span>
        <div className="stack tight">
          <h2>Waiting for {phrase(wait, invocation, graph)}</h2>
          {note && <p className="muted">{note}</p>}
          {!cycle && <Causes wait={wait} invocation={invocation} graph={graph} path={[id]} />}
          {failure && <FailureView failure={failure} />}
          <Problem error={query.error} />
        </div>
      </section>
      {cycle && <Deadlock cycle={cycle} invocation={invocation} />}
    </>
  );
}

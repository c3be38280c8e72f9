// What an invocation is waiting for, and which invocations wait for each other for ever.
import { awakeableId } from "./ids.ts";
import type { Invocation, Target } from "./invocation.ts";
import { FIRST_AWAKEABLE, type NotificationId, type Step } from "./journal.ts";

export type Wait =
  | { kind: "any" | "all"; of: Wait[] }
  | { kind: "invocation"; id: string; target?: Target }
  | { kind: "key"; holder?: string }
  | { kind: "timer"; until: number; name: string }
  | { kind: "awakeable"; id: string }
  | { kind: "promise" | "signal" | "run" | "result"; name: string }
  | { kind: "start" | "retry"; at: number | null }
  | { kind: "capacity" | "limit" | "resume" | "code" | "unknown" };

/** `{"Single": id}`, or a combinator such as `{"FirstCompleted": [futures]}`. */
type Future = { Single: NotificationId } | Record<string, Future[]>;

/** Returns nothing if no wait is left. */
function combine(kind: "any" | "all", waits: (Wait | undefined)[]): Wait | undefined {
  const of = waits.flatMap((wait) => (!wait ? [] : wait.kind === kind ? wait.of : [wait]));
  return of.length > 1 ? { kind, of } : of[0];
}

function waitOfStep(step: Step): Wait {
  if (step.type === "Sleep") return { kind: "timer", until: step.dueAt ?? 0, name: step.name };
  if (step.type === "GetPromise") return { kind: "promise", name: step.name };
  if (step.type === "Run") return { kind: "run", name: step.name };
  if (step.type !== "Call" && step.type !== "AttachInvocation") return { kind: "unknown" };
  return step.otherId
    ? { kind: "invocation", id: step.otherId, target: step.target }
    : { kind: "result", name: step.name };
}

function waitOfFuture(json: string, invocationId: string, steps: readonly Step[]): Wait | undefined {
  const commands = new Map(steps.map((step) => [step.completionId, step]));
  const received = new Set(steps.map((step) => step.signal?.SignalIndex));

  function single({
    CompletionId: completion,
    SignalIndex: index = 0,
    SignalName: name,
  }: NotificationId): Wait | undefined {
    if (completion !== undefined) {
      const step = commands.get(completion);
      if (!step) return { kind: "unknown" };
      return step.outcome === "open" ? waitOfStep(step) : undefined;
    }
    if (name !== undefined) return { kind: "signal", name };
    // Every wait also ends with a cancellation, which is not worth listing.
    return index >= FIRST_AWAKEABLE && !received.has(index)
      ? { kind: "awakeable", id: awakeableId(invocationId, index) }
      : undefined;
  }

  function convert(future: Future): Wait | undefined {
    const [combinator, inner] = Object.entries(future)[0];
    if (!Array.isArray(inner)) return single(inner);
    return combine(combinator.startsWith("All") ? "all" : "any", inner.map(convert));
  }
  return convert(JSON.parse(json) as Future);
}

/** A running handler may not have said what it awaits. Its unfinished steps are then the best guess. */
export const isGuess = (invocation: Invocation): boolean =>
  invocation.status === "running" && invocation.last_awaiting_on_future_json === null;

export const mayWaitForKey = (invocation: Invocation): boolean =>
  invocation.status === "pending" && invocation.inboxed_at !== null && invocation.target_service_key !== null;

/**
 * `holder` is the invocation that holds the key of a pending one, or that one itself if it is not queued for its key.
 * A completed invocation waits for nothing.
 */
export function waitOf(invocation: Invocation, steps: readonly Step[], holder?: string): Wait | undefined {
  const future = invocation.suspended_waiting_future_json ?? invocation.last_awaiting_on_future_json;
  const awaited = () =>
    future
      ? waitOfFuture(future, invocation.id, steps)
      : combine("any", steps.filter((step) => step.outcome === "open").map(waitOfStep));
  switch (invocation.status) {
    case "scheduled":
      return { kind: "start", at: invocation.scheduled_start_at };
    case "pending":
      return mayWaitForKey(invocation) && holder !== invocation.id ? { kind: "key", holder } : { kind: "limit" };
    case "ready":
      return { kind: "capacity" };
    case "backing-off":
      return { kind: "retry", at: invocation.next_retry_at };
    case "paused":
      return { kind: "resume" };
    case "running":
      return awaited() ?? { kind: "code" };
    case "suspended":
      return awaited() ?? { kind: "unknown" };
    default:
      return undefined;
  }
}

/** The invocations that must complete for a wait to end. */
export function blockers(wait: Wait | undefined): string[] {
  if (wait?.kind === "any" || wait?.kind === "all") return wait.of.flatMap(blockers);
  if (wait?.kind === "key") return wait.holder ? [wait.holder] : [];
  return wait?.kind === "invocation" ? [wait.id] : [];
}

export interface Waiter {
  invocation: Invocation;
  wait: Wait | undefined;
}

/** Invocations by id. One that is missing is assumed to make progress. */
export type WaitGraph = ReadonlyMap<string, Waiter>;

function canEnd(wait: Wait | undefined, stuck: ReadonlySet<string>): boolean {
  if (wait?.kind === "any") return wait.of.some((each) => canEnd(each, stuck));
  if (wait?.kind === "all") return wait.of.every((each) => canEnd(each, stuck));
  return !blockers(wait).some((id) => stuck.has(id));
}

/** Starts with every invocation, and removes those whose wait can end until none is left to remove. */
function stuckInvocations(graph: WaitGraph): Set<string> {
  const stuck = new Set(graph.keys());
  for (let before = -1; before !== stuck.size;) {
    before = stuck.size;
    for (const [id, { wait }] of graph) if (canEnd(wait, stuck)) stuck.delete(id);
  }
  return stuck;
}

function stuckBlocker(wait: Wait | undefined, stuck: ReadonlySet<string>): string {
  const isGroup = wait?.kind === "any" || wait?.kind === "all";
  return isGroup
    ? stuckBlocker(
        wait.of.find((each) => !canEnd(each, stuck)),
        stuck,
      )
    : blockers(wait)[0];
}

/**
 * Returns the cycle that keeps an invocation from ever continuing: each member waits for the next, and the
 * last for the first. The invocation is its first member, unless it only waits behind the cycle.
 */
export function deadlockOf(graph: WaitGraph, id: string): Waiter[] | undefined {
  const stuck = stuckInvocations(graph);
  if (!stuck.has(id)) return undefined;
  const path: string[] = [];
  let next = id;
  while (!path.includes(next)) {
    path.push(next);
    next = stuckBlocker(graph.get(next)?.wait, stuck);
  }
  return path.slice(path.indexOf(next)).flatMap((member) => graph.get(member) ?? []);
}

/** Returns each deadlock that one of the invocations leads to, once. */
export function deadlocks(graph: WaitGraph, ids: readonly string[]): Waiter[][] {
  const cycles = ids.map((id) => deadlockOf(graph, id)).filter((cycle) => cycle !== undefined);
  const name = (cycle: Waiter[]) => cycle.map((member) => member.invocation.id).sort()[0];
  return [...new Map(cycles.map((cycle) => [name(cycle), cycle])).values()];
}

// Follows waits from invocation to invocation.
import type { Invocation } from "../model/invocation.ts";
import { sqlText } from "../model/quote.ts";
import { blockers, deadlocks, mayWaitForKey, type Waiter, type WaitGraph, waitOf } from "../model/waiting.ts";
import { getInvocations } from "./invocations.ts";
import { loadSteps } from "./journal.ts";
import { select } from "./sql.ts";
import { lockHolder, ofObject } from "./state.ts";

const INVOCATIONS_FOLLOWED_MAX = 40;
const QUEUES_EXAMINED_MAX = 20;
const QUEUED_EXAMINED_MAX = 400;
/** From this `sys_inbox.sequence_number` on, an invocation is in a queue that a limit holds back. */
const FIRST_HELD_NUMBER = 1_000_000_000;
export const QUEUE_POSITION_MAX = 1000;

const objectOf = (invocation: Invocation) => ({
  service: invocation.target_service_name,
  key: invocation.target_service_key ?? "",
  scope: invocation.scope ?? undefined,
});

async function holderOf(invocation: Invocation, signal?: AbortSignal): Promise<string | undefined> {
  const object = objectOf(invocation);
  const queued = await select(
    `SELECT id FROM sys_inbox WHERE ${ofObject(object)} AND id = ${sqlText(invocation.id)}
     AND sequence_number < ${FIRST_HELD_NUMBER} LIMIT 1`,
    signal,
  );
  return queued.length > 0 ? lockHolder(object, signal) : invocation.id;
}

async function loadWaiter(invocation: Invocation, signal?: AbortSignal): Promise<Waiter> {
  const isInHandler = invocation.status === "running" || invocation.status === "suspended";
  const steps = isInHandler ? await loadSteps(invocation, signal) : [];
  const holder = mayWaitForKey(invocation) ? await holderOf(invocation, signal) : undefined;
  return { invocation, wait: waitOf(invocation, steps, holder) };
}

export async function loadWaitGraph(roots: Invocation[], signal?: AbortSignal): Promise<WaitGraph> {
  const graph = new Map<string, Waiter>();
  const seen = new Set(roots.map((root) => root.id));
  let budget = INVOCATIONS_FOLLOWED_MAX + 3 * roots.length;
  for (let level = roots; level.length > 0;) {
    const waiters = await Promise.all(level.map((invocation) => loadWaiter(invocation, signal)));
    for (const waiter of waiters) graph.set(waiter.invocation.id, waiter);
    // Half of the budget is kept for deeper levels, so that a wide fan-out does not hide a cycle.
    const next = [...new Set(waiters.flatMap((waiter) => blockers(waiter.wait)))]
      .filter((id) => !seen.has(id))
      .slice(0, Math.ceil(budget / 2));
    for (const id of next) seen.add(id);
    budget -= next.length;
    level = await getInvocations(next, signal);
  }
  return graph;
}

/** Returns how many invocations are ahead in the key's queue, at most QUEUE_POSITION_MAX. */
export async function queuedAhead(invocation: Invocation, signal?: AbortSignal): Promise<number> {
  const queue = await select<{ id: string }>(
    `SELECT id FROM sys_inbox WHERE ${ofObject(objectOf(invocation))} ORDER BY sequence_number LIMIT ${QUEUE_POSITION_MAX}`,
    signal,
  );
  const position = queue.findIndex((row) => row.id === invocation.id);
  return position < 0 ? queue.length : position;
}

/** Every deadlock between objects includes a queued invocation, so the search starts at the oldest queues. */
export async function findDeadlocks(signal?: AbortSignal): Promise<Waiter[][]> {
  const rows = await select<{ queued: string }>(
    `SELECT min(id) AS queued FROM (
       SELECT id, scope, target_service_name, target_service_key, created_at, inboxed_at FROM sys_invocation
       WHERE status = 'pending' AND target_service_ty = 'virtual_object' AND created_at < now() - INTERVAL '2 seconds'
       ORDER BY created_at LIMIT ${QUEUED_EXAMINED_MAX})
     WHERE inboxed_at IS NOT NULL GROUP BY scope, target_service_name, target_service_key ORDER BY min(created_at) LIMIT ${QUEUES_EXAMINED_MAX}`,
    signal,
  );
  const ids = rows.map((row) => row.queued);
  return deadlocks(await loadWaitGraph(await getInvocations(ids, signal), signal), ids);
}

// Queries and actions on invocations.
import { condition, type Filter, type ListView, mayScan, ORDERS, pageClauses } from "../model/filter.ts";
import { type Action, type Invocation, type InvocationSummary, type Status, statusOf } from "../model/invocation.ts";
import type { ActionOptions } from "../model/jobs.ts";
import { sqlList, urlPath, urlQuery } from "../model/quote.ts";
import { request } from "./http.ts";
import { select } from "./sql.ts";

export const PAGE_SIZE = 50;
export const SEARCHED_MAX = 2000;

type Stored<T> = Omit<T, "status"> & { status: string; completion_result: string | null };

async function selectWithStatus<T extends { status: Status }>(query: string, signal?: AbortSignal): Promise<T[]> {
  return (await select<Stored<T>>(query, signal)).map((row) => ({ ...row, status: statusOf(row) }) as unknown as T);
}

const summaryColumns = (
  failureLength: number,
) => `id, status, completion_result, target_service_name, target_service_key,
  target_handler_name, created_at, modified_at, completed_at, invoked_by_target,
  left(last_failure, ${failureLength}) AS last_failure, left(completion_failure, ${failureLength}) AS completion_failure`;

const COLUMNS = `${summaryColumns(10_000)}, target_service_ty, idempotency_key, invoked_by_id, restarted_from,
  pinned_deployment_id, last_attempt_deployment_id, last_attempt_server, trace_id, journal_size, scheduled_start_at, running_at,
  next_retry_at, retry_count, last_failure_related_command_name, completion_retention, suspended_waiting_future_json,
  last_awaiting_on_future_json, scope, limit_key, vqueue_id, inboxed_at, invoked_by_subscription_id,
  invoked_by_schedule, invoked_by_hook, labels, restarted_as, retries_in_place, failure_retention`;

export const listInvocations = (view: ListView, limit: number, signal?: AbortSignal, until?: number) =>
  selectWithStatus<InvocationSummary>(
    `SELECT ${summaryColumns(300)} FROM sys_invocation ${pageClauses(view, limit, until)}`,
    signal,
  );

/**
 * Like `listInvocations`, but a filter that no index serves is tried on only about `searchedMax` invocations.
 * A search finds labels among the others too.
 */
export async function searchInvocations(
  view: ListView,
  limit: number,
  searchedMax: number,
  signal?: AbortSignal,
): Promise<{ rows: InvocationSummary[]; isPartial: boolean }> {
  const { column, isDescending } = ORDERS[view.order ?? "newest"];
  let until: number | undefined;
  if (mayScan({ ...view.filter, scope: undefined }) && searchedMax < Infinity) {
    const filter = { ...view.filter, search: undefined, where: undefined };
    const query = `SELECT ${column} FROM sys_invocation ${pageClauses({ ...view, filter }, 1)} OFFSET ${searchedMax}`;
    until = (await select<Record<typeof column, number>>(query, signal)).at(0)?.[column];
  }
  const rows = await listInvocations(view, limit, signal, until);
  if (until === undefined || rows.length === limit) return { rows, isPartial: false };

  const { search, ...others } = view.filter;
  const byLabel = { ...view, filter: { ...others, label: search } };
  const labelled = search ? await listInvocations(byLabel, limit, signal) : [];
  const beyond = labelled.filter((row) => (isDescending ? row[column] < until : row[column] > until));
  return { rows: [...rows, ...beyond].slice(0, limit), isPartial: true };
}

/** Whether some invocation has the text as a label, and none has it as its key. */
export async function isOnlyLabel(text: string): Promise<boolean> {
  const exists = async (filter: Filter) =>
    (await select(`SELECT id FROM sys_invocation ${pageClauses({ filter }, 1)}`)).length > 0;
  return (await exists({ label: text })) && !(await exists({ key: text }));
}

/** Invocations that no longer exist are left out. */
export const getInvocations = async (ids: readonly string[], signal?: AbortSignal) =>
  ids.length
    ? selectWithStatus<Invocation>(`SELECT ${COLUMNS} FROM sys_invocation WHERE id IN ${sqlList(ids)}`, signal)
    : [];

export interface Count {
  status: Status;
  target_service_name: string;
  target_handler_name: string;
  count: number;
}

export const countInvocations = (filter: Filter, signal?: AbortSignal) =>
  selectWithStatus<Count>(
    `SELECT status, completion_result, target_service_name, target_handler_name, count(*) AS count FROM sys_invocation
     WHERE ${condition(filter)} GROUP BY status, completion_result, target_service_name, target_handler_name`,
    signal,
  );

export const total = (counts: readonly Count[] | undefined, matches: (count: Count) => boolean = () => true): number =>
  counts?.reduce((sum, row) => sum + (matches(row) ? row.count : 0), 0) ?? 0;

/** Returns the number of unfinished invocations that must continue on each deployment. */
export async function countPinned(signal?: AbortSignal): Promise<Map<string | null, number>> {
  const rows = await select<{ pinned_deployment_id: string | null; count: number }>(
    "SELECT pinned_deployment_id, count(*) AS count FROM sys_invocation WHERE status != 'completed' GROUP BY pinned_deployment_id",
    signal,
  );
  return new Map(rows.map((row) => [row.pinned_deployment_id, row.count]));
}

/** Returns the id of the new invocation after a restart. */
export async function act(id: string, action: Action, options: ActionOptions): Promise<string | undefined> {
  const query = urlQuery({ ...options, force: options.force ? "true" : undefined });
  const response = await request("PATCH", urlPath("invocations", id, action) + query);
  return action === "restart-as-new" ? (await response.json()).new_invocation_id : undefined;
}

/** `text` is a JSON value, which is sent as it was typed, or the message of a failure. */
export const sendSignal = (id: string, name: string, how: "resolve" | "reject", text: string) =>
  request("POST", urlPath("invocations", id, "signals"), {
    body:
      how === "resolve" ? `{"name":${JSON.stringify(name)},"value":${text}}` : JSON.stringify({ name, failure: text }),
    headers: { "content-type": "application/json" },
  });

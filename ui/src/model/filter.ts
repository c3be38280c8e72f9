// The filter of the invocation list: how the URL holds it, and the SQL that it means.
import { findInvocationId } from "./ids.ts";
import { ALL_STATUSES, isCompleted, type Status } from "./invocation.ts";
import { sqlList, sqlText, sqlTime, urlQuery } from "./quote.ts";

export const AGES = { "15m": "15 minutes", "1h": "1 hour", "24h": "24 hours", "7d": "7 days" } as const;
export type Age = keyof typeof AGES;
export const ORDERS = {
  newest: { label: "Newest first", column: "created_at", isDescending: true },
  oldest: { label: "Oldest first", column: "created_at", isDescending: false },
  changed: { label: "Recently changed", column: "modified_at", isDescending: true },
} as const;
export type Order = keyof typeof ORDERS;

export interface Filter {
  status?: Status[];
  service?: string;
  handler?: string;
  key?: string;
  scope?: string;
  deployment?: string;
  /** A label's value, or `name=value`. */
  label?: string;
  /** Created within this period. */
  since?: Age;
  /** Completed within this period. */
  ended?: Age;
  search?: string;
  /** A condition that the user wrote in SQL. */
  where?: string;
}

/** The sort value and the id of the last row of the previous page. */
export interface Cursor {
  at: number;
  id: string;
}

export interface ListView {
  filter: Filter;
  order?: Order;
  after?: Cursor;
}

function oneOf<T extends object>(choices: T, value: string | null): keyof T | undefined {
  return value !== null && Object.hasOwn(choices, value) ? (value as keyof T) : undefined;
}

export function parseView(params: URLSearchParams): ListView {
  const text = (name: string) => params.get(name) || undefined;
  const named = params.getAll("status").flatMap((list) => list.toLowerCase().split(/\s*,\s*/));
  const status = ALL_STATUSES.filter(
    (each) => named.includes(each) || (named.includes("completed") && isCompleted(each)),
  );
  const cursor = /^(\d{1,14})-(\w+)$/.exec(params.get("after") ?? "");
  return {
    filter: {
      status: status.length ? status : undefined,
      service: text("service"),
      handler: text("handler"),
      key: params.get("key") ?? undefined, // The empty key is a key.
      scope: text("scope"),
      deployment: text("deployment"),
      label: text("label"),
      since: oneOf(AGES, params.get("since")),
      ended: oneOf(AGES, params.get("ended")),
      search: text("search"),
      where: text("where"),
    },
    order: oneOf(ORDERS, params.get("order")),
    after: cursor ? { at: Number(cursor[1]), id: cursor[2] } : undefined,
  };
}

export const viewQuery = ({ filter, order, after }: ListView): string =>
  urlQuery({
    ...filter,
    status: filter.status?.join(",") || undefined,
    order,
    after: after && `${after.at}-${after.id}`,
  });

function statusCondition(statuses: Status[]): string {
  const unfinished = statuses.filter((status) => !isCompleted(status));
  const results = statuses.filter(isCompleted).map((status) => (status === "failed" ? "failure" : "success"));
  const hasAllUnfinished = ALL_STATUSES.every((status) => isCompleted(status) || statuses.includes(status));
  const either = [
    unfinished.length > 0 && (hasAllUnfinished ? "status != 'completed'" : `status IN ${sqlList(unfinished)}`),
    results.length > 0 && (results.length > 1 ? "status = 'completed'" : `completion_result = ${sqlText(results[0])}`),
  ].filter((part) => part !== false);
  return either.length > 1 ? `(${either.join(" OR ")})` : either[0];
}

/** The server's index of labels serves it. A value may itself contain `=`. */
export function labelCondition(text: string): string {
  const named = /^([\w.-]+)\s*=\s*(.+)$/s.exec(text);
  const anyName = `has_label_value(${sqlText(text)})`;
  return named ? `(label(${sqlText(named[1])}) = ${sqlText(named[2])} OR ${anyName})` : anyName;
}

function searchCondition(search: string): string {
  const id = findInvocationId(search);
  if (id) return `id = ${sqlText(id)}`;
  const columns = ["target", "idempotency_key", "last_failure", "completion_failure", "trace_id"];
  const inText = columns.map((column) => `contains(lower(${column}), lower(${sqlText(search)}))`);
  return `(${[...inText, labelCondition(search)].join(" OR ")})`;
}

export function condition(filter: Filter): string {
  const equals = (column: string, value?: string) => value !== undefined && `${column} = ${sqlText(value)}`;
  const within = (column: string, age?: Age) => age && `${column} > now() - INTERVAL ${sqlText(AGES[age])}`;
  const all = [
    filter.status?.length && statusCondition(filter.status),
    equals("target_service_name", filter.service),
    equals("target_handler_name", filter.handler),
    equals("target_service_key", filter.key),
    equals("scope", filter.scope),
    equals("pinned_deployment_id", filter.deployment),
    filter.label && labelCondition(filter.label),
    within("created_at", filter.since),
    within("completed_at", filter.ended),
    filter.search && searchCondition(filter.search),
    // The line break ends a trailing comment.
    filter.where && `(${filter.where}${filter.where.includes("--") ? "\n" : ""})`,
  ];
  return all.filter(Boolean).join(" AND ") || "true";
}

/** Whether the server may have to read every kept invocation to fill a page. */
export const mayScan = (filter: Filter): boolean =>
  Boolean(filter.where || filter.scope || (filter.search && !findInvocationId(filter.search))) &&
  filter.key === undefined &&
  !filter.label &&
  (filter.status?.some(isCompleted) ?? true);

/** Whether the server counts the matching invocations from its counters, without reading them. */
export const isCountable = (filter: Filter): boolean =>
  filter.key === undefined && !filter.scope && !filter.label && !filter.search && !filter.where;

/**
 * Everything that follows `FROM sys_invocation` in the query for one page.
 * With `until`, the page has no invocation whose time comes after that one in the order.
 */
export function pageClauses({ filter, order = "newest", after }: ListView, limit: number, until?: number): string {
  const { column, isDescending } = ORDERS[order];
  const bound = until === undefined ? "" : ` AND ${column} ${isDescending ? ">=" : "<="} ${sqlTime(until)}`;
  const at = after && sqlTime(after.at);
  const beyond = after
    ? ` AND (${column} ${isDescending ? "<" : ">"} ${at} OR (${column} = ${at} AND id > ${sqlText(after.id)}))`
    : "";
  return `WHERE ${condition(filter)}${beyond}${bound} ORDER BY ${column}${isDescending ? " DESC" : ""}, id LIMIT ${limit}`;
}

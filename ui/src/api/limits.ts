// Flow control: rules, cluster limits, pauses, and what waits for them.
import { urlPath } from "../model/quote.ts";
import { request, requestJson } from "./http.ts";
import { useLive } from "./live.ts";
import { select } from "./sql.ts";

export interface Limits {
  concurrency?: number;
  rate?: { count: number; interval: string; burst?: number };
}

export interface Rule {
  pattern: string;
  limits: Limits;
  description?: string;
  disabled: boolean;
  /** Absent in a rule that is not stored yet. */
  version?: number;
}

/** A service, one of its handlers, or a deployment. */
export interface Subject {
  service?: string;
  handler?: string;
  deployment_id?: string;
}

export interface ClusterLimit extends Subject, Limits {
  paused: boolean;
}

export interface AllLimits {
  rules: Rule[];
  cluster_limits: ClusterLimit[];
  paused_vqueues: string[];
}

export interface Usage {
  subject: string;
  usage: number | null;
  num_waiting: number;
}

export interface Counter {
  counter: string;
  scope: string;
  rule_pattern: string | null;
  usage: number;
  concurrency_limit: number | null;
  num_waiting: number;
}

export interface WaitingQueue {
  id: string;
  service_name: string;
  scope: string | null;
  limit_key: string | null;
  num_inbox: number;
  status: string;
  blocked_on: string | null;
  head_entry_id: string;
}

export const ROWS_SHOWN = 50;

/** As in `sys_cluster_limits.subject`. */
export const subjectName = ({ service, handler, deployment_id }: Subject): string =>
  deployment_id ?? (handler ? `${service}/${handler}` : (service ?? ""));

function segmentsOf({ service = "", handler, deployment_id }: Subject): string[] {
  if (deployment_id) return ["deployments", deployment_id];
  return handler ? ["services", service, "handlers", handler] : ["services", service];
}

export const useLimits = () => useLive(["limits"], (signal) => requestJson<AllLimits>("GET", "/limits", { signal }));

export const useUsage = () =>
  useLive(["limit usage"], (signal) =>
    select<Usage>("SELECT subject, usage, num_waiting FROM sys_cluster_limits", signal),
  );

export const useCounters = () =>
  useLive(["limit counters"], (signal) =>
    select<Counter>(
      `SELECT counter, scope, rule_pattern, usage, concurrency_limit, num_waiting FROM sys_user_limits
       ORDER BY num_waiting DESC, usage DESC, counter LIMIT ${ROWS_SHOWN}`,
      signal,
    ),
  );

/** This query reads every unfinished invocation, so it does not repeat by itself. */
export const useWaitingQueues = (enabled: boolean) =>
  useLive(
    ["waiting queues"],
    (signal) =>
      select<WaitingQueue>(
        `SELECT id, service_name, scope, limit_key, num_inbox, status, blocked_on, head_entry_id FROM sys_scheduler
         ORDER BY num_inbox DESC, id LIMIT ${ROWS_SHOWN}`,
        signal,
      ),
    { every: false, enabled },
  );

/** Fails if the rule has changed since it was read. */
export const putRule = ({ version, limits, ...rule }: Rule) =>
  request("PUT", "/limits/rules", {
    json: [
      {
        ...rule,
        limits: { ...limits, rate: limits.rate ?? null },
        precondition: version === undefined ? { type: "does_not_exist" } : { type: "matches", version },
      },
    ],
  });

export const deleteRule = ({ pattern, version }: Rule) =>
  request("POST", "/limits/rules/bulk-delete", { json: [{ pattern, expected_version: version }] });

export const putLimits = (subject: Subject, limits: Limits) =>
  request("PUT", urlPath("limits", ...segmentsOf(subject)), { json: limits });

export const setPaused = (subject: Subject, paused: boolean) =>
  request("POST", urlPath(...segmentsOf(subject), paused ? "pause" : "resume"));

export const setQueuePaused = (id: string, paused: boolean) =>
  request("POST", urlPath("vqueues", id, paused ? "pause" : "resume"));

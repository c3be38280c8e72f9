// An invocation, its statuses, and the actions that apply in each.

/** The values of `sys_invocation.status`, with `completed` split by result. */
export const STATUSES = {
  running: { label: "Running", meaning: "An attempt is in progress." },
  suspended: { label: "Suspended", meaning: "Waits for a timer, a call or a signal, and uses no resources." },
  pending: { label: "Pending", meaning: "Queued behind another invocation of the same key, or by a limit." },
  ready: { label: "Ready", meaning: "Waits for the server to start an attempt." },
  scheduled: { label: "Scheduled", meaning: "Starts at a later time." },
  "backing-off": { label: "Backing off", meaning: "An attempt failed, and the next is scheduled." },
  paused: { label: "Paused", meaning: "Makes no attempts until it is resumed." },
  succeeded: { label: "Succeeded", meaning: "Completed with a result." },
  failed: { label: "Failed", meaning: "Completed with a terminal error, or was cancelled or killed." },
} as const;
export type Status = keyof typeof STATUSES;
export const ALL_STATUSES = Object.keys(STATUSES) as Status[];

export const isCompleted = (status: Status): boolean => status === "succeeded" || status === "failed";

export function statusOf(row: { status: string; completion_result: string | null }): Status {
  if (row.status !== "completed") return row.status as Status;
  return row.completion_result === "failure" ? "failed" : "succeeded";
}

/** A row of `sys_invocation`. Times are in milliseconds since the epoch. */
export interface InvocationSummary {
  id: string;
  status: Status;
  target_service_name: string;
  target_service_key: string | null;
  target_handler_name: string;
  created_at: number;
  modified_at: number;
  completed_at: number | null;
  invoked_by_target: string | null;
  last_failure: string | null;
  completion_failure: string | null;
}

export interface Invocation extends InvocationSummary {
  target_service_ty: "service" | "virtual_object" | "workflow";
  scope: string | null;
  limit_key: string | null;
  vqueue_id: string | null;
  idempotency_key: string | null;
  invoked_by_subscription_id: string | null;
  invoked_by_schedule: string | null;
  invoked_by_hook: string | null;
  /** A JSON object. */
  labels: string | null;
  /** Null unless it has been queued for its key. */
  inboxed_at: number | null;
  invoked_by_id: string | null;
  restarted_from: string | null;
  restarted_as: string | null;
  retries_in_place: number;
  pinned_deployment_id: string | null;
  last_attempt_deployment_id: string | null;
  last_attempt_server: string | null;
  trace_id: string | null;
  journal_size: number | null;
  scheduled_start_at: number | null;
  running_at: number | null;
  next_retry_at: number | null;
  retry_count: number | null;
  last_failure_related_command_name: string | null;
  completion_retention: number | null;
  failure_retention: number | null;
  suspended_waiting_future_json: string | null;
  last_awaiting_on_future_json: string | null;
}

/** Entries never change within one such key. A purged id can be used again, and a retry in place discards entries. */
export const journalKey = ({ id, created_at: created, retries_in_place: retries }: Invocation): string =>
  `${id} ${created} ${retries}`;

export const labelsOf = (invocation: Invocation): [string, string][] =>
  Object.entries(JSON.parse(invocation.labels ?? "{}") as Record<string, string>);

/** When a completed invocation is deleted. */
export function expiryOf(invocation: Invocation): number | undefined {
  const ofFailure = invocation.status === "failed" ? invocation.failure_retention : null;
  const retention = Math.max(invocation.completion_retention ?? 0, ofFailure ?? 0);
  return invocation.completed_at !== null && retention > 0 ? invocation.completed_at + retention : undefined;
}

export interface Target {
  service: string;
  key: string | null;
  handler: string;
}

export const targetOf = (invocation: InvocationSummary): Target => ({
  service: invocation.target_service_name,
  key: invocation.target_service_key,
  handler: invocation.target_handler_name,
});

export const targetText = ({ service, key, handler }: Target): string =>
  [service, ...(key === null ? [] : [key]), handler].join("/");

const UNFINISHED = ALL_STATUSES.filter((status) => !isCompleted(status));
const COMPLETED = ALL_STATUSES.filter(isCompleted);

interface ActionInfo {
  label: string;
  effect: string;
  done: string;
  statuses: Status[];
  isDestructive?: boolean;
}

export type Action = "resume" | "pause" | "cancel" | "kill" | "retry" | "restart-as-new" | "purge-journal" | "purge";

export const ACTIONS: Record<Action, ActionInfo> = {
  resume: {
    label: "Resume",
    effect: "Starts an attempt now. Recorded steps are replayed, not repeated.",
    done: "Resumed",
    statuses: ["paused", "backing-off"],
  },
  pause: {
    label: "Pause",
    effect: "Stops attempts until you resume. A key that the invocation holds stays locked.",
    done: "Pause requested",
    statuses: ["running", "ready", "backing-off", "suspended"],
  },
  cancel: {
    label: "Cancel",
    effect:
      "Raises a terminal error in the handler, which can clean up. The calls that it waits for are cancelled too.",
    done: "Cancellation requested",
    statuses: UNFINISHED,
    isDestructive: true,
  },
  kill: {
    label: "Kill",
    effect: "Ends the invocation without running more of its code, so the handler cannot clean up.",
    done: "Killed",
    statuses: UNFINISHED,
    isDestructive: true,
  },
  retry: {
    label: "Retry in place",
    effect: "Runs the handler again under the same id. Earlier steps keep their results, and do not run again.",
    done: "Retry started",
    statuses: ["failed"],
  },
  "restart-as-new": {
    label: "Restart",
    effect: "Runs the handler again with the same input, under a new id. Its side effects happen again.",
    done: "Restarted",
    statuses: COMPLETED,
  },
  "purge-journal": {
    label: "Purge journal",
    effect: "Deletes the recorded steps and the input. The result stays.",
    done: "Journal purged",
    statuses: COMPLETED,
    isDestructive: true,
  },
  purge: {
    label: "Purge",
    effect:
      "Deletes the invocation and its result, and the state of a workflow. Its idempotency key can be used again.",
    done: "Purged",
    statuses: COMPLETED,
    isDestructive: true,
  },
};
export const ALL_ACTIONS = Object.keys(ACTIONS) as Action[];

export const actionsFor = (invocation: Invocation): Action[] =>
  ALL_ACTIONS.filter((action) => ACTIONS[action].statuses.includes(invocation.status)).filter(
    (action) => action !== "restart-as-new" || invocation.target_service_ty !== "workflow",
  );

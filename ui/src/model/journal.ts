// Turns journal entries into steps: each command together with the notification that completed it.
import type { Target } from "./invocation.ts";

/** A row of `sys_journal`. `appended_at` is null for entries that an older release wrote. */
export interface Entry {
  index: number;
  appended_at: number | null;
  entry_lite_json: string;
}

export type NotificationId = { CompletionId?: number; SignalIndex?: number; SignalName?: string };

/** Signals below this index are built in; index 1 is the cancellation. The others are awakeables. */
export const FIRST_AWAKEABLE = 17;
const CANCELLATION = 1;

export interface Step {
  index: number;
  /** The command's type, such as `Run`; or `Awakeable`, `Signal` or `Cancellation`. */
  type: string;
  /** The name that the handler gave the step, or the state key or promise that it concerns. */
  name: string;
  startedAt: number | null;
  endedAt: number | null;
  outcome: "open" | "success" | "failure";
  /** The entry that completed the step, if it needed one. */
  resultIndex?: number;
  completionId?: number;
  signal?: NotificationId;
  /** The invocation that the step calls, attaches to or signals. */
  otherId?: string;
  target?: Target;
  /** When a sleep ends, or a delayed send starts. */
  dueAt?: number;
}

interface Command {
  name?: string;
  key?: string;
  id?: string;
  result?: string;
  completion_id?: number;
  result_completion_id?: number;
  invocation_id?: string;
  target_invocation_id?: string;
  invocation_target?: Record<string, { name: string; key?: string; handler: string }>;
  target?: {
    InvocationId?: string;
    Workflow?: { service_name: string; key: string };
    IdempotentRequest?: { service_name: string; idempotency_key: string };
  } | null;
  wake_up_time?: number;
  invoke_time?: number;
}

interface LiteEntry {
  Command?: Record<string, Command>;
  Notification?: { id?: NotificationId; result?: string };
}

const outcomeOf = (result?: string) => (result === "Failure" ? "failure" : "success");

function commandStep(entry: Entry, type: string, command: Command): Step {
  const completionId = command.result_completion_id ?? command.completion_id;
  const called = command.invocation_target && Object.values(command.invocation_target)[0];
  const { Workflow: workflow, IdempotentRequest: request, InvocationId: attachedId } = command.target ?? {};
  const attached = workflow
    ? `${workflow.service_name}/${workflow.key}`
    : request && `${request.service_name} (${request.idempotency_key})`;
  return {
    index: entry.index,
    type,
    name: command.name ?? command.key ?? command.id ?? attached ?? "",
    startedAt: entry.appended_at,
    endedAt: completionId === undefined ? entry.appended_at : null,
    outcome: completionId === undefined ? outcomeOf(command.result) : "open",
    completionId,
    otherId: command.invocation_id || command.target_invocation_id || attachedId,
    target: called && { service: called.name, key: called.key ?? null, handler: called.handler },
    dueAt: command.wake_up_time || command.invoke_time || undefined,
  };
}

function signalStep(entry: Entry, signal: NotificationId, result?: string): Step {
  const index = signal.SignalIndex ?? 0;
  const type = index === CANCELLATION ? "Cancellation" : index >= FIRST_AWAKEABLE ? "Awakeable" : "Signal";
  return {
    index: entry.index,
    type,
    name: signal.SignalName ?? "",
    startedAt: entry.appended_at,
    endedAt: entry.appended_at,
    outcome: type === "Cancellation" ? "failure" : outcomeOf(result),
    signal,
  };
}

export function stepsOf(entries: readonly Entry[]): Step[] {
  const steps: Step[] = [];
  const open = new Map<number, Step>();
  for (const entry of entries) {
    const { Command: command, Notification: notification } = JSON.parse(entry.entry_lite_json) as LiteEntry;
    if (command) {
      const step = commandStep(entry, ...Object.entries(command)[0]);
      steps.push(step);
      if (step.completionId !== undefined) open.set(step.completionId, step);
    } else if (notification?.id?.CompletionId !== undefined) {
      // The notification with a call's invocation id completes no step.
      const step = open.get(notification.id.CompletionId);
      if (step)
        Object.assign(step, {
          endedAt: entry.appended_at,
          outcome: outcomeOf(notification.result),
          resultIndex: entry.index,
        });
    } else if (notification?.id) {
      steps.push(signalStep(entry, notification.id, notification.result));
    }
  }
  return steps;
}

/** The name of the SDK's operation, for each type of step. */
const VERBS: Record<string, string> = {
  OneWayCall: "send",
  GetLazyState: "get",
  GetEagerState: "get",
  GetLazyStateKeys: "state keys",
  GetEagerStateKeys: "state keys",
  SetState: "set",
  ClearState: "clear",
  ClearAllState: "clear all",
  GetPromise: "promise",
  PeekPromise: "peek",
  CompletePromise: "complete",
  CompleteAwakeable: "complete",
  AttachInvocation: "attach",
  GetInvocationOutput: "get output",
  SendSignal: "send signal",
  Cancellation: "cancelled",
};

export const verbOf = (step: Step): string => VERBS[step.type] ?? step.type.toLowerCase();

export interface Failure {
  message: string;
  stack?: string;
  /** The name of the step that failed. */
  step?: string;
}

/** A failed attempt, a pause or a retry in place, from `sys_journal_events`. A retry has the old outcome. */
export interface JournalEvent {
  type: "TransientError" | "Paused" | "Retried";
  afterIndex: number;
  at: number;
  failure?: Failure;
}

interface FailureJson {
  error_message?: string;
  error_stacktrace?: string;
  related_command_name?: string;
}

export function eventOf(row: {
  after_journal_entry_index: number;
  appended_at: number;
  event_json: string;
}): JournalEvent {
  const event = JSON.parse(row.event_json) as FailureJson & { ty: JournalEvent["type"]; last_failure?: FailureJson };
  const { error_message: message, error_stacktrace: stack, related_command_name: step } = event.last_failure ?? event;
  return {
    type: event.ty,
    afterIndex: row.after_journal_entry_index,
    at: row.appended_at,
    failure: message === undefined ? undefined : { message, stack, step },
  };
}

/**
 * Splits `sys_invocation.last_failure`, in which the stack trace follows the message. That is the first line, except in a
 * journal mismatch, whose further lines show the difference.
 */
export function splitFailure(text: string): Failure {
  const end = /^\[570\b/.test(text) ? text.search(/\n\s+at |\nTraceback /) : text.indexOf("\n");
  return end < 0
    ? { message: text }
    : { message: text.slice(0, end), stack: text.slice(end + 1).trimEnd() || undefined };
}

// The options of an action, and what a bulk job reports.
import type { Action } from "./invocation.ts";

/** What is absent has the server's default. */
export interface ActionOptions {
  deployment?: string;
  from?: string;
  force?: boolean;
}

/** The actions that take a deployment, and where they run without one. */
export const DEFAULT_DEPLOYMENTS: Partial<Record<Action, "keep" | "latest">> = {
  resume: "keep",
  retry: "latest",
  "restart-as-new": "latest",
};

/** The server names the parameter in each refusal that it overrides. */
export const allowsForce = (refusal: string): boolean => refusal.includes("force=true");

/** Why a job skips invocations, or fails for them. */
export interface Reason {
  message: string;
  count: number;
  example: string;
}

export interface Job extends ActionOptions {
  id: string;
  action: Action;
  filter: string;
  rate?: number;
  state: "running" | "done" | "cancelled" | "failed";
  created_at: string;
  finished_at: string | null;
  matched: number;
  succeeded: number;
  skipped: number;
  failed: number;
  reasons: Reason[];
  errors: { invocation_id: string; message: string }[];
  error: string | null;
}

export interface JobPreview {
  matched: number;
  sample: string[];
  /** The server tries the action on only this many of the matches. */
  checked: number;
  would_succeed: number;
  would_skip: number;
  would_fail: number;
  reasons: Reason[];
}

export const mayHaveEffect = (preview: JobPreview): boolean =>
  preview.would_succeed > 0 || preview.checked < preview.matched;

/** A job is green only if it has acted on every invocation that it found. */
export function verdictOf({ state, succeeded, skipped, failed }: Job) {
  if (state === "running") return { tone: "blue", text: "Running" } as const;
  if (state === "cancelled") return { tone: "gray", text: "Stopped" } as const;
  if (state === "failed") return { tone: "red", text: "Failed" } as const;
  if (failed > 0) return { tone: "red", text: succeeded + skipped > 0 ? "Some failed" : "All failed" } as const;
  if (skipped > 0) return { tone: "amber", text: succeeded > 0 ? "Some skipped" : "All skipped" } as const;
  if (succeeded === 0) return { tone: "gray", text: "Nothing to do" } as const;
  return { tone: "green", text: "Done" } as const;
}

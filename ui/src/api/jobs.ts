// Bulk jobs: one action on every invocation that matches a condition.
import type { Action } from "../model/invocation.ts";
import type { ActionOptions, Job, JobPreview } from "../model/jobs.ts";
import { urlPath } from "../model/quote.ts";
import { requestJson } from "./http.ts";
import { useLive } from "./live.ts";

export interface JobRequest extends ActionOptions {
  action: Action;
  filter: string;
  rate?: number;
}

export const previewJob = (job: JobRequest, signal: AbortSignal) =>
  requestJson<JobPreview>("POST", "/jobs", { json: { ...job, dry_run: true }, signal });

/** Repeating the request with the same key starts no second job. */
export const startJob = (job: JobRequest, idempotencyKey: string) =>
  requestJson<Job>("POST", "/jobs", { json: job, headers: { "idempotency-key": idempotencyKey } });

export const stopJob = (id: string) => requestJson<Job>("DELETE", urlPath("jobs", id));

export const useJobs = () =>
  useLive(["jobs"], async (signal) => (await requestJson<{ jobs: Job[] }>("GET", "/jobs", { signal })).jobs, {
    every: (jobs) => (jobs?.some((job) => job.state === "running") ? 500 : 5000),
  });

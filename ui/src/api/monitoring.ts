// The cluster's status and its recent load.
import type { Cluster } from "../model/cluster.ts";
import { urlQuery } from "../model/quote.ts";
import { requestJson } from "./http.ts";
import { useLive } from "./live.ts";

/** Counts are those of the `span_ms` that begin at `at`. `completed` includes `failed`. */
export interface Point {
  at: number;
  span_ms: number;
  completed: number;
  failed: number;
  attempts_failed: number;
  p50_ms: number | null;
  p99_ms: number | null;
  backlog: number;
}

export interface Series {
  step_ms: number;
  nodes_missing: number[];
  points: Point[];
}

export const useSeries = (window: string) =>
  useLive(
    ["series", window],
    (signal) => requestJson<Series>("GET", `/console/series${urlQuery({ window })}`, { signal }),
    { every: 5000, keepPrevious: true },
  );

export const useCluster = (enabled = true) =>
  useLive(["cluster"], (signal) => requestJson<Cluster>("GET", "/console/cluster", { signal }), { enabled });

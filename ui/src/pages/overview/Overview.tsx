import { SegmentedControl } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { useMemo } from "react";
import { Link, useSearchParams } from "react-router";
import { type Count, countInvocations, total } from "../../api/invocations.ts";
import { useLive } from "../../api/live.ts";
import { type Point, useSeries } from "../../api/monitoring.ts";
import { useServices } from "../../api/registry.ts";
import { useSeesCluster } from "../../api/session.ts";
import { Loaded, Notice, Page, Problem } from "../../components/layout.tsx";
import { STATUS_TONES } from "../../components/values.tsx";
import { formatCount, formatDuration, plural } from "../../model/format.ts";
import { type Status, STATUSES } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { Attention } from "./Attention.tsx";
import { BusiestHandlers } from "./BusiestHandlers.tsx";
import { Chart, type ChartSpec } from "./Chart.tsx";
import { GettingStarted } from "./GettingStarted.tsx";

const WINDOWS = ["5m", "15m", "1h", "6h", "24h"];
const TILES: Status[] = ["running", "suspended", "pending", "backing-off", "paused", "succeeded", "failed"];

const compact = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 }).format;
const perSecond = (field: "completed" | "failed" | "attempts_failed") => (point: Point) =>
  (1000 * point[field]) / point.span_ms;
const formatRate = (rate: number) => `${compact(Number(rate.toFixed(3)))}/s`;

const CHARTS: ChartSpec[] = [
  {
    title: "Throughput",
    format: formatRate,
    lines: [{ label: "Completed", tone: "teal", value: perSecond("completed") }],
  },
  {
    title: "Latency",
    format: formatDuration,
    lines: [
      { label: "p99", tone: "violet", value: (point) => point.p99_ms },
      { label: "p50", tone: "blue", value: (point) => point.p50_ms },
    ],
  },
  {
    title: "Failures",
    format: formatRate,
    lines: [
      { label: "Attempts", tone: "amber", value: perSecond("attempts_failed") },
      { label: "Invocations", tone: "red", value: perSecond("failed") },
    ],
  },
  {
    title: "Backlog",
    format: compact,
    lines: [{ label: "Running or due", tone: "blue", value: (point) => point.backlog }],
  },
];

function Tiles({ counts }: { counts: UseQueryResult<Count[]> }) {
  return (
    <>
      <Problem error={counts.error} />
      <div className="tiles">
        {TILES.map((status) => (
          <Link
            key={status}
            className="card tile"
            data-tone={STATUS_TONES[status]}
            to={links.invocations({ status: [status] })}
            title={STATUSES[status].meaning}
          >
            <span className="legend">
              <i className="dot" />
              {STATUSES[status].label}
            </span>
            <b>{counts.data ? formatCount(total(counts.data, (count) => count.status === status)) : "–"}</b>
          </Link>
        ))}
      </div>
    </>
  );
}

function Charts({ window }: { window: string }) {
  const series = useSeries(window);
  // The rate of a step that has just begun jumps around.
  const points = useMemo(() => series.data?.points.filter((point) => point.span_ms >= 2000) ?? [], [series.data]);
  return (
    <div className="stack">
      <Loaded query={series}>
        {({ nodes_missing: missing }) => (
          <>
            {missing.length > 0 && (
              <Notice>The charts lack the share of {plural(missing.length, "node")} that did not answer.</Notice>
            )}
            <div className="charts">
              {CHARTS.map((spec) => (
                <Chart key={spec.title} spec={spec} points={points} />
              ))}
            </div>
          </>
        )}
      </Loaded>
    </div>
  );
}

export function OverviewPage() {
  const services = useServices();
  const seesCluster = useSeesCluster();
  const counts = useLive(["counts", {}], (signal) => countInvocations({}, signal));
  const [params, setParams] = useSearchParams();
  const window = WINDOWS.find((each) => each === params.get("window")) ?? "15m";
  if (services.isPending)
    return (
      <Page title="Overview">
        <Loaded query={services}>{() => null}</Loaded>
      </Page>
    );
  if (services.data?.length === 0)
    return (
      <Page title="Overview">
        <GettingStarted />
      </Page>
    );
  return (
    <Page
      title="Overview"
      actions={
        seesCluster && (
          <SegmentedControl
            size="xs"
            aria-label="Period"
            data={WINDOWS}
            value={window}
            onChange={(value) => setParams({ window: value })}
          />
        )
      }
    >
      <Tiles counts={counts} />
      <div className="overview">
        <div className="stack">
          <Attention />
          <BusiestHandlers counts={counts.data ?? []} />
        </div>
        {seesCluster && <Charts window={window} />}
      </div>
    </Page>
  );
}

// What needs attention now: deadlocks, the cluster's problems, pauses, and handlers that fail.
import {
  ChevronRight,
  CircleCheck,
  CirclePause,
  CircleX,
  Lock,
  type LucideIcon,
  RotateCw,
  ServerCrash,
} from "lucide-react";
import { Link } from "react-router";
import { type Count, countInvocations, listInvocations } from "../../api/invocations.ts";
import { type AllLimits, subjectName, useLimits } from "../../api/limits.ts";
import { useLive } from "../../api/live.ts";
import { useCluster } from "../../api/monitoring.ts";
import { useSeesCluster } from "../../api/session.ts";
import { findDeadlocks } from "../../api/waiting.ts";
import { Card, Empty, Loaded, Problem } from "../../components/layout.tsx";
import type { Tone } from "../../components/values.tsx";
import { clusterProblems } from "../../model/cluster.ts";
import type { Filter } from "../../model/filter.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import { splitFailure } from "../../model/journal.ts";
import { links } from "../../model/links.ts";
import type { Waiter } from "../../model/waiting.ts";

interface Item {
  icon: LucideIcon;
  tone: Tone;
  title: string;
  detail?: string;
  to: string;
}

const HANDLERS_PER_KIND_MAX = 3;
const KINDS: { filter: Filter; icon: LucideIcon; tone: Tone; state: string }[] = [
  { filter: { status: ["paused"] }, icon: CirclePause, tone: "orange", state: "paused" },
  { filter: { status: ["backing-off"] }, icon: RotateCw, tone: "amber", state: "retrying" },
  { filter: { status: ["failed"], ended: "1h" }, icon: CircleX, tone: "red", state: "failed in the last hour" },
];

async function failingHandlers(signal: AbortSignal): Promise<Item[]> {
  const kinds = KINDS.map(async ({ filter: ofKind, icon, tone, state }) => {
    async function item({ target_service_name: service, target_handler_name: handler, count }: Count): Promise<Item> {
      const filter = { ...ofKind, service, handler };
      const newest = (await listInvocations({ filter, order: "changed" }, 1, signal)).at(0);
      const error = newest?.completion_failure ?? newest?.last_failure;
      const detail = error ? splitFailure(error).message : undefined;
      return {
        icon,
        tone,
        title: `${service}/${handler}: ${formatCount(count)} ${state}`,
        detail,
        to: links.invocations(filter),
      };
    }
    const counts = (await countInvocations(ofKind, signal)).sort((a, b) => b.count - a.count);
    const items = await Promise.all(counts.slice(0, HANDLERS_PER_KIND_MAX).map(item));
    const others = counts.length - items.length;
    return others
      ? [...items, { icon, tone, title: `${plural(others, "more handler")} ${state}`, to: links.invocations(ofKind) }]
      : items;
  });
  return (await Promise.all(kinds)).flat();
}

function deadlockItem(cycle: Waiter[]): Item {
  const queued = cycle.filter((member) => member.wait?.kind === "key").map((member) => member.invocation);
  const objects = queued
    .map((invocation) => `${invocation.target_service_name}/${clip(invocation.target_service_key ?? "", 40)}`)
    .sort();
  const holder = cycle.find((member) => member.wait?.kind !== "key") ?? cycle[0];
  return {
    icon: Lock,
    tone: "red",
    title:
      objects.length > 1
        ? `Deadlock between ${new Intl.ListFormat("en").format(objects)}`
        : `Deadlock on ${objects[0] ?? holder.invocation.target_service_name}`,
    detail: `${cycle.length} invocations wait for each other`,
    to: links.invocation(holder.invocation.id),
  };
}

function pauseItems({ cluster_limits: limits, paused_vqueues: queues }: AllLimits): Item[] {
  const titles = limits
    .filter((limit) => limit.paused)
    .map((limit) => `${limit.deployment_id ? "Deployment" : "Service"} ${subjectName(limit)} is paused`);
  const others = titles.splice(HANDLERS_PER_KIND_MAX).length;
  if (others) titles.push(`${formatCount(others)} more paused`);
  if (queues.length) titles.push(`${plural(queues.length, "queue")} paused`);
  return titles.map((title) => ({ icon: CirclePause, tone: "orange", title, to: "/flow" }));
}

export function Attention() {
  const limits = useLimits();
  const handlers = useLive(["attention"], failingHandlers, { every: 5000 });
  const deadlocks = useLive(["deadlocks"], findDeadlocks, { every: 5000 });
  const seesCluster = useSeesCluster();
  const cluster = useCluster(seesCluster);
  const problems = cluster.data ? clusterProblems(cluster.data, cluster.dataUpdatedAt) : [];
  // The cluster's problems are shown even when they keep the queries from answering.
  const items: Item[] = [
    ...problems.map((title) => ({ icon: ServerCrash, tone: "red" as const, title, to: "/cluster" })),
    ...(deadlocks.data ?? []).map(deadlockItem),
    ...(limits.data ? pauseItems(limits.data) : []),
    ...(handlers.data ?? []),
  ];
  const asked = [deadlocks, handlers, limits, ...(seesCluster ? [cluster] : [])];
  const isQuiet = items.length === 0 && asked.every((query) => query.isSuccess);
  return (
    <Card title="Needs attention" flush>
      <ul className="attention">
        {items.map(({ icon: Icon, tone, title, detail, to }) => (
          <li key={title} data-tone={tone}>
            <Link to={to}>
              <span className="tone-icon">
                <Icon size={16} />
              </span>
              <span className="attention-text">
                <b>{clip(title)}</b>
                {detail && <span className="muted ellipsis">{detail}</span>}
              </span>
              <ChevronRight size={16} className="muted" />
            </Link>
          </li>
        ))}
      </ul>
      {!handlers.error && <Problem error={deadlocks.error ?? cluster.error ?? limits.error} />}
      <Loaded query={handlers}>
        {() =>
          isQuiet && (
            <Empty icon={CircleCheck} title="Nothing needs attention">
              Deadlocks, pauses, failing handlers and problems of the cluster appear here.
            </Empty>
          )
        }
      </Loaded>
    </Card>
  );
}

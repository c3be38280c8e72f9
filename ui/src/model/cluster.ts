// The response of /console/cluster, and what follows from it.
import { formatDuration, plural } from "./format.ts";

export interface ClusterNode {
  id: number;
  name: string;
  incarnation: number;
  version: string;
  /** Empty if the node's release does not report it. */
  commit: string;
  /** The highest that the node's release supports. */
  feature_level: number;
  state: string;
  health: string;
  /** Null if the node does not report it. */
  disk?: "ok" | "low" | "full" | "critical" | null;
  roles: string;
  zone: string;
  node: string;
}

interface Replica {
  id: number;
  node: number;
  mode: "leader" | "follower" | "broken";
  epoch: number;
  applied: number;
  snapshot_lsn?: number | null;
  snapshot_at?: string | null;
}

interface Backup {
  latest?: string | null;
  covered_until?: string | null;
  waiting_for?: string | null;
  error?: string | null;
  damage?: string | null;
  warning?: string | null;
}

export interface Cluster {
  status: {
    cluster: string;
    feature_level: number;
    nodes: ClusterNode[];
    /** One entry for each replica on a node that answered. */
    partitions: Replica[];
    metadata: { leader?: number; voters?: number[] };
    paused: boolean;
    data_loss?: string[];
    backup: Backup | null;
  };
  /** Null while the metadata group has no majority. */
  placement: { replication: string; partitions: { id: number; replicas: number[] }[] } | null;
}

export interface Partition {
  id: number;
  leader?: Replica;
  /** `lag` is the number of records that the leader has applied and this replica has not. */
  others: { node: number; mode: Replica["mode"] | "missing"; lag: number }[];
  snapshot?: { lsn: number; at?: number };
}

export function partitionsOf({ status, placement }: Cluster): Partition[] {
  const planned = new Map(placement?.partitions.map((line) => [line.id, line.replicas]));
  const reported = new Map([...planned.keys()].map((id) => [id, [] as Replica[]]));
  for (const replica of status.partitions) reported.set(replica.id, [...(reported.get(replica.id) ?? []), replica]);

  return [...reported]
    .sort(([a], [b]) => a - b)
    .map(([id, replicas]) => {
      // A deposed leader may not know it yet.
      const leader = replicas
        .filter((replica) => replica.mode === "leader")
        .sort((a, b) => b.epoch - a.epoch)
        .at(0);
      const newest = replicas
        .filter((replica) => replica.snapshot_lsn)
        .sort((a, b) => b.snapshot_lsn! - a.snapshot_lsn!)
        .at(0);
      const missing = (planned.get(id) ?? []).filter((node) => !replicas.some((replica) => replica.node === node));
      return {
        id,
        leader,
        others: [
          ...replicas
            .filter((replica) => replica !== leader)
            .map(({ node, mode, applied }) => ({ node, mode, lag: Math.max(0, (leader?.applied ?? 0) - applied) })),
          ...missing.map((node) => ({ node, mode: "missing" as const, lag: 0 })),
        ],
        snapshot: newest && {
          lsn: newest.snapshot_lsn!,
          at: newest.snapshot_at ? new Date(newest.snapshot_at).getTime() : undefined,
        },
      };
    });
}

const LAG_RECORDS_MAX = 100_000;
const BACKUP_AGE_MS_MAX = 5 * 60_000;

function diskProblem({ name, disk }: ClusterNode): string | false {
  if (!disk || disk === "ok") return false;
  return disk === "low" ? `Node ${name} is low on disk space.` : `The disk of node ${name} is full: it takes no new work.`;
}

/** Describes what an operator should look at, in one sentence each. */
export function clusterProblems(cluster: Cluster, now: number): string[] {
  const { nodes, backup, paused } = cluster.status;
  const partitions = partitionsOf(cluster);
  const others = partitions.flatMap((partition) => partition.others);
  const counted = (count: number, one: string, many: string) => count > 0 && `${plural(count, one, many)}.`;
  const backupAge = backup?.covered_until ? now - Date.parse(backup.covered_until) : 0;
  return [
    ...(cluster.status.data_loss ?? []).map((report) => `Data was lost: ${report}.`),
    !cluster.placement && "The metadata group does not answer.",
    ...nodes.map((node) => node.health !== "alive" && `Node ${node.name} is ${node.health}.`),
    ...nodes.map(diskProblem),
    counted(
      partitions.filter((partition) => !partition.leader).length,
      "partition has no leader",
      "partitions have no leader",
    ),
    counted(others.filter((replica) => replica.mode === "broken").length, "replica is broken", "replicas are broken"),
    counted(
      others.filter((replica) => replica.lag > LAG_RECORDS_MAX).length,
      "follower is far behind",
      "followers are far behind",
    ),
    paused && "The cluster is paused: no handler starts until 'perdure cluster resume'.",
    backup?.error && `Backups fail: ${backup.error}`,
    backup?.damage && `The backup is damaged, and is being repaired: ${backup.damage}`,
    backup?.warning && `Backups are at risk: ${backup.warning}`,
    backupAge > BACKUP_AGE_MS_MAX && `The last backup is ${formatDuration(backupAge)} old.`,
  ].filter((problem): problem is string => typeof problem === "string");
}

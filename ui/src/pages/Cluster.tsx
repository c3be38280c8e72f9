import type { ReactNode } from "react";
import { useCluster } from "../api/monitoring.ts";
import { Card, DataTable, Loaded, Page, Problem } from "../components/layout.tsx";
import { Tag, type Tone, When } from "../components/values.tsx";
import { type Cluster, clusterProblems, type Partition, partitionsOf } from "../model/cluster.ts";
import { formatCount, plural } from "../model/format.ts";

const HEALTH_TONES: Record<string, Tone | undefined> = { alive: "green", suspect: "amber", sick: "red", dead: "red" };

function Tile({ label, value, note }: { label: string; value: ReactNode; note?: ReactNode }) {
  return (
    <div className="card tile" role="group" aria-label={label}>
      <span className="muted">{label}</span>
      <b>{value}</b>
      <span className="muted">{note}</span>
    </div>
  );
}

function Summary({ cluster, partitions }: { cluster: Cluster; partitions: Partition[] }) {
  const { nodes, backup } = cluster.status;
  const lags = partitions.flatMap((partition) =>
    partition.others.filter((replica) => replica.mode === "follower").map((replica) => replica.lag),
  );
  return (
    <div className="tiles wide">
      <Tile
        label="Nodes alive"
        value={`${nodes.filter((node) => node.health === "alive").length} of ${nodes.length}`}
        note={cluster.placement && `Replication: ${cluster.placement.replication}`}
      />
      <Tile
        label="Partitions with a leader"
        value={`${partitions.filter((partition) => partition.leader).length} of ${partitions.length}`}
        note={plural(cluster.status.partitions.length, "replica")}
      />
      <Tile
        label="Largest follower lag"
        value={lags.length ? plural(Math.max(...lags), "record") : "–"}
        note={plural(lags.length, "follower")}
      />
      <Tile
        label="Last backup"
        value={!backup ? "Off" : backup.covered_until ? <When at={Date.parse(backup.covered_until)} /> : "None yet"}
        note={backup ? (backup.waiting_for ?? backup.latest) : "The server has no backup destination."}
      />
    </div>
  );
}

function Nodes({ cluster: { status }, partitions }: { cluster: Cluster; partitions: Partition[] }) {
  return (
    <Card title="Nodes" flush>
      <DataTable
        label="Nodes"
        columns={["Node", "Health", "State", "Address", "Zone", "Version", "Roles", "#Leaders", "#Replicas"]}
      >
        {status.nodes.map((node) => (
          <tr key={node.id}>
            <td className="main-cell">
              {node.name}{" "}
              <span className="muted">
                N{node.id}:{node.incarnation}
              </span>{" "}
              {node.id === status.metadata.leader && <Tag tone="teal">Metadata leader</Tag>}
            </td>
            <td>
              <Tag tone={HEALTH_TONES[node.health]}>
                <i className="dot" />
                {node.health}
              </Tag>
            </td>
            <td>{node.state}</td>
            <td>
              <code>{node.node}</code>
            </td>
            <td>{node.zone || "–"}</td>
            <td title={`Supports feature level ${node.feature_level}`}>
              {node.version} <span className="muted">{node.commit}</span>
            </td>
            <td className="fill-cell muted" title={node.roles}>
              {node.roles.replaceAll(",", ", ")}
            </td>
            <td className="number">{partitions.filter((partition) => partition.leader?.node === node.id).length}</td>
            <td className="number">{status.partitions.filter((replica) => replica.node === node.id).length}</td>
          </tr>
        ))}
      </DataTable>
    </Card>
  );
}

function Partitions({ cluster, partitions }: { cluster: Cluster; partitions: Partition[] }) {
  const nameOf = (id: number) => cluster.status.nodes.find((node) => node.id === id)?.name ?? `N${id}`;
  return (
    <Card title="Partitions" flush>
      <DataTable
        label="Partitions"
        columns={["Partition", "Leader", "Followers", "#Epoch", "#Applied LSN", "#Snapshot LSN", "#Snapshot taken"]}
      >
        {partitions.map(({ id, leader, others, snapshot }) => (
          <tr key={id}>
            <td className="main-cell">{id}</td>
            <td>{leader ? nameOf(leader.node) : <Tag tone="red">No leader</Tag>}</td>
            <td>
              <div className="row tight">
                {others.length === 0 && <span className="muted">None</span>}
                {others.map(({ node, mode, lag }) => (
                  <Tag key={node} tone={mode === "follower" ? "gray" : "red"}>
                    {nameOf(node)} ·{" "}
                    {mode !== "follower" ? mode : lag ? `${formatCount(lag)} behind` : leader ? "in step" : "waiting"}
                  </Tag>
                ))}
              </div>
            </td>
            <td className="number">{leader?.epoch ?? "–"}</td>
            <td className="number">{leader ? formatCount(leader.applied) : "–"}</td>
            <td className="number">{snapshot ? formatCount(snapshot.lsn) : "–"}</td>
            <td className="number muted">{snapshot?.at ? <When at={snapshot.at} /> : "–"}</td>
          </tr>
        ))}
      </DataTable>
    </Card>
  );
}

export function ClusterPage() {
  const query = useCluster();
  return (
    <Page
      title="Cluster"
      summary={
        query.data && (
          <>
            The cluster <b>{query.data.status.cluster}</b>, as the node that serves this page sees it. It uses feature
            level {query.data.status.feature_level}.
          </>
        )
      }
    >
      <Loaded query={query}>
        {(cluster) => {
          const parts = { cluster, partitions: partitionsOf(cluster) };
          return (
            <>
              {clusterProblems(cluster, query.dataUpdatedAt).map((problem) => (
                <Problem key={problem} error={new Error(problem)} />
              ))}
              <Summary {...parts} />
              <Nodes {...parts} />
              <Partitions {...parts} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

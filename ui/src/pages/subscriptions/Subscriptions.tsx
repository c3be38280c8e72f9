import { Rss } from "lucide-react";
import { useState } from "react";
import {
  deleteCluster,
  deleteSubscription,
  type KafkaCluster,
  type Subscription,
  skipRecords,
  type TopicPartition,
  useKafka,
  useSubscriptionStatus,
} from "../../api/subscriptions.ts";
import { ChangeButton, ConfirmButton } from "../../components/actions.tsx";
import { Pager } from "../../components/inputs.tsx";
import { Card, DataTable, Empty, Facts, Loaded, Page, Problem } from "../../components/layout.tsx";
import { Tag } from "../../components/values.tsx";
import { clip, formatCount } from "../../model/format.ts";
import { ClusterDialog, SubscriptionDialog } from "./dialogs.tsx";

const PAGE_SIZE = 10;
const PARTITIONS_SHOWN = 50;
const STATES = {
  starting: ["orange", "Starting"],
  running: ["green", "Running"],
  failing: ["red", "Failing"],
  blocked: ["red", "Blocked"],
  orphaned: ["red", "No Kafka cluster"],
} as const;

function PartitionRow({ id, row }: { id: string; row: TopicPartition }) {
  const { partition, blocked_offset: blocked } = row;
  return (
    <tr>
      <td>{partition}</td>
      <td>{row.node}</td>
      <td className="number">{row.delivered_offset}</td>
      <td className="number">{row.lag === null ? "" : formatCount(row.lag)}</td>
      <td>
        <bdi>{row.error}</bdi>{" "}
        {blocked !== null && !row.error?.includes("created again") && (
          <ConfirmButton
            needs="operate"
            key={blocked}
            label="Skip"
            title="Skip what cannot be delivered"
            effect={`Partition ${partition} continues after offset ${blocked}. The handler never gets what is skipped.`}
            change={() => skipRecords(id, partition, blocked).then(() => "Skipped")}
          />
        )}
      </td>
    </tr>
  );
}

// Those with a problem come first, and then those with the largest lag.
function Partitions({ id, all }: { id: string; all: TopicPartition[] }) {
  const sorted = [...all].sort(
    (a, b) => Number(Boolean(b.error)) - Number(Boolean(a.error)) || (b.lag ?? 0) - (a.lag ?? 0),
  );
  return (
    <>
      <DataTable label="Partitions" columns={["Partition", "Node", "#Next offset", "#Lag", "Problem"]}>
        {sorted.slice(0, PARTITIONS_SHOWN).map((row) => (
          <PartitionRow key={`${row.partition} ${row.node}`} id={id} row={row} />
        ))}
      </DataTable>
      {all.length > PARTITIONS_SHOWN && <p className="muted">{all.length - PARTITIONS_SHOWN} more partitions</p>}
    </>
  );
}

function SubscriptionCard({ subscription }: { subscription: Subscription }) {
  const { id, source, sink, options } = subscription;
  const { data: status, error } = useSubscriptionStatus(id);
  const failed = status?.consumers.find((consumer) => consumer.error);
  return (
    <Card
      title={source}
      note={
        status && (
          <Tag tone={STATES[status.state][0]}>
            <i className="dot" />
            {STATES[status.state][1]}
          </Tag>
        )
      }
      actions={
        <ConfirmButton
          needs="deploy"
          label="Delete"
          title="Delete the subscription"
          effect="It starts no more invocations. Those that it has started go on."
          change={() => deleteSubscription(id).then(() => "Subscription deleted")}
        />
      }
    >
      <div className="stack">
        <Facts
          facts={{
            ID: <code>{id}</code>,
            Handler: <bdi>{clip(sink.replace("service://", ""))}</bdi>,
            Group: <bdi>{clip(options["group.id"] ?? "")}</bdi>,
            Lag: status?.partitions.length ? formatCount(status.lag) : undefined,
          }}
        />
        <Problem error={failed ? new Error(`${failed.node}: ${failed.error}`) : error} />
        {status && status.partitions.length > 0 && <Partitions id={id} all={status.partitions} />}
      </div>
    </Card>
  );
}

function ClusterCard({ cluster }: { cluster: KafkaCluster }) {
  const [isEditing, setEditing] = useState(false);
  const facts = Object.entries(cluster.properties).map(([name, value]) => [
    name,
    <code key={name}>{clip(value)}</code>,
  ]);
  return (
    <Card
      title={`Kafka cluster ${cluster.name}`}
      actions={
        <>
          <ChangeButton needs="admin" size="xs" variant="default" onClick={() => setEditing(true)}>
            Edit
          </ChangeButton>
          <ConfirmButton
            needs="admin"
            label="Delete"
            title="Delete the Kafka cluster"
            effect="Perdure forgets its address and credentials. It must have no subscriptions."
            change={() => deleteCluster(cluster.name).then(() => "Kafka cluster deleted")}
          />
        </>
      }
    >
      <Facts facts={Object.fromEntries(facts)} />
      {isEditing && <ClusterDialog cluster={cluster} onClose={() => setEditing(false)} />}
    </Card>
  );
}

function SubscriptionList({ all }: { all: Subscription[] }) {
  const [wanted, setPage] = useState(0);
  const lastPage = Math.max(0, Math.ceil(all.length / PAGE_SIZE) - 1);
  const page = Math.min(wanted, lastPage);
  if (!all.length) {
    return (
      <div className="card">
        <Empty icon={Rss} title="No subscriptions yet">
          Add a Kafka cluster, and then subscribe a handler to one of its topics.
        </Empty>
      </div>
    );
  }
  return (
    <>
      {all.slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE).map((subscription) => (
        <SubscriptionCard key={subscription.id} subscription={subscription} />
      ))}
      <Pager
        onPrevious={page > 0 ? () => setPage(page - 1) : undefined}
        onNext={page < lastPage ? () => setPage(page + 1) : undefined}
      />
    </>
  );
}

export function SubscriptionsPage() {
  const kafka = useKafka();
  const [adding, setAdding] = useState<"cluster" | "subscription">();
  const names = kafka.data?.clusters.map((cluster) => cluster.name) ?? [];
  const close = () => setAdding(undefined);
  return (
    <Page
      title="Subscriptions"
      summary="A subscription invokes a handler once for each record of a Kafka topic."
      actions={
        <>
          <ChangeButton needs="admin" variant="default" onClick={() => setAdding("cluster")}>
            Add a Kafka cluster
          </ChangeButton>
          {names.length > 0 && (
            <ChangeButton needs="deploy" onClick={() => setAdding("subscription")}>
              Create a subscription
            </ChangeButton>
          )}
        </>
      }
    >
      <Loaded query={kafka}>
        {({ clusters, subscriptions }) => (
          <>
            <SubscriptionList all={subscriptions} />
            {clusters.map((cluster) => (
              <ClusterCard key={cluster.name} cluster={cluster} />
            ))}
          </>
        )}
      </Loaded>
      {adding === "cluster" && <ClusterDialog onClose={close} />}
      {adding === "subscription" && <SubscriptionDialog clusters={names} onClose={close} />}
    </Page>
  );
}

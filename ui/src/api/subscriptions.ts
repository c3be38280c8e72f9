// Kafka clusters, and the subscriptions that invoke a handler for each record of a topic.
import { urlPath } from "../model/quote.ts";
import { request, requestJson } from "./http.ts";
import { useLive } from "./live.ts";

export type Properties = Record<string, string>;

export interface KafkaCluster {
  name: string;
  properties: Properties;
}

export interface Subscription {
  id: string;
  source: string;
  sink: string;
  options: Properties;
}

export interface TopicPartition {
  partition: number;
  node: string;
  delivered_offset: number | null;
  lag: number | null;
  blocked_offset: number | null;
  error: string | null;
}

export interface SubscriptionStatus {
  state: "starting" | "running" | "failing" | "blocked" | "orphaned";
  lag: number;
  consumers: { node: string; error: string | null }[];
  partitions: TopicPartition[];
}

const sendJson = (method: string, path: string, body: unknown) =>
  request(method, path, { body: JSON.stringify(body), headers: { "content-type": "application/json" } });

export const useKafka = () =>
  useLive(["kafka"], async (signal) => {
    const [{ clusters }, { subscriptions }] = await Promise.all([
      requestJson<{ clusters: KafkaCluster[] }>("GET", "/kafka-clusters", { signal }),
      requestJson<{ subscriptions: Subscription[] }>("GET", "/subscriptions", { signal }),
    ]);
    return { clusters, subscriptions };
  });

export const useSubscriptionStatus = (id: string) =>
  useLive(["subscription", id], (signal) =>
    requestJson<SubscriptionStatus>("GET", urlPath("subscriptions", id, "status"), { signal }),
  );

export const createCluster = (cluster: KafkaCluster) => sendJson("POST", "/kafka-clusters", cluster);

export const updateCluster = ({ name, properties }: KafkaCluster) =>
  sendJson("PATCH", urlPath("kafka-clusters", name), { properties });

export const deleteCluster = (name: string) => request("DELETE", urlPath("kafka-clusters", name));

export const createSubscription = (subscription: Omit<Subscription, "id">) =>
  sendJson("POST", "/subscriptions", subscription);

export const deleteSubscription = (id: string) => request("DELETE", urlPath("subscriptions", id));

export const skipRecords = (id: string, partition: number, offset: number) =>
  sendJson("POST", urlPath("subscriptions", id, "skip"), { partition, offset });

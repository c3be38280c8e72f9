// Services and deployments.
import { urlPath } from "../model/quote.ts";
import type { CloudAccess } from "../model/serverless.ts";
import { request, requestJson } from "./http.ts";
import { useLive } from "./live.ts";

export interface Handler {
  name: string;
  ty?: "Exclusive" | "Shared" | "Workflow";
  documentation?: string;
  public: boolean;
  input_description: string;
  output_description: string;
  input_json_schema?: unknown;
}

export interface ServiceSettings {
  public: boolean;
  idempotency_retention: string;
  journal_retention: string;
  workflow_completion_retention?: string;
  /** Absent if it is zero. */
  failure_retention?: string;
  inactivity_timeout: string;
  abort_timeout: string;
  /** Null, in a change, switches expiry off. */
  state_ttl?: string | null;
}

export interface Service extends ServiceSettings {
  name: string;
  ty: "Service" | "VirtualObject" | "Workflow";
  documentation?: string;
  handlers: Handler[];
  deployment_id: string;
  revision: number;
  info?: { message: string }[];
  canary?: { deployment_id: string; revision: number; percent: number };
  retry_policy: {
    initial_interval: string;
    max_interval: string;
    max_attempts: number | null;
    on_max_attempts: "Pause" | "Kill";
  };
}

export const SERVICE_TYPES = { Service: "Service", VirtualObject: "Virtual object", Workflow: "Workflow" } as const;

export interface Deployment extends CloudAccess {
  id: string;
  /** For a Lambda function, useDeployments() puts its ARN here. */
  uri: string;
  http_version?: string;
  created_at: string;
  sdk_version?: string;
  services: { name: string; revision: number }[];
}

export interface Registration extends CloudAccess {
  uri?: string;
  use_http_11: boolean;
  force: boolean;
  breaking: boolean;
  traffic_percent?: string;
  additional_headers?: Record<string, string>;
}

export interface Registered {
  /** False if the address was known. */
  created: boolean;
  services: Service[];
  info?: { message: string }[];
}

export const useServices = () =>
  useLive(
    ["services"],
    async (signal) => {
      const { services } = await requestJson<{ services: Service[] }>("GET", "/services", { signal });
      return services.sort((a, b) => a.name.localeCompare(b.name));
    },
    { every: 5000 },
  );

export const useDeployments = () =>
  useLive(
    ["deployments"],
    async (signal) => {
      const { deployments } = await requestJson<{ deployments: Deployment[] }>("GET", "/deployments", { signal });
      return deployments
        .map((deployment) => ({ ...deployment, uri: deployment.arn ?? deployment.uri }))
        .sort((a, b) => b.created_at.localeCompare(a.created_at));
    },
    { every: 5000 },
  );

export const useVersion = () =>
  useLive(
    ["version"],
    (signal) => requestJson<{ version: string; ingress_endpoint?: string | null }>("GET", "/version", { signal }),
    { every: false },
  );

export async function register(registration: Registration, dryRun: boolean): Promise<Registered> {
  const response = await request("POST", "/deployments", { json: { ...registration, dry_run: dryRun } });
  return { ...(await response.json()), created: response.status === 201 };
}

export const removeDeployment = (id: string) => request("DELETE", `${urlPath("deployments", id)}?force=true`);

interface ReplacedDeployment {
  id: string;
  endpoint: string;
  invocations: number;
}

export const pruneDeployments = (dryRun: boolean, signal?: AbortSignal) =>
  requestJson<{ removed: ReplacedDeployment[]; draining: ReplacedDeployment[] }>("POST", "/deployments/prune", {
    json: { dry_run: dryRun },
    signal,
  });

export const changeService = (name: string, changes: Partial<ServiceSettings>) =>
  requestJson<Service>("PATCH", urlPath("services", name), { json: changes });

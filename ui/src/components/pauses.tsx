// Shows the pauses of flow control where they have their effect.
import type { ReactNode } from "react";
import { Link } from "react-router";
import { type AllLimits, subjectName, useLimits } from "../api/limits.ts";
import { type Service, useServices } from "../api/registry.ts";
import type { Invocation } from "../model/invocation.ts";
import { Tag } from "./values.tsx";

const isPaused = (limits: AllLimits | undefined, name: string | undefined) =>
  limits?.cluster_limits.some((limit) => limit.paused && subjectName(limit) === name);

export function PausedTag({ service }: { service: Service }) {
  const limits = useLimits().data;
  if (isPaused(limits, service.name)) return <Tag tone="orange">Paused</Tag>;
  return isPaused(limits, service.deployment_id) ? <Tag tone="orange">Deployment paused</Tag> : null;
}

/** What keeps the invocation from its next attempt by being paused, if anything does. */
export function usePauseOf(invocation: Invocation): "service" | "deployment" | "queue" | undefined {
  const limits = useLimits().data;
  const service = useServices().data?.find(({ name }) => name === invocation.target_service_name);
  if (invocation.status !== "pending" && invocation.status !== "ready") return undefined;
  if (isPaused(limits, invocation.target_service_name)) return "service";
  if (isPaused(limits, invocation.pinned_deployment_id ?? service?.deployment_id)) return "deployment";
  return limits?.paused_vqueues.includes(invocation.vqueue_id ?? "") ? "queue" : undefined;
}

/** The words that follow "Waiting for": those about a pause, or else the children. */
export function PauseOr({ invocation, children }: { invocation: Invocation; children: ReactNode }) {
  const paused = usePauseOf(invocation);
  if (!paused) return children;
  return (
    <>
      an operator to resume its <Link to="/flow">paused {paused}</Link>
    </>
  );
}

// Changes a deployment's share of new invocations, and rolls it back.
import { TextInput } from "@mantine/core";
import { useState } from "react";
import type { Deployment, Service } from "../../api/registry.ts";
import { rollBack, setTraffic } from "../../api/traffic.ts";
import { ChangeButton, ConfirmDialog } from "../../components/actions.tsx";
import { clip } from "../../model/format.ts";

/** Undefined if the deployment is neither the stable one nor the canary of the service. */
export function percentOf(service: Service, deployment: string): number | undefined {
  if (service.canary?.deployment_id === deployment) return service.canary.percent;
  if (service.deployment_id !== deployment) return undefined;
  return Number((100 - (service.canary?.percent ?? 0)).toFixed(2));
}

interface DialogProps {
  deployment: Deployment;
  onClose: () => void;
}

function ShareDialog({ deployment, current, onClose }: DialogProps & { current?: number }) {
  const [percent, setPercent] = useState(current?.toString() ?? "");
  const change = () => setTraffic(deployment.id, percent).then(() => "Share changed");
  return (
    <ConfirmDialog title="Change the share" confirm="Save" change={change} onClose={onClose}>
      <b>{clip(deployment.uri)}</b>
      <TextInput
        label="Percent of new invocations"
        description="The earlier deployment receives the rest. 100 ends the split."
        data-autofocus
        required
        withAsterisk={false}
        value={percent}
        onChange={(event) => setPercent(event.currentTarget.value)}
      />
    </ConfirmDialog>
  );
}

function RollbackDialog({ deployment, onClose }: DialogProps) {
  const change = () => rollBack(deployment.id).then(() => "Deployment rolled back");
  return (
    <ConfirmDialog title="Roll it back?" confirm="Roll back" isDestructive change={change} onClose={onClose}>
      <b>{clip(deployment.uri)}</b>
      <p>New invocations go to the earlier deployment. Those that have started stay here, so keep it running.</p>
    </ConfirmDialog>
  );
}

export function TrafficButtons({ deployment, services }: { deployment: Deployment; services: Service[] }) {
  const [open, setOpen] = useState<"share" | "rollback">();
  const close = () => setOpen(undefined);
  // Both need an earlier revision. A deployment below the stable revision has been replaced.
  const current = services.filter((service) =>
    deployment.services.some((own) => own.name === service.name && own.revision >= Math.max(service.revision, 2)),
  );
  if (current.length === 0) return null;
  const percent = current.map((service) => percentOf(service, deployment.id)).find((each) => each !== undefined);
  return (
    <>
      <ChangeButton needs="deploy" size="xs" variant="default" onClick={() => setOpen("share")}>
        Share
      </ChangeButton>
      {percent !== undefined && (
        <ChangeButton needs="deploy" size="xs" variant="default" onClick={() => setOpen("rollback")}>
          Roll back
        </ChangeButton>
      )}
      {open === "share" && <ShareDialog deployment={deployment} current={percent} onClose={close} />}
      {open === "rollback" && <RollbackDialog deployment={deployment} onClose={close} />}
    </>
  );
}

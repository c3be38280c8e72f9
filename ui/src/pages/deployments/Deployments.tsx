import { Rocket } from "lucide-react";
import { useState } from "react";
import { Link, useSearchParams } from "react-router";
import { countPinned } from "../../api/invocations.ts";
import { useLive } from "../../api/live.ts";
import { type Deployment, removeDeployment, type Service, useDeployments, useServices } from "../../api/registry.ts";
import { ChangeButton, ConfirmDialog } from "../../components/actions.tsx";
import { Card, Empty, Facts, Loaded, Notice, Page, Problem } from "../../components/layout.tsx";
import { Copyable, Tag, When } from "../../components/values.tsx";
import { clip, formatCount, plural } from "../../model/format.ts";
import { ALL_STATUSES, isCompleted } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { cloudFacts } from "../../model/serverless.ts";
import { PruneButton } from "./PruneDialog.tsx";
import { RegisterButton } from "./RegisterDialog.tsx";
import { percentOf, TrafficButtons } from "./TrafficButtons.tsx";

const UNFINISHED = ALL_STATUSES.filter((status) => !isCompleted(status));

interface Usage {
  /** The services whose new invocations go to the deployment. */
  serving: string[];
  /** The unfinished invocations that must continue on it. */
  pinned: number;
}

function drainState({ serving, pinned }: Usage) {
  if (serving.length > 0) return { tone: "green", label: "Active", meaning: "Receives new invocations." } as const;
  if (pinned > 0)
    return {
      tone: "amber",
      label: "Draining",
      meaning: "Receives no new invocations. Keep it running until those that it has are complete.",
    } as const;
  return {
    tone: "gray",
    label: "Drained",
    meaning: "No invocation needs it. You can remove it and stop its process.",
  } as const;
}

function RemoveDialog({ deployment, usage, onClose }: { deployment: Deployment; usage?: Usage; onClose: () => void }) {
  const change = () => removeDeployment(deployment.id).then(() => "Deployment removed");
  return (
    <ConfirmDialog title="Remove the deployment?" confirm="Remove" isDestructive change={change} onClose={onClose}>
      <b>{clip(deployment.uri)}</b>
      {!usage && <Notice>It is not known whether invocations still need this deployment.</Notice>}
      {usage && usage.serving.length > 0 && (
        <Notice>It receives the new invocations of {clip(usage.serving.join(", "))}.</Notice>
      )}
      {usage && usage.pinned > 0 && (
        <Notice>
          {plural(usage.pinned, "unfinished invocation needs", "unfinished invocations need")} it, and will fail on
          every attempt until resumed on another deployment.
        </Notice>
      )}
      <p>The server forgets the address. It does not stop the process.</p>
    </ConfirmDialog>
  );
}

function shareText(service: Service | undefined, deployment: string): string {
  const percent = service?.canary && percentOf(service, deployment);
  return percent === undefined ? "" : ` · ${percent}%`;
}

function DeploymentCard({ deployment, usage, all }: { deployment: Deployment; usage?: Usage; all: Service[] }) {
  const [isRemoving, setRemoving] = useState(false);
  const state = usage && drainState(usage);
  const services = deployment.services.map(({ name, revision }) => (
    <Link key={name} to={links.service(name)}>
      <Tag tone={usage?.serving.includes(name) ? "teal" : "gray"}>
        {name} · revision {revision}
        {shareText(
          all.find((service) => service.name === name),
          deployment.id,
        )}
      </Tag>
    </Link>
  ));
  const facts = {
    State: state?.meaning,
    Unfinished:
      usage &&
      (usage.pinned ? (
        <Link to={links.invocations({ deployment: deployment.id, status: UNFINISHED })}>
          {plural(usage.pinned, "invocation")}
        </Link>
      ) : (
        formatCount(0)
      )),
    Services: <div className="row tight">{services}</div>,
    Id: <Copyable text={deployment.id} label="Copy the id" />,
    Protocol: [deployment.http_version ?? "AWS Lambda", deployment.sdk_version].filter(Boolean).join(" · "),
    ...cloudFacts(deployment),
  };
  return (
    <Card
      title={clip(deployment.uri)}
      note={
        <>
          registered <When at={Date.parse(deployment.created_at)} />
        </>
      }
      actions={
        <>
          {state && (
            <Tag tone={state.tone}>
              <i className="dot" />
              {state.label}
            </Tag>
          )}
          <TrafficButtons deployment={deployment} services={all} />
          <ChangeButton needs="deploy" size="xs" variant="default" onClick={() => setRemoving(true)}>
            Remove
          </ChangeButton>
        </>
      }
    >
      <Facts facts={facts} />
      {isRemoving && <RemoveDialog deployment={deployment} usage={usage} onClose={() => setRemoving(false)} />}
    </Card>
  );
}

export function DeploymentsPage() {
  const id = useSearchParams()[0].get("id");
  const deployments = useDeployments();
  const services = useServices();
  const pinned = useLive(["pinned"], countPinned);
  const usageOf = (deployment: Deployment): Usage | undefined =>
    services.data && pinned.isSuccess
      ? {
          serving: services.data
            .filter((service) => percentOf(service, deployment.id) !== undefined)
            .map((service) => service.name),
          pinned: pinned.data.get(deployment.id) ?? 0,
        }
      : undefined;
  return (
    <Page
      title={id === null ? "Deployments" : "Deployment"}
      parent={id === null ? undefined : { label: "Deployments", to: "/deployments" }}
      summary="New invocations go to a service's latest deployment. Those that have started stay on theirs."
      actions={
        <>
          {id === null && (deployments.data?.length ?? 0) > 1 && <PruneButton />}
          <RegisterButton />
        </>
      }
    >
      {!deployments.error && <Problem error={pinned.error} />}
      <Loaded query={deployments}>
        {(all) => {
          const shown = all.filter((deployment) => id === null || deployment.id === id);
          if (shown.length > 0)
            return shown.map((deployment) => (
              <DeploymentCard
                key={deployment.id}
                deployment={deployment}
                usage={usageOf(deployment)}
                all={services.data ?? []}
              />
            ));
          return (
            <div className="card">
              {id === null ? (
                <Empty icon={Rocket} title="No deployments yet">
                  A deployment is the address of a process that runs your services. Start one, and register it.
                </Empty>
              ) : (
                <Empty icon={Rocket} title="This deployment is not registered">
                  It may have been removed.
                </Empty>
              )}
            </div>
          );
        }}
      </Loaded>
    </Page>
  );
}

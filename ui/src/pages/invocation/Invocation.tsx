import { Button } from "@mantine/core";
import { SearchX } from "lucide-react";
import { Link, useParams } from "react-router";
import { getInvocations } from "../../api/invocations.ts";
import { loadEvents, loadSteps } from "../../api/journal.ts";
import { useLive } from "../../api/live.ts";
import { Card, Empty, Facts, Loaded, Page, Problem } from "../../components/layout.tsx";
import { FailureView } from "../../components/Payload.tsx";
import { Copyable, InvocationLink, StatusTag, TargetName, When } from "../../components/values.tsx";
import { clip, formatTime, plural, shortId } from "../../model/format.ts";
import { expiryOf, type Invocation, isCompleted, labelsOf, targetOf, targetText } from "../../model/invocation.ts";
import { links } from "../../model/links.ts";
import { Elapsed } from "../invocations/InvocationTable.tsx";
import { Actions } from "./Actions.tsx";
import { CallTree } from "./CallTree.tsx";
import { DownloadJournal } from "./DownloadJournal.tsx";
import { EntryView } from "./EntryView.tsx";
import { Timeline } from "./Timeline.tsx";
import { Waiting } from "./Waiting.tsx";

const PARENT = { label: "Invocations", to: "/invocations" };

async function load(id: string, signal: AbortSignal) {
  const invocation = (await getInvocations([id], signal)).at(0);
  if (!invocation) return null;
  const [steps, events] = await Promise.all([loadSteps(invocation, signal), loadEvents(id, signal)]);
  return { invocation, steps, events };
}

function originOf(invocation: Invocation): string {
  const { invoked_by_hook: hook, invoked_by_schedule: schedule, invoked_by_subscription_id: subscription } = invocation;
  if (hook !== null) return `Hook ${clip(hook)}`;
  if (schedule !== null) return `Schedule ${clip(schedule)}`;
  return subscription === null ? "Ingress" : `Subscription ${subscription}`;
}

function Details({ invocation }: { invocation: Invocation }) {
  const { target_service_name: service, target_service_key: key, completed_at: completedAt } = invocation;
  const labels = labelsOf(invocation);
  const expiry = expiryOf(invocation);
  const scope = invocation.scope ?? undefined;
  const deployment = invocation.pinned_deployment_id ?? invocation.last_attempt_deployment_id;
  const facts = {
    Service: <Link to={links.service(service)}>{service}</Link>,
    Key: key !== null && (
      <>
        <bdi>{clip(key)}</bdi> · <Link to={links.state(service, key, scope)}>state</Link> ·{" "}
        <Link to={links.invocations({ service, key, scope })}>calls</Link>
      </>
    ),
    Labels:
      labels.length > 0 &&
      labels.map(([name, value]) => (
        <div key={name}>
          <Link to={links.invocations({ label: `${name}=${value}` })}>
            {name}=<bdi>{clip(value)}</bdi>
          </Link>
        </div>
      )),
    Scope: scope && <Link to={links.invocations({ scope })}>{scope}</Link>,
    "Limit key": invocation.limit_key,
    Caller: invocation.invoked_by_id ? (
      <Link to={links.invocation(invocation.invoked_by_id)}>
        {clip(invocation.invoked_by_target ?? invocation.invoked_by_id)}
      </Link>
    ) : (
      !invocation.restarted_from && originOf(invocation)
    ),
    "Restart of": invocation.restarted_from && <InvocationLink id={invocation.restarted_from} />,
    "Restarted as": invocation.restarted_as && <InvocationLink id={invocation.restarted_as} />,
    Retried: invocation.retries_in_place > 0 && `${plural(invocation.retries_in_place, "time")} in place`,
    Created: formatTime(invocation.created_at),
    Completed: completedAt && formatTime(completedAt),
    Duration: <Elapsed invocation={invocation} />,
    Expires: expiry && <When at={expiry} />,
    Deployment: deployment && (
      <Link to={links.deployment(deployment)}>
        <code>{shortId(deployment)}</code>
      </Link>
    ),
    SDK: invocation.last_attempt_server,
    Idempotency: invocation.idempotency_key && (
      <Copyable text={invocation.idempotency_key} label="Copy the idempotency key" />
    ),
    Trace: invocation.trace_id && <Copyable text={invocation.trace_id} label="Copy the trace id" />,
    Journal: Boolean(invocation.journal_size) && <DownloadJournal id={invocation.id} />,
  };
  return (
    <Card title="Details">
      <Facts facts={facts} />
    </Card>
  );
}

export function InvocationPage() {
  const id = useParams().id ?? "";
  const query = useLive(["invocation", id], (signal) => load(id, signal), {
    every: (data) => (data && isCompleted(data.invocation.status) ? 10_000 : 1000),
  });
  if (!query.data) {
    return (
      <Page title={shortId(id)} parent={PARENT}>
        <Loaded query={query}>
          {() => (
            <div className="card">
              <Empty
                icon={SearchX}
                title="There is no invocation with this id"
                action={
                  <Button variant="default" component={Link} to="/invocations">
                    List invocations
                  </Button>
                }
              >
                It may have been purged, or its retention may have ended. A service's settings say how long completed
                invocations are kept.
              </Empty>
            </div>
          )}
        </Loaded>
      </Page>
    );
  }

  const { invocation, steps, events } = query.data;
  const hasCalls = invocation.invoked_by_id !== null || steps.some((step) => step.target);
  const output = steps.findLast((step) => step.type === "Output");
  return (
    <Page
      title={targetText(targetOf(invocation))}
      heading={
        <>
          <TargetName target={targetOf(invocation)} /> <StatusTag status={invocation.status} />
        </>
      }
      parent={PARENT}
      summary={<Copyable text={invocation.id} label="Copy the id" />}
      actions={<Actions invocation={invocation} />}
    >
      <Problem error={query.error} />
      {!isCompleted(invocation.status) && <Waiting invocation={invocation} steps={steps} events={events} />}
      {invocation.completion_failure !== null && (
        <Card title="Failure">
          <FailureView failure={{ message: invocation.completion_failure }} />
        </Card>
      )}
      <Timeline invocation={invocation} steps={steps} events={events} />
      <div className="columns">
        <div className="stack">
          {(steps.length > 0 || !isCompleted(invocation.status)) && (
            <Card title="Input">
              <EntryView invocation={invocation} index={0} label="the input" />
            </Card>
          )}
          {output?.outcome === "success" && (
            <Card title="Output">
              <EntryView invocation={invocation} index={output.index} label="the output" />
            </Card>
          )}
        </div>
        <div className="stack">
          {hasCalls && <CallTree invocation={invocation} />}
          <Details invocation={invocation} />
        </div>
      </div>
    </Page>
  );
}

import { Button, Progress } from "@mantine/core";
import { ListChecks } from "lucide-react";
import { Link } from "react-router";
import { stopJob, useJobs } from "../api/jobs.ts";
import { ChangeButton, useChange } from "../components/actions.tsx";
import { Card, Empty, Facts, Loaded, Page, Problem } from "../components/layout.tsx";
import { CodeBlock } from "../components/Payload.tsx";
import { Reasons } from "../components/repairs.tsx";
import { InvocationLink, Tag, When } from "../components/values.tsx";
import { clip, formatCount, formatDuration, plural } from "../model/format.ts";
import { ACTIONS } from "../model/invocation.ts";
import { type Job, verdictOf } from "../model/jobs.ts";

const OUTCOMES = [
  ["succeeded", "teal"],
  ["skipped", "gray"],
  ["failed", "red"],
] as const;

function JobCard({ job }: { job: Job }) {
  const stop = useChange(() => stopJob(job.id).then(() => "Job stopped"));
  const { tone, text: state } = verdictOf(job);
  const size = Math.max(1, job.matched, job.succeeded + job.skipped + job.failed);
  const options = {
    Deployment: job.deployment,
    From: job.from,
    Forced: job.force && "Yes",
    Rate: job.rate && `${job.rate} per second`,
  };
  // A job of an earlier release has errors but no reasons.
  const errors = job.reasons.length > 0 ? [] : job.errors;
  return (
    <Card
      title={`${ACTIONS[job.action].label}: ${plural(job.matched, "invocation")}`}
      note={
        <>
          started <When at={Date.parse(job.created_at)} />
          {job.finished_at && `, took ${formatDuration(Date.parse(job.finished_at) - Date.parse(job.created_at))}`}
        </>
      }
      actions={
        <>
          <code className="muted">{job.id}</code>
          <Tag tone={tone}>
            <i className="dot" />
            {state}
          </Tag>
          {job.state === "running" && (
            <ChangeButton
              needs="operate"
              size="xs"
              variant="default"
              loading={stop.isPending}
              onClick={() => stop.mutate()}
            >
              Stop
            </ChangeButton>
          )}
        </>
      }
    >
      <div className="stack">
        <Progress.Root size="md">
          {OUTCOMES.map(([outcome, color]) => (
            <Progress.Section key={outcome} aria-label={outcome} color={color} value={(100 * job[outcome]) / size} />
          ))}
        </Progress.Root>
        <div className="row">
          {OUTCOMES.map(([outcome, color]) => (
            <span key={outcome} className="legend" data-tone={color}>
              <i className="dot" />
              <b>{formatCount(job[outcome])}</b> {outcome}
            </span>
          ))}
        </div>
        <CodeBlock label="the condition" code={job.filter} />
        {Object.values(options).some(Boolean) && <Facts facts={options} />}
        <Problem error={stop.error ?? (job.error ? new Error(job.error) : null)} />
        <Reasons reasons={job.reasons} />
        {errors.map((error) => (
          <p key={error.invocation_id}>
            <InvocationLink id={error.invocation_id} /> <span className="muted">{clip(error.message, 400)}</span>
          </p>
        ))}
      </div>
    </Card>
  );
}

export function JobsPage() {
  const jobs = useJobs();
  return (
    <Page
      title="Bulk jobs"
      summary="A job applies one action to every invocation that matches a filter. It continues after a restart of the server."
    >
      <Loaded query={jobs}>
        {(all) =>
          all.length ? (
            all.map((job) => <JobCard key={job.id} job={job} />)
          ) : (
            <div className="card">
              <Empty
                icon={ListChecks}
                title="No jobs yet"
                action={
                  <Button component={Link} to="/invocations">
                    Filter invocations
                  </Button>
                }
              >
                Filter the list of invocations, then choose “Act on all matching”. You see a preview before anything
                changes.
              </Empty>
            </div>
          )
        }
      </Loaded>
    </Page>
  );
}

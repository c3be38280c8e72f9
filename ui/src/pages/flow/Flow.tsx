import { Button } from "@mantine/core";
import { Fragment, type ReactNode, useState } from "react";
import { Link } from "react-router";
import {
  type ClusterLimit,
  deleteRule,
  type Limits,
  putLimits,
  putRule,
  ROWS_SHOWN,
  type Rule,
  setPaused,
  setQueuePaused,
  subjectName,
  type Usage,
  useCounters,
  useLimits,
  useUsage,
  useWaitingQueues,
  type WaitingQueue,
} from "../../api/limits.ts";
import type { Role } from "../../api/session.ts";
import { ChangeButton, ConfirmDialog } from "../../components/actions.tsx";
import { Pager } from "../../components/inputs.tsx";
import { Card, DataTable, Loaded, Page, Problem } from "../../components/layout.tsx";
import { InvocationLink, Tag } from "../../components/values.tsx";
import { clip, formatCount } from "../../model/format.ts";
import { links } from "../../model/links.ts";
import { sqlText } from "../../model/quote.ts";
import { ClusterLimitDialog, PauseDialog, RuleDialog } from "./LimitDialogs.tsx";

const REASONS: Record<string, string> = {
  lock: "The object’s lock",
  pause: "A pause",
  "limit-key-concurrency": "A rule’s concurrency",
  "limit-key-rate": "A rule’s rate",
  "cluster-limit": "A cluster limit",
  scheduled: "A delay or a retry",
  ready: "Its turn",
};

const countOrDash = (count?: number | null) => (typeof count === "number" ? formatCount(count) : "–");

function rateText({ rate }: Limits): string {
  if (!rate) return "–";
  const burst = rate.burst === rate.count ? "" : `, ${countOrDash(rate.burst)} at once`;
  return `${formatCount(rate.count)} per ${rate.interval}${burst}`;
}

function DialogButton(props: { label: string; needs?: Role; children: (close: () => void) => ReactNode }) {
  const { label, needs = "deploy", children } = props;
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ChangeButton needs={needs} size="xs" variant="default" onClick={() => setOpen(true)}>
        {label}
      </ChangeButton>
      {isOpen && children(() => setOpen(false))}
    </>
  );
}

interface ActionProps {
  label: string;
  of: string;
  effect: string;
  needs?: Role;
  change: () => Promise<unknown>;
}

function Action({ label, of, effect, needs, change }: ActionProps) {
  return (
    <DialogButton label={label} needs={needs}>
      {(close) => (
        <ConfirmDialog
          title={`${label} ${clip(of, 60)}`}
          confirm={label}
          change={() => change().then(() => "Saved")}
          onClose={close}
        >
          <p>{effect}</p>
        </ConfirmDialog>
      )}
    </DialogButton>
  );
}

function PauseAction({ of, paused, set }: { of: string; paused: boolean; set: (paused: boolean) => Promise<unknown> }) {
  const effect = paused ? "Its waiting invocations start." : "Running attempts finish, and no new ones start.";
  return (
    <Action
      key={String(paused)}
      needs="operate"
      label={paused ? "Resume" : "Pause"}
      of={of}
      effect={effect}
      change={() => set(!paused)}
    />
  );
}

interface RowsProps<Row> {
  label: string;
  columns: string[];
  rows: Row[];
  keyOf: (row: Row) => string;
  empty: string;
  children: (row: Row) => ReactNode;
}

function Rows<Row>({ label, columns, rows, keyOf, empty, children }: RowsProps<Row>) {
  const [wanted, setPage] = useState(0);
  if (!rows.length) return <p className="muted">{empty}</p>;
  const lastPage = Math.ceil(rows.length / ROWS_SHOWN) - 1;
  const page = Math.min(wanted, lastPage);
  return (
    <>
      <DataTable label={label} columns={columns}>
        {rows.slice(page * ROWS_SHOWN, (page + 1) * ROWS_SHOWN).map((row) => (
          <Fragment key={keyOf(row)}>{children(row)}</Fragment>
        ))}
      </DataTable>
      <Pager
        onPrevious={page > 0 ? () => setPage(page - 1) : undefined}
        onNext={page < lastPage ? () => setPage(page + 1) : undefined}
      />
    </>
  );
}

function ClusterLimitRow({ limit, use }: { limit: ClusterLimit; use?: Usage }) {
  const name = subjectName(limit);
  const { service, handler, deployment_id: deployment } = limit;
  return (
    <tr>
      <td>
        <Link to={deployment ? links.deployment(deployment) : links.invocations({ service, handler })}>
          <bdi>{clip(name, 80)}</bdi>
        </Link>{" "}
        {limit.paused && <Tag tone="orange">Paused</Tag>}
      </td>
      <td className="number">{countOrDash(use?.usage)}</td>
      <td className="number">{countOrDash(limit.concurrency)}</td>
      <td className="number">{countOrDash(use?.num_waiting)}</td>
      <td>{rateText(limit)}</td>
      <td>
        <div className="row">
          <DialogButton label="Edit">
            {(close) => <ClusterLimitDialog all={[]} limit={limit} onClose={close} />}
          </DialogButton>
          {!handler && <PauseAction of={name} paused={limit.paused} set={(paused) => setPaused(limit, paused)} />}
          {(limit.concurrency || limit.rate) && (
            <Action label="Unlimit" of={name} effect="Its limits are removed." change={() => putLimits(limit, {})} />
          )}
        </div>
      </td>
    </tr>
  );
}

function ClusterLimits({ all }: { all: ClusterLimit[] }) {
  const usage = useUsage();
  return (
    <Card
      title="Services, handlers and deployments"
      actions={
        <>
          <DialogButton label="Add a limit">{(close) => <ClusterLimitDialog all={all} onClose={close} />}</DialogButton>
          <DialogButton label="Pause one" needs="operate">
            {(close) => <PauseDialog onClose={close} />}
          </DialogButton>
        </>
      }
    >
      <Problem error={usage.error} />
      <Rows
        label="Cluster limits"
        columns={["Name", "#Running", "#Limit", "#Waiting", "Rate", "Actions"]}
        rows={all}
        keyOf={subjectName}
        empty="Nothing is limited or paused."
      >
        {(limit) => (
          <ClusterLimitRow limit={limit} use={usage.data?.find(({ subject }) => subject === subjectName(limit))} />
        )}
      </Rows>
    </Card>
  );
}

function RuleRow({ rule }: { rule: Rule }) {
  const { pattern, disabled } = rule;
  return (
    <tr>
      <td>
        <code>{pattern}</code> {disabled && <Tag>Disabled</Tag>}
      </td>
      <td className="number">{countOrDash(rule.limits.concurrency)}</td>
      <td>{rateText(rule.limits)}</td>
      <td>
        <bdi>{clip(rule.description ?? "", 80)}</bdi>
      </td>
      <td>
        <div className="row">
          <DialogButton label="Edit">{(close) => <RuleDialog rule={rule} onClose={close} />}</DialogButton>
          <Action
            key={String(disabled)}
            label={disabled ? "Enable" : "Disable"}
            of={pattern}
            effect={disabled ? "The rule applies again." : "The rule is kept, and ignored."}
            change={() => putRule({ ...rule, disabled: !disabled })}
          />
          <Action
            label="Delete"
            of={pattern}
            effect="A less specific rule applies instead, if there is one."
            change={() => deleteRule(rule)}
          />
        </div>
      </td>
    </tr>
  );
}

function Rules({ all }: { all: Rule[] }) {
  return (
    <Card
      title="Rules for scopes"
      actions={<DialogButton label="Add a rule">{(close) => <RuleDialog onClose={close} />}</DialogButton>}
    >
      <Rows
        label="Rules"
        columns={["Pattern", "#Limit", "Rate", "Description", "Actions"]}
        rows={all}
        keyOf={(rule) => rule.pattern}
        empty="There are no rules. One with the pattern * limits each scope separately."
      >
        {(rule) => <RuleRow rule={rule} />}
      </Rows>
    </Card>
  );
}

function Counters() {
  return (
    <Card title="Busiest scopes and limit keys">
      <Loaded query={useCounters()}>
        {(all) => (
          <Rows
            label="Scopes"
            columns={["Name", "#Running", "#Limit", "#Waiting", "Rule"]}
            rows={all}
            keyOf={(row) => row.counter}
            empty="No scoped invocation runs or waits."
          >
            {(row) => (
              <tr>
                <td>
                  <Link to={links.invocations({ scope: row.scope })}>{row.counter}</Link>
                </td>
                <td className="number">{formatCount(row.usage)}</td>
                <td className="number">{countOrDash(row.concurrency_limit)}</td>
                <td className="number">{formatCount(row.num_waiting)}</td>
                <td>{row.rule_pattern ? <code>{row.rule_pattern}</code> : "–"}</td>
              </tr>
            )}
          </Rows>
        )}
      </Loaded>
    </Card>
  );
}

function QueueRow({ queue }: { queue: WaitingQueue }) {
  const { id } = queue;
  return (
    <tr>
      <td>
        <bdi>{clip(queue.service_name, 80)}</bdi>
      </td>
      <td>{[queue.scope, queue.limit_key].filter(Boolean).join("/") || "–"}</td>
      <td className="number">{formatCount(queue.num_inbox)}</td>
      <td>{REASONS[queue.blocked_on ?? queue.status]}</td>
      <td>
        <InvocationLink id={queue.head_entry_id} />
      </td>
      <td>
        <PauseAction of={id} paused={false} set={(paused) => setQueuePaused(id, paused)} />
      </td>
    </tr>
  );
}

function WaitingQueues() {
  const [isAsked, setAsked] = useState(false);
  const queues = useWaitingQueues(isAsked);
  const load = () => (isAsked ? void queues.refetch() : setAsked(true));
  return (
    <Card
      title="Longest queues"
      actions={
        <Button size="xs" variant="default" loading={queues.isFetching} onClick={load}>
          {isAsked ? "Refresh" : "Load"}
        </Button>
      }
    >
      {isAsked ? (
        <Loaded query={queues}>
          {(all) => (
            <Rows
              label="Queues"
              columns={["Service", "Scope", "#Waiting", "Waits for", "Next", "Actions"]}
              rows={all}
              keyOf={(queue) => queue.id}
              empty="Nothing waits in a queue that is not paused."
            >
              {(queue) => <QueueRow queue={queue} />}
            </Rows>
          )}
        </Loaded>
      ) : (
        <p className="muted">This list reads every unfinished invocation.</p>
      )}
    </Card>
  );
}

function PausedQueues({ ids }: { ids: string[] }) {
  return (
    <Card title="Paused queues">
      <Rows label="Paused queues" columns={["Queue", "Actions"]} rows={ids} keyOf={(id) => id} empty="None is paused.">
        {(id) => (
          <tr>
            <td>
              <Link to={links.sql(`SELECT * FROM sys_vqueue_meta WHERE id = ${sqlText(id)}`)}>{id}</Link>
            </td>
            <td>
              <PauseAction of={id} paused set={(paused) => setQueuePaused(id, paused)} />
            </td>
          </tr>
        )}
      </Rows>
    </Card>
  );
}

export function FlowPage() {
  return (
    <Page title="Flow control" summary="Limit how many invocations run at once and how fast they start, or pause them.">
      <Loaded query={useLimits()}>
        {(all) => (
          <>
            <ClusterLimits all={all.cluster_limits} />
            <Rules all={all.rules} />
            <Counters />
            <WaitingQueues />
            <PausedQueues ids={all.paused_vqueues} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

// The rules of docs/user/repair.md, with the stock TypeScript SDK.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "./harness.ts";
import { FAILED_ORDERS, Orders } from "./orders.ts";

const SUCCEEDED = "completion_result = 'success'", FAILED = "completion_result = 'failure'";
const hook = (on: string[], more = {}) => ({ source: "*/*", on, target: "Ops/alert", ...more });

async function runJob(orders: Orders, request: object) {
  const { id } = await orders.admin("POST", "/jobs", request, 201);
  return eventually(() => orders.admin("GET", `/jobs/${id}`), (job) => job.state !== "running");
}

async function refuses(orders: Orders, id: string, reason: RegExp, query = "", status = 409) {
  assert.match((await orders.admin("PATCH", `/invocations/${id}/retry${query}`, undefined, status)).message, reason);
}

test("a retry keeps earlier steps and random values, and attach gives the new outcome", async (t) => {
  const orders = await Orders.of(t);
  const id = await orders.fail("/Order/a/run", { orderId: "A" });
  await orders.deploy(2);
  await orders.perdure("invocations", "retry", id, "--deployment", "keep");
  assert.equal((await orders.attach(id)).status, 500);
  await orders.perdure("invocations", "retry", id);
  assert.deepEqual([(await orders.attach(id)).body], orders.marks("charge"));
  const events = await orders.rows(`SELECT event_json FROM sys_journal_events WHERE id = '${id}' AND event_type = 'Retried'`);
  assert.deepEqual(events.map((row) => JSON.parse(row.event_json).last_failure.error_message),
    ["unknown carrier", "unknown carrier"]);
  await refuses(orders, id, /has succeeded/);
});

test("from names the first entry that is discarded", async (t) => {
  const orders = await Orders.of(t);
  const [a, b] = await Promise.all(["A", "B"].map((orderId) => orders.fail(`/Order/${orderId}/run`, { orderId })));
  await orders.deploy(2);
  await refuses(orders, a, /entry 2 is a result/, "?from=2", 400);
  await refuses(orders, a, /at most 5/, "?from=6", 400);
  await orders.perdure("invocations", "retry", a, "--from", "3");
  await orders.perdure("invocations", "retry", b, "--from", "start");
  const [first, second] = [(await orders.attach(a)).body, (await orders.attach(b)).body];
  assert.deepEqual(orders.marks("charge").sort((x, y) => x.orderId.localeCompare(y.orderId)), [first, second, second]);
});

test("a retry is refused where it would be wrong", async (t) => {
  const orders = await Orders.of(t);
  const compensated = await orders.fail("/Invoice/book");
  const caller = await orders.fail("/Invoice/forward", undefined, { "x-perdure-label": "tenant=a%2Cb" });
  const [callee] = await orders.have(1, "target = 'Invoice/pay' AND label('tenant') = 'a,b'");
  const stale = await orders.fail("/Cart/ann/checkout");
  await orders.world.call("/Cart/ann/add");
  const [busy, purged] = [await orders.fail("/Cart/bo/checkout"), await orders.fail("/Invoice/pay")];
  await orders.reach("status = 'running'", "/Cart/bo/hold/send");
  await orders.perdure("invocations", "purge-journal", purged);
  const paused = await orders.reach("status = 'paused'", "/Invoice/settle/send");
  await orders.deploy(2);

  await refuses(orders, compensated, /'refund'.*after the failure.*force=true/);
  await refuses(orders, callee, new RegExp(`a caller has received its failure.*Retry ${caller}`), "?force=true");
  await refuses(orders, stale, /state 'items', which has changed.*force=true/);
  await refuses(orders, busy, /another invocation holds its object/);
  await refuses(orders, purged, /failure_retention/, "", 410);
  await refuses(orders, paused, /Resume it instead/);

  await orders.perdure("invocations", "retry", compensated, "--force");
  await orders.perdure("invocations", "retry", caller);
  await orders.perdure("invocations", "retry", stale, "--from", "start");
  await orders.have(3, `id IN ('${compensated}', '${caller}', '${stale}') AND ${SUCCEEDED}`);
  assert.equal((await orders.attach(stale)).body, 1);
});

test("a failed callee is retried with its caller, and does not charge again", async (t) => {
  const orders = await Orders.of(t);
  await orders.fail("/Invoice/place");
  await orders.deploy(2);
  const job = await runJob(orders, { action: "retry", filter: FAILED });
  assert.deepEqual([job.matched, job.succeeded, job.failed], [2, 1, 0]);
  await orders.have(2, `${SUCCEEDED} AND retries_in_place = 1`);
  assert.deepEqual(orders.marks("charge"), orders.marks("ship"));
  assert.equal(orders.marks("charge").length, 1);
});

test("a caller's retry is refused if its callee has compensated, and frees a slot for it", async (t) => {
  const orders = await Orders.of(t, { PERDURE_INACTIVITY_TIMEOUT: "1h" });
  await orders.admin("PUT", "/limits/services/Invoice", { concurrency: 1 });
  const id = await orders.fail("/Invoice/nest");
  await orders.deploy(2);
  await refuses(orders, id, /'refund'.*It is a callee/);
  await orders.perdure("invocations", "retry", id, "--force");
  await orders.have(2, SUCCEEDED);
  assert.equal(orders.marks("charge").length, 1);
});

test("a job retries all failures of one object", async (t) => {
  const orders = await Orders.of(t);
  for (let i = 0; i < 5; i++) await orders.fail("/Cart/ann/checkout");
  await orders.deploy(2);
  assert.equal((await runJob(orders, { action: "retry", filter: FAILED })).succeeded, 5);
  await orders.have(5, SUCCEEDED);
});

test("a retry undoes a kill: a signal sent since then arrives, and a delayed call waits again", async (t) => {
  const orders = await Orders.of(t, { PERDURE_FAILURE_RETENTION: "1d" });
  const waiting = await orders.reach("status = 'running' AND last_awaiting_on_future_json IS NOT NULL", "/Approval/byAwakeable/send");
  const delayed = await orders.reach("status = 'scheduled'", "/Cart/ann/add/send?delay=1h");
  await runJob(orders, { action: "kill", filter: "true" });
  const [{ id }] = orders.marks<{ id: string }>("awakeable");
  assert.equal((await orders.world.raw(`/restate/awakeables/${id}/resolve`, "late")).status, 202);
  assert.equal((await runJob(orders, { action: "retry", filter: FAILED })).succeeded, 2);
  assert.equal((await orders.attach(waiting)).body, "late");
  await orders.have(1, `id = '${delayed}' AND status = 'scheduled'`);
});

test("older code and hooks can still call a handler that the latest revision lacks", async (t) => {
  const orders = await Orders.of(t);
  await orders.admin("PUT", "/hooks/old", hook(["paused"], { target: "Cart/ops/expire" }), 201);
  const id = await orders.reach("status = 'running'", "/Cart/ann/leave/send");
  await orders.have(1, "last_awaiting_on_future_json IS NOT NULL");
  await orders.deploy(2);
  await orders.perdure("invocations", "signal", id, "go", "1");
  assert.equal((await orders.attach(id)).body, "1");
  assert.deepEqual((await orders.admin("POST", "/deployments/prune", {})).removed, []);
});

test("a new revision keeps failure_retention, privacy and kept patches, and names those that it resets", async (t) => {
  const orders = await Orders.of(t);
  await orders.admin("PATCH", "/services/Cart", { public: false, failure_retention: "30d", abort_timeout: "7m" });
  await orders.admin("PATCH", "/services/Cart", { inactivity_timeout: "9m", keep: true });
  const shown = async (name: string) => {
    const service = await orders.admin("GET", `/services/${name}`);
    return [service.public, service.failure_retention, service.inactivity_timeout, service.abort_timeout];
  };
  const [, , inactivity, abort] = await shown("Invoice");
  const { id, info } = await orders.deploy(2);
  assert.match(JSON.stringify(info), /'Cart' resets the patched abort_timeout\..*'Cart' stays private/);
  assert.deepEqual(await shown("Cart"), [false, "30d", "9m", abort]);

  await orders.admin("PATCH", "/services/Invoice", { public: false, failure_retention: "2d" });
  await orders.admin("POST", `/deployments/${id}/rollback`, {});
  assert.deepEqual(await shown("Invoice"), [false, "2d", inactivity, abort]);
  await orders.admin("PATCH", "/services/Invoice", { public: true });
  await orders.deploy(3);
  assert.equal((await shown("Invoice"))[0], true);
});

test("failure_retention keeps a failure that would otherwise have no journal", async (t) => {
  const orders = await Orders.of(t);
  await orders.admin("PATCH", "/services/Order", { journal_retention: "0s" });
  await refuses(orders, await orders.fail("/Order/a/run", { orderId: "A" }), /no longer kept/, "", 410);
  assert.equal((await orders.admin("PATCH", "/services/Order", { failure_retention: "7d" })).failure_retention, "7d");
  await orders.perdure("invocations", "retry", await orders.fail("/Order/b/run", { orderId: "B" }));
});

test("a bulk repair runs each piece of work once", async (t) => {
  const orders = await Orders.of(t);
  const original = await orders.fail("/Invoice/pay");
  const trial = (await orders.admin("PATCH", `/invocations/${original}/restart-as-new`)).new_invocation_id;
  await orders.fail("/Invoice/forward");
  await orders.have(4, FAILED);
  await orders.have(1, `id = '${original}' AND restarted_as = '${trial}'`);
  await orders.deploy(2);
  await refuses(orders, original, new RegExp(`restarted as ${trial}`));

  // The trial and the caller run again. The original and the callee are the same work.
  const job = await runJob(orders, { action: "restart-as-new", filter: FAILED });
  assert.deepEqual([job.matched, job.succeeded, job.skipped, job.failed], [4, 2, 2, 0]);
  for (const action of ["restart-as-new", "retry"])
    assert.equal((await runJob(orders, { action, filter: FAILED })).succeeded, 0);
  await orders.have(0, "status != 'completed'");
  assert.equal(orders.marks("charge").length, 2);
});

test("a job takes the options of its action, and keeps to its rate", async (t) => {
  const orders = await Orders.of(t);
  for (let i = 0; i < 11; i++) await orders.reach("status = 'paused'", "/Invoice/settle/send");
  await orders.fail("/Invoice/book");
  const { id: deployment } = await orders.deploy(2);

  const job = await runJob(orders, { action: "resume", filter: "status = 'paused'", deployment: "latest", rate: 5 });
  assert.deepEqual([job.succeeded, job.deployment, job.rate], [11, "latest", 5]);
  assert.ok(Date.parse(job.finished_at) - Date.parse(job.created_at) >= 1000, JSON.stringify(job));
  await orders.have(11, `${SUCCEEDED} AND pinned_deployment_id = '${deployment}'`);

  await orders.perdure("jobs", "start", "retry", FAILED, "--deployment", deployment, "--from", "start", "--force", "--wait");
  await orders.have(12, SUCCEEDED);
  assert.equal(orders.marks("charge").length, 2);
  assert.match((await orders.admin("POST", "/jobs", { action: "kill", filter: "true", from: "start" }, 400)).message,
    /kill does not take this option/);
});

test("a preview says what the job will do", async (t) => {
  const orders = await Orders.of(t);
  for (const orderId of ["A", "B"]) await orders.fail(`/Order/${orderId}/run`, { orderId });
  await orders.fail("/Invoice/book");
  await orders.deploy(2);
  for (const [action, filter, succeeded] of [["restart-as-new", FAILED_ORDERS, 0], ["retry", FAILED, 2]] as const) {
    const preview = await orders.admin("POST", "/jobs", { action, filter, dry_run: true });
    await orders.have(3, FAILED);
    const job = await runJob(orders, { action, filter });
    const counted = ({ reasons }: { reasons: { count: number; message: string }[] }) =>
      reasons.map(({ count, message }) => `${count} ${message}`);
    assert.deepEqual([preview.checked, preview.would_succeed, preview.would_skip, preview.would_fail, counted(preview)],
      [job.matched, job.succeeded, job.skipped, job.failed, counted(job)]);
    assert.deepEqual([job.succeeded, job.reasons.length], [succeeded, 1]);
  }
  const skipped = await orders.command("jobs", "start", "retry", "target = 'Invoice/book'", "--wait");
  assert.equal(skipped.code, 1);
  assert.match(skipped.text, /1 skipped[^]*'refund'[^]*skipped every invocation/);
});

test("a delayed call of a removed handler runs on the old deployment, which prune keeps", async (t) => {
  const orders = await Orders.of(t);
  const [{ id: old }] = (await orders.admin("GET", "/deployments")).deployments;
  // The holder keeps the first call from starting before the new release is registered.
  const holder = await orders.reach("status = 'running'", "/Cart/ann/hold/send");
  const soon = await orders.reach("true", "/Cart/ann/expire/send?delay=1s");
  const late = await orders.reach("true", "/Cart/ann/expire/send?delay=1h");
  assert.match(JSON.stringify((await orders.deploy(2)).info), new RegExp(`Cart/expire is removed.*\\(2\\).*${old}`));
  await orders.perdure("invocations", "signal", holder, "go", "true");
  assert.equal((await orders.attach(soon)).body, "1");
  assert.equal(await orders.world.call("/Cart/ann/expireItems"), "2");

  const prune = async () => (await orders.admin("POST", "/deployments/prune", {})).removed.map(({ id }: { id: string }) => id);
  assert.deepEqual(await prune(), []);
  await orders.perdure("invocations", "cancel", late);
  await orders.have(0, "status != 'completed'");
  assert.deepEqual(await prune(), [old]);
});

test("a cancel during a retry delay of 300 s acts at once, and frees the key", async (t) => {
  const orders = await Orders.of(t);
  const id = await orders.reach("next_retry_at > now() + INTERVAL '150 seconds'", "/Cart/ann/stall/send");
  await orders.perdure("invocations", "cancel", id);
  await orders.have(1, `id = '${id}' AND completion_failure LIKE '[409]%'`);
  await orders.world.call("/Cart/ann/add");
});

test("an overdue invocation is reported once, also if it is older than the hook", async (t) => {
  const orders = await Orders.of(t);
  const older = await orders.reach("true", "/Approval/bySignal/send");
  await orders.perdure("hooks", "put", "late", "--source", "Approval/*", "--on", "overdue", "--after", "1s", "--target", "Ops/alert");
  const newer = await orders.reach("true", "/Approval/bySignal/send");
  await orders.reports(2);
  await orders.world.killServer();
  await orders.world.startServer();
  const last = await orders.reach("true", "/Approval/bySignal/send");
  const reports = await orders.reports(3);
  assert.deepEqual(reports.map(({ id, event, error }) => [id, event, error]).sort(),
    [older, newer, last].map((id) => [id, "overdue", null]).sort());
  assert.match(await orders.perdure("hooks", "delete", "late"), /deleted late/);
  assert.deepEqual(await orders.admin("GET", "/hooks"), { hooks: [] });
});

test("a pause is reported, logged and counted", async (t) => {
  const orders = await Orders.of(t);
  await orders.admin("PUT", "/hooks/paused", hook(["paused"]), 201);
  const id = await orders.reach("status = 'paused'", "/Invoice/settle/send", undefined, { "x-perdure-label": "batch=7" });
  const [report] = await orders.reports(1);
  assert.deepEqual([report.hook, report.event, report.id, report.target, report.labels, report.step, report.step_index],
    ["paused", "paused", id, "Invoice/settle", { batch: "7" }, "upload", 1]);
  assert.match(report.error!.message, /the bank does not answer/);
  for (const event of ["invoker.attempt.failed", "invocation.paused"])
    await eventually(async () => orders.world.log, (log) => new RegExp(`${event}.*${id}.*Invoice/settle`).test(log));
  await eventually(async () => (await fetch(`http://127.0.0.1:${orders.world.node}/metrics`)).text(),
    (text) => text.includes('perdure_invocations_paused_total{service="Invoice",handler="settle"} 1\n'));
});

test("only an operator's kill counts as killed, and the work of a hook triggers none", async (t) => {
  const orders = await Orders.of(t);
  await orders.admin("PUT", "/hooks/all", hook(["failed", "killed"]), 201);
  await orders.admin("PUT", "/hooks/broken", hook(["failed", "killed"], { target: "Ops/refuse" }), 201);
  const abandoned = await orders.fail("/Invoice/abandon");
  const [cancelled, killed] = await Promise.all([0, 1].map(() => orders.reach("true", "/Approval/bySignal/send")));
  await orders.perdure("invocations", "cancel", cancelled);
  await orders.perdure("invocations", "kill", killed);
  await orders.have(3, `invoked_by_hook = 'broken' AND ${FAILED}`);
  assert.deepEqual(Object.fromEntries((await orders.reports(3)).map(({ id, event }) => [id, event])),
    { [abandoned]: "failed", [cancelled]: "failed", [killed]: "killed" });
});

test("a header's label wins over the input's, and a path that matches nothing fails no call", async (t) => {
  const orders = await Orders.of(t);
  await orders.perdure("call", "Order/a/run", '{"orderId": "A"}', "--send", "--label", "order=B", "--label", "note=x, y");
  await orders.fail("/Order/b/run", {});
  await orders.have(1, "label('order') = 'B' AND has_label_value('x, y')");
  await orders.have(1, "labels IS NULL AND completion_failure LIKE '%unknown carrier'");
  for (const label of ["order", `order=${"x".repeat(257)}`, Array.from({ length: 17 }, (_, i) => `n${i}=v`).join()])
    assert.equal((await orders.world.raw("/Cart/ann/add", undefined, { "x-perdure-label": label })).status, 400, label);
});

test("a running handler shows what it awaits, and an operator sends it", async (t) => {
  const orders = await Orders.of(t);
  const awaiting = (what: string, handler: string) =>
    orders.reach(`status = 'running' AND last_awaiting_on_future_json LIKE '%${what}%'`, `/Approval/${handler}/send`);
  const [approved, denied] = [await awaiting("approved", "bySignal"), await awaiting("approved", "bySignal")];
  const confirmed = await awaiting('"SignalIndex":17', "byAwakeable");
  await orders.admin("POST", `/invocations/${approved}/signals`, { name: "approved" }, 400);
  await orders.admin("POST", `/invocations/${approved}/signals`, { name: "approved", value: { by: "ann" } }, 202);
  await orders.perdure("invocations", "signal", denied, "approved", "--failure", "too expensive");
  await orders.perdure("invocations", "signal", confirmed, "17", '"yes"');
  assert.deepEqual((await orders.attach(approved)).body, { by: "ann" });
  assert.match((await orders.attach(denied)).body.message, /too expensive/);
  assert.equal((await orders.attach(confirmed)).body, "yes");
  await orders.admin("POST", `/invocations/${approved}/signals`, { name: "approved", value: 1 }, 409);
});

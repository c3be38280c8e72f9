// Schedules through the admin API, with TypeScript services as their targets.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { eventually, sleep, World } from "./harness.ts";

let world: World;
let deployment = "";

before(async () => {
  world = await World.make();
  world.servicesScript = "scheduled_services.ts";
  await Promise.all([world.startServer({ PERDURE_PARTITIONS: "4", TZDIR: "/nonexistent" }), world.startServices()]);
  deployment = (await world.register()).body.id;
});
after(() => world.end());

async function admin(method: string, path: string, body?: unknown, status = 200) {
  const response = await world.adminCall(method, path, body);
  assert.equal(response.status, status, JSON.stringify(response.body));
  return response.body;
}
const pathOf = (name: string) => `/schedules/${encodeURIComponent(name)}`;
const create = (name: string, body: object) => admin("PUT", pathOf(name), { target: "Ticks/note", ...body }, 201);
const get = (name: string) => admin("GET", pathOf(name));
const remove = (name: string) => admin("DELETE", pathOf(name), undefined, 204);
const trigger = (name: string) => admin("POST", `${pathOf(name)}/trigger`, undefined, 202);

type Run = { id: string; key?: string; headers: Record<string, string>; body: string };
function runs(name: string): Run[] {
  const all: Run[] = world.marks(name).map((line) => JSON.parse(line.slice(name.length)));
  return [...new Map(all.map((run) => [run.id, run])).values()];
}
const hasRun = (name: string, count: number) => eventually(async () => runs(name), (all) => all.length >= count, 20);
const timeOf = (run: Run) => Date.parse(run.headers["x-perdure-schedule-time"]);
const gaps = (name: string) => runs(name).map(timeOf).sort().flatMap((time, i, all) => (i ? [time - all[i - 1]] : []));

test("a handler gets the input as it was written, the headers, the name and the tick", async () => {
  const name = "größe & <b>/x";
  const input = '{"z": 12345678901234567890123, "input": ["}", "\\"", {"a": 1}]}';
  const response = await fetch(`http://127.0.0.1:${world.admin}${pathOf(name)}`, {
    method: "PUT", headers: { "content-type": "application/json" },
    body: `{"headers": {"X-Team": "a", "input": "b"}, "input": ${input} , "target": "Keyed/a/b/note", "every": "100ms"}` });
  assert.equal(response.status, 201);
  const text = await response.text();
  assert.ok(text.includes(input), text);
  const [run] = await hasRun(name, 1);
  assert.deepEqual([run.body, run.key, run.headers["x-team"]], [input, "a/b", "a"]);
  assert.ok(runs(name).some((each) => timeOf(each) >= Date.parse(JSON.parse(text).created_at)));
  await admin("PUT", pathOf(name), await get(name));
  await remove(name);
  await admin("GET", pathOf(name), undefined, 404);
});

test("a paused schedule starts only what is triggered, and resumes without catching up", async () => {
  const input = { target: "Ticks/bytes", input: "plain text", headers: { "content-type": "application/octet-stream" } };
  await create("paused", { every: "100ms", paused: true, ...input });
  const { invocation_id: id } = await trigger("paused");
  const [run] = await hasRun("paused", 1);
  assert.deepEqual([run.id, run.body, run.headers["x-perdure-schedule-manual"]], [id, "plain text", "true"]);
  await sleep(300);
  assert.equal((await get("paused")).started, 1);
  const resumed = await admin("PATCH", "/schedules/paused/resume");
  const later = (await hasRun("paused", 3)).slice(1);
  assert.ok(later.every((each) => timeOf(each) > Date.parse(resumed.modified_at)));
  assert.deepEqual((await admin("POST", "/schedules/paused/pause")).next_runs, []);
  await remove("paused");
});

test("skip and queue wait for the previous invocation, however it ends", async () => {
  for (const [overlap, waiting] of [["skip", "skipped"], ["queue", "queued"]]) {
    await create(overlap, { target: "Ticks/hang", every: "100ms", overlap });
    const blocked = await eventually(() => get(overlap), (schedule) => schedule[waiting] >= 3);
    assert.equal(blocked.started, 1);
    await hasRun(overlap, 1);
    await admin("PATCH", `/invocations/${blocked.running[0].invocation_id}/kill`);
    await hasRun(overlap, 2);
    assert.equal(gaps(overlap)[0] === 100, overlap === "queue");
    await remove(overlap);
  }
});

test("a schedule that is created again does not take the end of its predecessor's invocation for its own", async () => {
  const definition = { target: "Ticks/hang", every: "1h", overlap: "skip" };
  await create("again", definition);
  const old = await trigger("again");
  await hasRun("again", 1);
  await remove("again");
  await create("again", definition);
  const current = await trigger("again");
  await admin("PATCH", `/invocations/${old.invocation_id}/kill`);
  await sleep(300);
  assert.deepEqual((await get("again")).running, [current]);
  await remove("again");
});

test("each tick runs a workflow under its own key, also in a scope", async () => {
  await create("report", { target: "Report/run", every: "100ms", overlap: "queue", scope: "team", limit_key: "a" });
  for (const run of await hasRun("report", 2)) assert.equal(run.key, `report-${run.headers["x-perdure-schedule-time"]}`);
  await remove("report");
});

test("after kill -9, the catch-up policy decides which ticks run", async () => {
  const policies = ["all", "latest", "none"];
  for (const policy of policies) await create(policy, { every: "200ms", catch_up: policy });
  await Promise.all(policies.map((policy) => hasRun(policy, 1)));
  await world.killServer();
  await sleep(1500);
  await world.startServer();
  for (const policy of policies) {
    await eventually(() => get(policy), (schedule) => Date.parse(schedule.next_runs[0]) > Date.now() - 200);
    const { started, missed } = await admin("POST", `/schedules/${policy}/pause`);
    assert.equal((await hasRun(policy, started)).length, started);
    assert.equal(gaps(policy).reduce((sum, gap) => sum + gap / 200 - 1, 0), missed);
    assert.ok(policy === "all" ? missed === 0 : missed >= 5, `${policy}: ${missed}`);
    await remove(policy);
  }
});

test("a dry run lists local times without the system's zone files, and stores nothing", async () => {
  const body = { target: "Ticks/note", cron: "CRON_TZ=america/new_york 0 9 1 jan,jul *" };
  const schedule = await admin("PUT", "/schedules/dry?dry_run=true&next=2", body);
  assert.equal(schedule.timezone, "America/New_York");
  assert.deepEqual(schedule.next_runs.map((time: string) => time.slice(5, 16)).sort(), ["01-01T14:00", "07-01T13:00"]);
  assert.deepEqual((await admin("GET", "/schedules")).schedules, []);
});

test("a wrong definition is refused with its cause", async () => {
  const wrong: [object, RegExp, number?][] = [
    [{ cron: "@daily" }, /exactly one of/],
    [{ every: null, cron: "0 0 31 4 *" }, /never fires/],
    [{ every: "0s" }, /every: 0s is not between/],
    [{ every: 5 }, /every: expected a string/],
    [{ timezone: "/etc/localtime" }, /not in the time zone database/],
    [{ overlap: "replace" }, /allow, skip, queue/],
    [{ catchup: "all" }, /unknown field `catchup`/],
    [{ target: "Keyed/note" }, /needs a key/],
    [{ target: "Ticks/k/note" }, /has no keys/],
    [{ target: "Ticks/gone" }, /no handler 'gone'/, 404],
    [{ headers: { a: "b\r\nc: d" } }, /control characters/],
    [{ headers: { "X-Perdure-Schedule": "other" } }, /the server sets/],
    [{ limit_key: "a" }, /needs a `scope`/],
    [{ input: "x".repeat(1 << 20) }, /input: is larger than/],
  ];
  for (const [fields, cause, status = 400] of wrong) {
    const { message } = await admin("PUT", "/schedules/wrong", { target: "Ticks/note", every: "1h", ...fields }, status);
    assert.match(message, cause);
  }
  await admin("POST", "/schedules/wrong/trigger", undefined, 404);
});

test("a missing target is reported, and its ticks run when it is back", async () => {
  await create("held", { every: "200ms" });
  await hasRun("held", 1);
  await eventually(() => world.adminCall("POST", "/schedules/held/pause"), ({ body }) => body.started === runs("held").length);
  await admin("DELETE", `/deployments/${deployment}?force=true`, undefined, 202);
  await admin("POST", "/schedules/held/resume");
  const held = await eventually(() => get("held"), (schedule) => schedule.error);
  assert.equal(held.error, "target: the service 'Ticks' is not registered");
  await admin("POST", "/schedules/held/trigger", undefined, 409);
  const sql = await fetch(`http://127.0.0.1:${world.admin}/query`, {
    method: "POST", headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify({ query: "SELECT name, every, started FROM sys_schedule WHERE error IS NOT NULL AND NOT paused" }) });
  assert.deepEqual((await sql.json()).rows, [{ name: "held", every: "PT0.2S", started: held.started }]);
  assert.match(await (await fetch(`http://127.0.0.1:${world.node}/metrics`)).text(), /^perdure_schedule_errors_total 1$/m);
  await sleep(500);
  await world.register();
  await eventually(async () => runs("held").map(timeOf), (times) => times.includes(Date.parse(held.next_runs[0])));
  assert.equal((await get("held")).error, undefined);
});

// What an operator sees of flow control: the admin API, the SQL tables and Restate's command line.
// The command line is tested only if RESTATE_CLI names it, as in `./dev nightly cli`.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { isDeepStrictEqual, promisify } from "node:util";
import { eventually, World } from "./harness.ts";

const execute = promisify(execFile);
let world: World;
let deployment: string;
const bucket = () => `file://${join(world.folder, "bucket")}`;

before(async () => {
  world = await World.make();
  await Promise.all([world.startServer({ PERDURE_SNAPSHOT_DESTINATION: bucket() }), world.startServices()]);
  deployment = (await eventually(() => world.register(), () => true)).body.id;
});
after(() => world?.end());

async function change(method: string, path: string, body?: unknown) {
  const response = await world.adminCall(method, path, body);
  assert.ok(response.status < 300, `${response.status} ${JSON.stringify(response.body)}`);
  return String(response.body).startsWith("[{") ? JSON.parse(response.body) : response.body;
}

async function refused(method: string, path: string, body: unknown, status: number, reason: RegExp) {
  const response = await world.adminCall(method, path, body);
  assert.match(response.body.message ?? response.body, reason);
  assert.equal(response.status, status);
}

const putRules = (...rules: object[]) => change("PUT", "/limits/rules", rules);
const allLimits = () => change("GET", "/limits");

async function rows(query: string): Promise<unknown[][]> {
  const response = await fetch(`http://127.0.0.1:${world.admin}/query`, {
    method: "POST", headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify({ query }) });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text).rows.map(Object.values);
}

const shows = (query: string, ...expected: unknown[][]) =>
  eventually(() => rows(query), (found) => isDeepStrictEqual(found, expected), 20);

/** Starts an invocation that runs until `world.letGoOn(tag)`. */
async function hold(tag: string, scope?: string, limitKey?: string): Promise<string> {
  const path = `/restate/${scope ? `scope/${scope}/` : ""}send/Greeter/longRun`;
  const headers: Record<string, string> = limitKey ? { "x-restate-limit-key": limitKey } : {};
  return (await world.call<{ invocationId: string }>(path, tag, headers)).invocationId;
}

const queueOf = async (id: string) =>
  (await rows(`select vqueue_id from sys_vqueue_entry_status where entry_id = '${id}'`))[0][0] as string;
const begun = (tag: string) => world.marks(tag).filter((line) => line.endsWith("began")).length;

test("a batch of rules is stored whole, under its preconditions", async () => {
  const [first] = await putRules({ pattern: " a/*/ ", limits: { rate: { count: 3, interval: "PT90S" } } });
  assert.equal(first.pattern, "a/*");
  assert.deepEqual(first.limits, { rate: { count: 3, interval: "1m 30s", burst: 3 } });
  const { pattern, limits, version } = first;
  assert.equal((await putRules({ pattern, limits, description: "note" }))[0].version, version);

  await refused("PUT", "/limits/rules", [{ pattern: "b" }, { pattern, precondition: { type: "does_not_exist" } }],
    409, /DoesNotExist for pattern a\/\* failed/);
  await refused("POST", "/limits/rules/bulk-delete", [{ pattern, expected_version: version + 1 }], 409, /Matches/);
  await shows("select pattern, description, rate_count, rate_burst from sys_rules", [pattern, "note", 3, 3]);

  const matching = (at: number) => ({ pattern, precondition: { type: "matches", version: at } });
  assert.deepEqual((await putRules({ ...matching(version), limits: { concurrency: 2 } }))[0].limits,
    { concurrency: 2, ...limits });
  assert.deepEqual((await putRules({ ...matching(version + 1), limits: { rate: null } }))[0].limits, {});
  assert.equal(await change("POST", "/limits/rules/bulk-delete", [{ pattern }, { pattern: "b" }]), '["a/*"]');
  assert.ok((await putRules({ pattern }))[0].version > version + 2);
  await change("POST", "/limits/rules/bulk-delete", [{ pattern }]);
});

test("a bad request names its cause and changes nothing", async () => {
  const withRate = (rate: unknown) => ({ pattern: "a", limits: { rate } });
  for (const [rule, reason] of [
    [{}, /\[1\]: missing field `pattern`/], [{ pattern: "" }, /cannot be empty/], [{ pattern: "a//b" }, /component/],
    [{ pattern: "a*" }, /component/], [{ pattern: "a/b/c/d" }, /too many/], [{ pattern: "x".repeat(37) }, /36/],
    [{ pattern: "a", limits: { concurrency: 0 } }, /limits.concurrency/],
    [{ pattern: "a", limits: { concurrency: 2 ** 32 } }, /limits.concurrency/],
    [{ pattern: "a", description: "x".repeat(1025) }, /1024 bytes/], [{ pattern: "a", precondition: 1 }, /`type`/],
    [withRate(5), /rate: expected an object/], [withRate({ count: 1 }), /`interval`/],
    [withRate({ count: 1.5, interval: "1s" }), /rate.count/], [withRate({ count: 1, interval: "0s" }), /1ms/],
    [withRate({ count: 1, interval: "1s", brust: 1 }), /brust/], [withRate({ count: 1001, interval: "1ms" }), /highest/],
  ] as const) await refused("PUT", "/limits/rules", [{ pattern: "good" }, rule], 422, reason);
  const many = (length: number, description: string) => Array.from({ length }, (_, i) => ({ pattern: `t${i}`, description }));
  await refused("PUT", "/limits/rules", many(10_001, ""), 422, /10000 rules/);
  await refused("PUT", "/limits/rules", many(600, "x".repeat(1000)), 422, /524288/);

  await refused("PUT", "/limits/services/Greeter", { concurency: 1 }, 422, /concurency: unknown field/);
  for (const path of ["services/Nope", "services/Greeter/handlers/nope", "services/Greeter%2Fgreet",
    `services//handlers/${deployment}`, `deployments/dp_1${"0".repeat(22)}`]) {
    await refused("PUT", `/limits/${path}`, { concurrency: 1 }, 404, /does not exist/);
  }
  await refused("POST", "/deployments/x/pause", undefined, 400, /bad format/);
  await refused("POST", "/vqueues/vq_1a/pause", undefined, 400, /'vqueue_id' is invalid. Reason: bad length/);
  assert.deepEqual(await allLimits(), { rules: [], cluster_limits: [], paused_vqueues: [] });
});

test("the tables show what a rule holds back, and a paused queue starts nothing", async () => {
  await putRules({ pattern: "acme/*", limits: { concurrency: 1 } });
  const running = await hold("first", "acme", "eu/x");
  await eventually(async () => begun("first"), (count) => count === 1);
  const head = await hold("rest", "acme", "eu/y");
  await hold("rest", "acme", "eu/y");
  const queue = await queueOf(head);
  await shows("select counter, level, usage, num_waiters, num_waiting from sys_user_limits order by 1",
    ["acme", "Scope", 1, 0, 2], ["acme/eu", "Level1", 1, 1, 2], ["acme/eu/x", "Level2", 1, 0, 0],
    ["acme/eu/y", "Level2", 0, 0, 2]);
  const reason = { resource: "limit-key-concurrency", scope: "acme", limit_key: "eu/y", blocked_level: "level1", blocked_rule: "acme/*" };
  await shows("select id, num_inbox, status, head_entry_id, blocked_on_json from sys_scheduler",
    [queue, 2, "blocked", head, JSON.stringify(reason)]);
  await shows(`select stage, status, num_attempts from sys_vqueues where entry_id = '${running}'`, ["running", "started", 1]);
  await shows(`select stage, status from sys_vqueues where id = '${queue}'`, ["inbox", "new"], ["inbox", "new"]);

  assert.equal((await world.adminCall("POST", `/vqueues/${queue}/pause`)).status, 202);
  world.letGoOn("first");
  world.letGoOn("rest");
  await world.call("/restate/scope/acme/call/Greeter/greet", "behind them", { "x-restate-limit-key": "eu" });
  const meta = `select limit_key, queue_is_paused, is_active, num_inbox, num_running, num_finished
                from sys_vqueue_meta where limit_key like 'eu/%' order by 1`;
  await shows(meta, ["eu/x", false, false, 0, 0, 1], ["eu/y", true, false, 2, 0, 0]);
  assert.equal(begun("rest"), 0);
  await change("POST", `/vqueues/${queue}/resume`);
  await shows(meta, ["eu/x", false, false, 0, 0, 1], ["eu/y", false, false, 0, 0, 2]);
  await shows(`select distinct stage, status from sys_vqueues where id = '${queue}'`, ["finished", "succeeded"]);
  await shows("select counter from sys_user_limits");
});

test("cluster limits show their usage, and a pause outlasts the removal of a limit", async () => {
  await change("PUT", "/limits/services/Greeter/handlers/longRun", { concurrency: 2 });
  await change("PUT", `/limits/deployments/${deployment}`, { concurrency: 9 });
  for (let i = 0; i < 5; ++i) await hold("shared");
  const usage = "select subject, kind, usage, available, num_waiting from sys_cluster_limits order by kind";
  await shows(usage, [deployment, "deployment", 2, 7, 3], ["Greeter/longRun", "handler", 2, 0, 3]);
  await shows("select blocked_on, sum(num_inbox) from sys_scheduler group by 1", ["cluster-limit", 3]);

  await eventually(async () => begun("shared"), (count) => count === 2);
  await change("POST", `/deployments/${deployment}/pause`);
  assert.deepEqual(await change("DELETE", `/limits/deployments/${deployment}`), { deployment_id: deployment, paused: true });
  world.letGoOn("shared");
  await shows(usage, [deployment, "deployment", 3], ["Greeter/longRun", "handler", 0, 2, 3]);
  await shows("select distinct blocked_on from sys_scheduler", ["pause"]);
  assert.equal(begun("shared"), 2);
  await change("POST", `/deployments/${deployment}/resume`);
  await shows(usage, ["Greeter/longRun", "handler", 0, 2, 0]);
  assert.equal(begun("shared"), 5);
});

test("an unscoped object's queue can be paused while it has no entries that wait", async () => {
  const { invocationId } = await world.call<{ invocationId: string }>("/Counter/k/add/send", 1);
  assert.equal(await world.call("/Counter/k/add", 1), 2);
  const queue = await queueOf(invocationId);
  await change("POST", `/vqueues/${queue}/pause`);
  for (let i = 0; i < 2; ++i) await world.call("/Counter/k/add/send", 1);
  assert.equal(await world.call("/Counter/other/add", 1), 1);
  await shows(`select lock_name, num_inbox, num_finished from sys_vqueue_meta where id = '${queue}'`, ["Counter/k", 2, 2]);
  await change("POST", `/vqueues/${queue}/resume`);
  assert.equal(await world.call("/Counter/k/add", 1), 5);
});

const cli = process.env.RESTATE_CLI;
test("Restate's command line manages rules and queues", { skip: !cli }, async () => {
  const restate = async (...words: string[]) => (await execute(cli!, ["--yes", ...words], { env: {
    HOME: world.folder, RESTATE_ADMIN_URL: `http://127.0.0.1:${world.admin}` } })).stdout;
  await restate("rules", "set", "new/*", "--concurrency", "3");
  await putRules({ pattern: "cli", limits: { rate: { count: 7, interval: "1s" } } });
  await restate("rules", "set", "cli", "--concurrency", "4");
  await restate("rules", "disable", "cli");
  assert.match(await restate("rules", "list"), /cli +4 +yes[^]*new\/\* +3 +no/);
  await restate("rules", "enable", "cli");
  await restate("rules", "delete", "new/*");
  await shows("select pattern, disabled, rate_count from sys_rules where pattern > 'b'", ["cli", false, 7]);

  const id = await hold("cli", "cli");
  const [queue, empty] = [await queueOf(id), `vq_1${"0".repeat(33)}`];
  await restate("vqueues", "pause", queue);
  await change("POST", `/vqueues/${empty}/pause`);
  assert.match(await restate("vqueues", "list"), new RegExp(`${queue} +Greeter +cli +- +- +true[^]*${empty}`));
  assert.match(await restate("vqueues", "describe", queue), new RegExp(`${id} +invocation`));
  for (const each of [queue, empty]) await restate("vqueues", "resume", each);
  assert.deepEqual((await allLimits()).paused_vqueues, []);
  world.letGoOn("cli");
});

test("limits outlast other changes and a restore, after which the schema can still change", async () => {
  await change("PUT", `/limits/deployments/${deployment}`, { rate: { count: 5, interval: "1h", burst: 1 } });
  await change("POST", "/services/Counter/pause");
  await change("POST", `/vqueues/vq_1${"0".repeat(33)}/pause`);
  const expected = await allLimits();
  await change("PATCH", "/services/Greeter", { public: true });
  await change("POST", "/deployments", { uri: `http://127.0.0.1:${world.servicesPort}/`, force: true });
  await execute(process.env.PERDURE!, ["backup", "create", "--node", `127.0.0.1:${world.node}`]);
  await world.killServer();
  rmSync(join(world.folder, "data"), { recursive: true });
  await world.startServer({ PERDURE_RESTORE_FROM: bucket() });
  assert.deepEqual(await allLimits(), expected);

  await change("DELETE", `/deployments/${deployment}?force=true`);
  const ofServices = expected.cluster_limits.filter((limit: object) => "service" in limit);
  assert.deepEqual(await allLimits(), { ...expected, cluster_limits: ofServices });
  assert.deepEqual(await change("POST", "/services/Counter/resume"), { service: "Counter", paused: false });
  await refused("GET", "/limits/services/Counter", undefined, 404, /does not exist/);
});

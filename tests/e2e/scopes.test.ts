// Scopes and limit keys with the TypeScript SDK. The literal ids are those of Restate 1.8.1.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { eventually, World } from "./harness.ts";

let world: World;
type Who = { id: string; scope?: string; limitKey?: string };
type Sent = { invocationId: string };

before(async () => {
  world = await World.make();
  world.servicesScript = "scoped_services.ts";
  await Promise.all([world.startServer({ PERDURE_PARTITIONS: "4" }), world.startServices()]);
  await world.register();
});
after(() => world.end());

const path = (scope: string, route: string) => (scope ? `/restate/scope/${scope}/${route}` : `/restate/${route}`);
async function rows(query: string): Promise<Record<string, unknown>[]> {
  const response = await fetch(`http://127.0.0.1:${world.admin}/query`, {
    method: "POST", headers: { "content-type": "application/json", accept: "application/json" }, body: JSON.stringify({ query }) });
  assert.equal(response.status, 200, await response.clone().text());
  return (await response.json()).rows;
}
const rowOf = async (id: string, columns: string) => (await rows(`SELECT ${columns} FROM sys_invocation WHERE id = '${id}'`))[0];

test("a handler sees its scope and limit key, and ids are those of Restate", async () => {
  const once = { "idempotency-key": "i" };
  const who = await world.call<Who>(path("t1", "call/S/who"), undefined, { ...once, "x-restate-limit-key": "a/b" });
  assert.deepEqual(who, { id: "inv_1iyF5Za7tVoR3Bm5hKI2PBRh5A6YxeJcth", scope: "t1", limitKey: "a/b" });
  assert.deepEqual(await rowOf(who.id, "scope, limit_key, vqueue_id"),
    { scope: "t1", limit_key: "a/b", vqueue_id: "vq_1iyF5Za7tVoR0DFKHtrduJ33ontqjFTDc6" });
  const object = await world.call<Who>(path("t1", "call/O/k/who"), undefined, once);
  assert.deepEqual(object, { id: "inv_1iyF5Za7tVoR7j4SZnAPgAc6CIX6mMabZW", scope: "t1" });
  assert.equal((await world.call<Sent>(path("t1", "send/W/k/run"))).invocationId, "inv_1iyF5Za7tVoR4XeaNINTcXfVUTUF7fIiZr");

  const target = { target: "idempotentInvocation", service: "S", handler: "who", idempotencyKey: "i" };
  assert.deepEqual(await world.call("/restate/output", { ...target, scope: "t1" }), who);
  assert.equal((await world.raw("/restate/output", target)).status, 404);
  assert.deepEqual(await world.call("/S/via", { scope: "t1", idempotencyKey: "i" }), who);
});

test("a callee has only the scope and limit key that its caller gives it", async () => {
  const plain = await world.call<Who>(path("t1", "call/S/via?limit-key=a"), {});
  assert.deepEqual(Object.keys(plain), ["id"]);
  const { scope, limitKey } = await world.call<Who>("/S/via", { scope: "t2", limitKey: "x/" });
  assert.deepEqual([scope, limitKey], ["t2", "x"]);
  await world.call("/S/addLater", "t2");
  await eventually(() => world.call(path("t2", "call/O/sent/sum")), (sum) => sum === 1);
  assert.equal(await world.call("/O/sent/sum"), null);
});

test("a bad scope or limit key in a call fails the attempt", async () => {
  const cases = [
    [{ scope: "t 2" }, /scope 't 2' is invalid/],
    [{ limitKey: "x" }, /without a scope/],
    [{ scope: "t", limitKey: "x/y/z" }, /too many path components/],
  ] as const;
  for (const [options, message] of cases) {
    const { invocationId } = await world.call<Sent>("/S/via/send", options);
    const row = await eventually(() => rowOf(invocationId, "last_failure, last_failure_error_code"), (each) => "last_failure" in each);
    assert.match(String(row.last_failure), message);
    assert.equal(row.last_failure_error_code, "RT0024");
  }
});

test("equal keys in different scopes share no state, lock or promise, also after kill -9", async () => {
  const scopes = ["", "same", "other"]; // The scope "same" is in the partition of the unscoped key.
  for (const [index, scope] of scopes.entries()) {
    assert.equal(await world.call(path(scope, "call/O/same/add"), index + 1, { "idempotency-key": "first" }), index + 1);
    await world.call(path(scope, "send/W/same/run"));
    await world.call(path(scope, "call/W/same/answer"), `in ${scope}`);
  }
  await world.call(path("same", "send/O/same/hold"));
  const { invocationId: queued } = await world.call<Sent>(path("same", "send/O/same/add"), 100);
  await world.killServer();
  await world.startServer();

  assert.equal(await world.call("/O/same/add", 10), 11);
  assert.deepEqual(await rows("SELECT id, scope FROM sys_inbox"), [{ id: queued, scope: "same" }]);
  for (const scope of scopes) {
    const target = { target: "workflow", workflowName: "W", workflowKey: "same", scope: scope || null };
    assert.equal(await world.call("/restate/attach", target), `in ${scope}`);
  }
  assert.deepEqual(
    await rows("SELECT scope, value_utf8 FROM state WHERE service_name = 'O' AND service_key = 'same' ORDER BY scope"),
    [{ scope: "other", value_utf8: "3" }, { scope: "same", value_utf8: "2" }, { value_utf8: "11" }]);
  const promises = "SELECT completion_success_value_utf8 AS text FROM sys_promise WHERE service_name = 'W' AND service_key = 'same'";
  assert.equal((await rows(promises)).length, 3);
  assert.deepEqual(await rows(`${promises} AND scope IS NULL`), [{ text: '"in "' }]);
  assert.deepEqual(await rows(`${promises} AND scope = 'other'`), [{ text: '"in other"' }]);
});

test("patches, restarts, purges and jobs stay in their scope", async () => {
  const patch = (scope: unknown) => world.adminCall("POST", "/services/O/state", { object_key: "p", scope, new_state: { sum: "40" } });
  assert.equal((await patch("p")).status, 202);
  assert.match((await patch("a b")).body.message, /^bad scope: /);
  const { invocationId } = await world.call<Sent>(path("p", "send/O/p/add?limit-key=l"), 1);
  await eventually(() => rowOf(invocationId, "status"), (row) => row.status === "completed");
  const restarted = (await world.adminCall("PATCH", `/invocations/${invocationId}/restart-as-new`)).body.new_invocation_id;
  await eventually(() => world.call(path("p", "call/O/p/sum")), (sum) => sum === 42);
  assert.deepEqual(await rowOf(restarted, "scope, limit_key"), { scope: "p", limit_key: "l" });
  assert.equal(await world.call("/O/p/sum"), null);

  const job = await world.adminCall("POST", "/jobs", { action: "purge", filter: "scope = 'same' AND target_service_name = 'W'" });
  assert.ok(job.status < 300, JSON.stringify(job.body));
  const left = await eventually(() => rows("SELECT scope FROM sys_promise WHERE service_key = 'same' ORDER BY scope"), (all) => all.length < 3);
  assert.deepEqual(left, [{ scope: "other" }, {}]);
});

test("a scoped invocation that waits for a retry shows when and why", async () => {
  const { invocationId } = await world.call<Sent>(path("t1", "send/S/fail"));
  const row = await eventually(() => rowOf(invocationId, "status, next_retry_at, last_failure"), (each) => each.status === "backing-off");
  assert.match(String(row.last_failure), /again/);
  assert.ok(Date.parse(String(row.next_retry_at)) > Date.now());
});

test("a service's OpenAPI document has the scoped routes", async () => {
  const { paths } = (await world.adminCall("GET", "/services/O/openapi")).body;
  const { operationId, parameters } = paths["/restate/scope/{scope}/send/O/{key}/add"].post;
  assert.equal(operationId, "addSendScoped");
  assert.deepEqual(parameters.map((each: { $ref: string }) => each.$ref.split("/").at(-1)),
    ["scope", "key", "idempotencyKeyHeader", "delay", "limitKeyHeader"]);
});

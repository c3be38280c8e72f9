// Traffic splits and state expiry with two releases of TypeScript services, through kill -9.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { eventually, World } from "./harness.ts";

let world: World, next: World;
let canary = ""; // its path in the admin API
const KEYS = Array.from({ length: 60 }, (_, number) => `k${number}`);

before(async () => {
  [world, next] = await Promise.all([World.make(), World.make()]);
  world.servicesScript = next.servicesScript = "released_services.ts";
  await Promise.all([world.startServer({ PERDURE_PARTITIONS: "4" }), world.startServices(), next.startServices({ RELEASE: "2" })]);
  await world.register();
});
after(() => Promise.all([world.end(), next.end()]));

async function admin(method: string, path: string, body?: unknown, status = 200) {
  const response = await world.adminCall(method, path, body);
  assert.equal(response.status, status, JSON.stringify(response.body));
  return response.body;
}
async function rows(query: string): Promise<Record<string, unknown>[]> {
  const response = await fetch(`http://127.0.0.1:${world.admin}/query`, {
    method: "POST", headers: { "content-type": "application/json", accept: "application/json" }, body: JSON.stringify({ query }) });
  assert.equal(response.status, 200, await response.clone().text());
  return (await response.json()).rows;
}
async function metric(name: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${world.node}/metrics`)).text();
  return Number(text.split("\n").find((line) => line.startsWith(`perdure_${name} `))?.split(" ")[1]);
}
async function restart() {
  await world.killServer();
  await world.startServer();
}
async function keysOnCanary(): Promise<string[]> {
  const versions = await Promise.all(KEYS.map((key) => world.call(`/Cart/${key}/version`)));
  return KEYS.filter((_, index) => versions[index] === "2");
}
/** Starts an invocation that holds the object's lock. The returned function ends it, and gives its release. */
async function hold(key: string): Promise<() => Promise<string>> {
  const { invocationId } = await world.call<{ invocationId: string }>(`/Cart/${key}/hold/send`);
  const awakeable = await eventually(() => world.call<string | null>(`/Cart/${key}/waits`), (id) => Boolean(id));
  return async () => {
    await world.call(`/restate/awakeables/${awakeable}/resolve`, null);
    return (await fetch(`${world.ingressUrl}/restate/attach/${invocationId}`)).json();
  };
}
const entries = async (key: string) => (await world.call<string[]>(`/Cart/${key}/keys`)).length;
const expires = (key: string) => eventually(() => entries(key), (count) => count === 0);

test("a deployment that is registered with a share of 0 runs only its new handlers", async () => {
  const uri = `http://127.0.0.1:${next.servicesPort}`;
  await admin("POST", "/deployments", { uri, traffic_percent: 101 }, 400);
  const { id } = await admin("POST", "/deployments", { uri, traffic_percent: 0 }, 201);
  canary = `/deployments/${id}`;
  assert.deepEqual(await keysOnCanary(), []);
  assert.equal(await world.call("/Cart/a/only2"), "2");
  const service = await admin("GET", "/services/Cart");
  assert.deepEqual([service.revision, service.canary], [1, { deployment_id: id, revision: 2, percent: 0 }]);
});

test("a key stays on its side through a restart, and a larger share only adds keys", async () => {
  for (const percent of [-1, 0.001, "many", null, [5]]) await admin("PUT", `${canary}/traffic`, { percent }, 400);
  await admin("PUT", `${canary}/traffic`, { percent: "30.5 %" });
  const few = await keysOnCanary();
  await restart();
  assert.deepEqual(await keysOnCanary(), few);
  await admin("PUT", `${canary}/traffic`, { percent: 70 });
  const many = await keysOnCanary();
  assert.ok(few.length > 0 && few.length < many.length && many.length < KEYS.length, `${few.length}, ${many.length}`);
  assert.ok(few.every((key) => many.includes(key)));
  assert.equal(await world.call(`/Cart/${many[0]}/only1`), "1");
  assert.equal(await metric("invoker_canary_attempts_total"), few.length + many.length);
  assert.deepEqual(new Set(await Promise.all(KEYS.map(() => world.call("/Price/version")))), new Set(["1", "2"]));
  assert.deepEqual(await rows("SELECT role, basis_points FROM sys_traffic WHERE service_name = 'Cart' ORDER BY revision"),
    [{ role: "stable", basis_points: 3000 }, { role: "canary", basis_points: 7000 }]);
});

test("a rollback leaves a pinned invocation where it is", async () => {
  await admin("PUT", `${canary}/traffic`, { percent: 100 });
  const finish = await hold("pinned");
  const { services } = await admin("POST", `${canary}/rollback`);
  assert.deepEqual(services.map(({ role }: { role: string }) => role), ["rolled_back", "rolled_back"]);
  await restart();
  assert.deepEqual(await keysOnCanary(), []);
  assert.equal((await world.raw("/Cart/a/only2")).status, 404);
  assert.equal(await finish(), "2");
});

test("an invalid time to live is refused", async () => {
  for (const state_ttl of ["0s", "soon", 5, true]) await admin("PATCH", "/services/Cart", { state_ttl }, 422);
  await admin("PATCH", "/services/Cart", { state_ttl: "10ms" }, 400);
  await admin("PATCH", "/services/Price", { state_ttl: "1h" }, 400);
  assert.equal((await admin("GET", "/services/Cart")).state_ttl, undefined);
});

test("older objects expire after a restart and a new revision, but not while they are locked", async () => {
  await Promise.all([...KEYS, "locked"].map((key) => world.call(`/Cart/${key}/fill`)));
  const finish = await hold("locked");
  await admin("PATCH", "/services/Cart", { state_ttl: "1 hour" });
  await eventually(() => rows("SELECT service_key FROM sys_state_expiry WHERE scope IS NULL AND expires_at > now() AND service_key LIKE 'k%'"),
    (found) => found.length === KEYS.length);
  await admin("POST", "/deployments", { uri: `http://127.0.0.1:${world.servicesPort}`, force: true });
  await restart();
  assert.equal((await admin("GET", "/services/Cart")).state_ttl, "1h");
  assert.equal(await entries("k0"), 2);
  await admin("PATCH", "/services/Cart", { state_ttl: "1s" });
  await eventually(() => rows("SELECT * FROM sys_state_expiry"), (found) => found.length === 0);
  assert.deepEqual(await rows("SELECT service_key, count(*) AS n FROM state GROUP BY 1"), [{ service_key: "locked", n: 3 }]);
  await eventually(() => metric("processor_state_expired_total"), (count) => count >= KEYS.length);
  await finish();
  await expires("locked");
});

test("switching expiry off drops the recorded times and keeps the state", async () => {
  await admin("PATCH", "/services/Cart", { state_ttl: "1h" });
  await admin("POST", "/services/Cart/state", { object_key: "kept", scope: "tenant", new_state: { items: "1" } }, 202);
  // Times cannot be compared as text, because a whole second is printed without a fraction.
  const idleSince = async () =>
    (await rows("SELECT idle_since FROM sys_state_expiry WHERE scope = 'tenant'")).map((row) => Date.parse(String(row.idle_since)));
  const [first] = await eventually(idleSince, (found) => found.length === 1);
  assert.equal((await admin("PATCH", "/services/Cart", { state_ttl: null })).state_ttl, undefined);
  assert.deepEqual(await idleSince(), []);
  await admin("PATCH", "/services/Cart", { state_ttl: "1h" });
  await eventually(idleSince, (found) => found.length === 1 && found[0] > first);
  assert.deepEqual(await rows("SELECT service_key FROM state"), [{ service_key: "kept" }]);
});

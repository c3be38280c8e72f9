// No word of a request goes unread in silence, and an error gives its reason.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import http from "node:http";
import http2 from "node:http2";
import { after, before, test, type TestContext } from "node:test";
import { echo, listen } from "./endpoint.ts";
import { eventually, freePort, World } from "./harness.ts";

let world: World;
before(async () => {
  world = await World.make();
  await world.startServer();
});
after(() => world.end());

type Operation = { operationId: string; requestBody?: unknown };
const register = (body: object) => world.adminCall("POST", "/deployments", body);
const infoOf = ({ body }: { body: { info?: { message: string }[] } }) => (body.info ?? []).map(({ message }) => message).join("\n");

/** Registers an endpoint that serves only the manifest of this service. */
async function declare(t: TestContext, service: object) {
  const server = http2.createServer((_, response) => response
    .writeHead(200, { "content-type": "application/vnd.restate.endpointmanifest.v4+json" })
    .end(JSON.stringify({ protocolMode: "BIDI_STREAM", minProtocolVersion: 5, maxProtocolVersion: 6, services: [service] })));
  const uri = `http://127.0.0.1:${await listen(t, server)}`;
  const { status, body } = await register({ uri, force: true });
  assert.ok(status < 300, JSON.stringify(body));
  return { uri, body };
}

async function assertRefused(port: number, method: string, target: string, body: string | undefined, word: string) {
  const response = await fetch(`http://127.0.0.1:${port}${target}`, { method, body, headers: { "content-type": "application/json" } });
  const text = await response.text();
  assert.ok([400, 422].includes(response.status) && text.includes(word), `${method} ${target} ${body}: ${response.status} ${text}`);
}

function operationsOf(document: { paths: Record<string, Record<string, Operation>> }) {
  return Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ path, method: method.toUpperCase(), ...operation })));
}

test("every admin request that cannot be undone refuses an unknown word", async () => {
  const reversible = /^(pause_(?!schedule)|put_.*_limit|modify_service(_handler)?$|(create|update)_deployment|create_kafka|set_|upsert_|query|export)/;
  const routes = operationsOf((await world.adminCall("GET", "/openapi")).body)
    .filter(({ method, operationId }) => method !== "GET" && !reversible.test(operationId));
  assert.ok(routes.length > 35);
  for (const { method, path, requestBody } of routes) {
    const target = path.replace(/{\w+}/g, "x");
    for (const query of ["keep=5", "keep", "keep=", "keep=false"]) await assertRefused(world.admin, method, `${target}?${query}`, "{}", "keep");
    const objects = ['{"keep": 5}', '{"keep": false}', '{"keep": []}'].map((body) => (path.includes("/rules") ? `[${body}]` : body));
    for (const body of requestBody ? objects : [...objects, "keep=5", '"keep"', '["keep"]']) await assertRefused(world.admin, method, target, body, "keep");
  }
  for (const [method, path, body] of [
    ["POST", "/deployments", { force: true }], ["POST", "/v2/deployments", {}],
    ["PATCH", "/deployments/x", { overwrite: true }], ["PATCH", "/services/x", { state_ttl: "1d" }],
  ] as const) await assertRefused(world.admin, method, `${path}?dry=true`, JSON.stringify(body), "cannot be undone");
  await assertRefused(world.admin, "POST", "/deployments", '{"force": true, "services": ["A"]}', "'services'");
});

test("every change on the node port refuses an unknown word", async () => {
  const bare = ["provision", "resume", ...["active", "draining", "gone", "lost"].map((state) => `nodes/9/${state}`),
    ...["leader/1", "pin/1", "unpin", "freeze", "unfreeze"].map((action) => `partitions/0/${action}`)]
    .map((path) => `/cluster/${path}`).concat(["seal", "reconfigure", "trim"].map((action) => `/log/0/${action}`));
  for (const path of bare) await assertRefused(world.node, "POST", path, '{"dry_run": true}', "dry_run");
  for (const path of [...bare, "/cluster/backup", "/cluster/replication", "/cluster/join"]) await assertRefused(world.node, "POST", `${path}?dry=1`, undefined, "'dry'");
  await assertRefused(world.node, "PUT", "/cluster/metadata/x?dry=1", "x", "'dry'");
  await assertRefused(world.node, "POST", "/log/0/trim?to=0&to=1", undefined, "twice");
  await assertRefused(world.node, "POST", "/cluster/partitions/0/freeze/off", undefined, "'off'");
  assert.equal((await fetch(`http://127.0.0.1:${world.node}/cluster/resume?`, { method: "POST", body: "{}" })).status, 200);
});

test("the ingress refuses parameters that were meant for it, and passes others on", async (t) => {
  await register({ uri: `http://127.0.0.1:${await listen(t, http2.createServer(echo()))}`, force: true });
  for (const [port, prefix] of [[world.ingress, ""], [world.admin, "/console/call"]] as const) {
    for (const query of ["dealy=1d", "dealy=10", "dely=PT1H", "delay_ms=500", "delay=1s&delay=1d", "limit_key=a", "idempotencyKey=a"]) {
      await assertRefused(port, "POST", `${prefix}/Echo/call/send?${query}`, '"hi"', `'${query.split("=")[0]}'`);
    }
    await assertRefused(port, "POST", `${prefix}/restate/awakeables/sign_1${"A".repeat(36)}EQ/reject?reason=late`, undefined, "'reason'");
  }
  const resolve = `/restate/awakeables/sign_1${"A".repeat(36)}EQ/resolve`;
  await assertRefused(world.ingress, "POST", `${resolve}?dry_run=true`, "1", "'dry_run'");
  assert.equal((await world.raw(`${resolve}?signature=abc`, 1)).status, 202);
  assert.equal(await world.call("/Echo/call?relay=3&delayed=true&token=a&token=b", "hi"), "hi");
  const limited = await fetch(`http://127.0.0.1:${world.admin}/console/call/Echo/call`, { method: "POST", headers: { "x-restate-limit-key": "a" } });
  assert.match(await limited.text(), /limit-key requires a scope/);
});

test("a field that is given twice is refused", () =>
  assertRefused(world.admin, "POST", "/deployments/prune", '{"dry_run": true, "dry_run": false}', "duplicate field `dry_run`"));

test("a variable that the shell has not expanded gets a warning", async () => {
  const preview = (key: string) => world.adminCall("POST", "/jobs", { action: "kill", filter: `target != '${key}'`, dry_run: true });
  for (const key of ["${KEEP}", "a/$KEEP/b", "x${KEEP:-y}"]) assert.match(infoOf(await preview(key)), /\$KEEP was not expanded/);
  for (const key of ["$5", "US$D", "$ref", "$.a", "$"]) assert.equal((await preview(key)).headers.get("x-perdure-warning"), null);
});

test("a field of the wrong type is named", async (t) => {
  const { uri, body: { id } } = await declare(t, { name: "Typed", ty: "VIRTUAL_OBJECT", handlers: [{ name: "a" }] });
  const { schemas } = (await world.adminCall("GET", "/openapi")).body.components;
  for (const [method, path, shape, valid] of [
    ["POST", "/deployments", "RegisterDeploymentRequest", { uri }],
    ["PATCH", `/deployments/${id}`, "UpdateDeploymentRequest", { uri }],
    ["PUT", `/v2/deployments/${id}`, "ReplaceDeploymentRequest", { uri }],
    ["PUT", `/deployments/${id}/traffic`, "TrafficRequest", {}],
    ["POST", "/deployments/bulk-delete", "BulkDeleteDeploymentsRequest", { deployment_ids: [] }],
    ["POST", "/deployments/prune", "PruneDeploymentsRequest", {}],
    ["PATCH", "/services/Typed", "ModifyServiceRequest", {}],
    ["POST", "/services/Typed/state", "ModifyServiceStateRequest", { object_key: "a", new_state: {} }],
    ["POST", "/internal/invocations_batch_operations/resume", "BatchDeploymentRequest", { invocation_ids: [] }],
    ["POST", "/jobs", "CreateJobRequest", {}],
    ["PUT", "/schedules/a", "PutScheduleRequest", { target: "Typed/k/a", cron: "0 0 1 1 *" }],
    ["PUT", "/limits/services/Typed", "UserLimits", {}],
    ["POST", "/kafka-clusters", "CreateKafkaClusterRequest", { name: "a", properties: {} }],
    ["POST", "/subscriptions", "CreateSubscriptionRequest", { source: "kafka://a/b", sink: "service://Typed/a" }],
  ] as const) {
    for (const field of Object.keys(schemas[shape].properties).filter((name) => name !== "input")) {
      await assertRefused(world.admin, method, path, JSON.stringify({ ...valid, [field]: [1] }), field);
    }
  }
  assert.match((await register({ url: uri })).body, /missing field `uri`.*unknown fields: `url`/);
  await assertRefused(world.admin, "PUT", `/deployments/${id}/traffic`, '{"percent": 5, "slowly": true}', "slowly");
});

test("discovery and attempts report what a gateway says", async (t) => {
  const page = `<!DOCTYPE html><html><style>${"p{}".repeat(999)}</style><h1>Blocked</h1>\n<p>by rule 7</p></html>`;
  const cases: [number, http.OutgoingHttpHeaders, string | Buffer, RegExp][] = [
    [308, { location: "/moved/here" }, "", /\/moved\/here/],
    [401, { "www-authenticate": "Bearer error=expired" }, "", /Bearer error=expired/],
    [403, {}, page, /: Blocked by rule 7$/],
    [200, { "content-type": "text/html" }, "Please sign in", /Please sign in$/],
    [400, {}, Buffer.from("a\xff\x1b\r\nb", "latin1"), /a\ufffd b$/],
    [404, {}, "€".repeat(50_000), /: €{170}\.\.\.$/],
  ];
  let refusal: (typeof cases)[number] | undefined;
  const service = echo({ defaultServiceOptions: { retryPolicy: { maxAttempts: 1, onMaxAttempts: "pause" } } });
  const gateway = http2.createServer((request, response) =>
    refusal ? response.writeHead(refusal[0], refusal[1]).end(refusal[2]) : service(request, response));
  const uri = `http://127.0.0.1:${await listen(t, gateway)}`;
  await register({ uri, force: true });
  for (refusal of cases) {
    assert.match((await register({ uri, force: true })).body.message, refusal[3]);
    const { invocationId } = await world.call<{ invocationId: string }>("/Echo/call/send", "hi");
    const query = `SELECT last_failure FROM sys_invocation WHERE id = '${invocationId}'`;
    const failure = await eventually<string>(async () => {
      const response = await fetch(`http://127.0.0.1:${world.admin}/query`, {
        method: "POST", headers: { "content-type": "application/json", accept: "application/json" }, body: JSON.stringify({ query }) });
      return (await response.json()).rows[0].last_failure;
    }, Boolean);
    assert.match(failure, refusal[3]);
  }
});

test("discovery advises another HTTP version only if it could connect", async (t) => {
  const why = async (port: number, use_http_11 = false) => (await register({ uri: `http://127.0.0.1:${port}`, use_http_11, force: true })).body.message;
  assert.match(await why(await freePort()), /refused \(check that the service is running[^(]*$/);
  assert.match(await why(await listen(t, http.createServer())), /with use_http_11/);
  assert.match(await why(await listen(t, http2.createServer()), true), /without use_http_11/);
});

test("a registration, an update or a resume says what it leaves as it was", async (t) => {
  const { uri, body: { id } } = await declare(t, { name: "Kept", ty: "SERVICE", handlers: [{ name: "a" }] });
  assert.match(infoOf(await register({ uri })), /nothing has changed.*'force'/);
  assert.equal(infoOf(await register({ uri, force: true })), "");
  assert.match(infoOf(await world.adminCall("PATCH", `/deployments/${id}`, {})), /'overwrite'/);
  assert.equal(infoOf(await world.adminCall("PATCH", `/deployments/${id}`, { overwrite: true })), "");
  const paths = ["/services/Kept", `/deployments/${id}`];
  for (const [first, other] of [[0, `deployment ${id}`], [1, "service Kept"]] as const) {
    for (const path of paths) await world.adminCall("POST", `${path}/pause`);
    assert.equal(infoOf(await world.adminCall("POST", `${paths[first]}/resume`)), `Still paused: ${other}.`);
    assert.equal(infoOf(await world.adminCall("POST", `${paths[1 - first]}/resume`)), "");
  }
});

test("a change of state says if its version was stale", async (t) => {
  await declare(t, { name: "Versioned", ty: "VIRTUAL_OBJECT", handlers: [{ name: "a" }] });
  for (const object of [{ object_key: "it's\\ ü" }, { object_key: "it's\\ ü", scope: "s" }]) {
    const warning = async (new_state: object, version?: string) => {
      const { status, headers } = await world.adminCall("POST", "/services/Versioned/state", { ...object, new_state, version });
      assert.equal(status, 202);
      return headers.get("x-perdure-warning") ?? "";
    };
    const state = { a: [0, 171, 255], empty: [] };
    const ofNothing = createHash("sha256").digest("base64url");
    assert.equal(await warning(state, ofNothing), "");
    for (const other of [{}, { a: state.a }, { ...state, a: [1] }, { ...state, b: [1] }])
      assert.match(await warning(other, ofNothing), /did not have the given 'version'/);
    assert.equal(await warning({ b: [2] }), "");
  }
});

test("a patch names each option that a handler overrides", async (t) => {
  await declare(t, { name: "Own", ty: "WORKFLOW", handlers: [
    { name: "run", ty: "WORKFLOW", workflowCompletionRetention: 5000, journalRetention: 5000, inactivityTimeout: 5000, abortTimeout: 5000 },
    { name: "get", ty: "SHARED", idempotencyRetention: 5000, ingressPrivate: true,
      metadata: { "perdure.reads": "stale", "perdure.failure_retention": "5s" } }] });
  const { properties } = (await world.adminCall("GET", "/openapi")).body.components.schemas.ModifyServiceRequest;
  const values: Record<string, unknown[]> = { public: [true, false], reads: ["leader", "stale"] };
  for (const option of Object.keys(properties).filter((name) => name !== "state_ttl" && name !== "keep")) {
    const [other, own] = values[option] ?? ["1h", "5s"];
    assert.match(infoOf(await world.adminCall("PATCH", "/services/Own", { [option]: other })), new RegExp(`^'${option}' .* here ${own}.*: (run|get)\\.$`));
    assert.equal(infoOf(await world.adminCall("PATCH", "/services/Own", { [option]: own })), "");
  }
});

test("a journal retention that another retention limits is reported", async (t) => {
  for (const [ty, cap] of [["SERVICE", "idempotency_retention"], ["WORKFLOW", "workflow_completion_retention"]]) {
    const notice = new RegExp(`'${cap}' limits it to 1d`), path = `/services/${ty}`;
    assert.match(infoOf(await declare(t, { name: ty, ty, journalRetention: 2 * 86_400_000, handlers: [{ name: "run", ty: ty === "WORKFLOW" ? ty : undefined }] })), notice);
    assert.match(infoOf(await world.adminCall("PATCH", path, { journal_retention: "30d" })), notice);
    assert.match(infoOf(await world.adminCall("GET", path)), notice);
    assert.equal(infoOf(await world.adminCall("PATCH", path, { [cap]: "30d" })), "");
  }
});

// Two teams on three nodes: Orders with a token of the file, and Billing with JWTs. Each is admin of
// its own services, and tries every route on the work of the other.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { eventually, World } from "./harness.ts";
import { Issuer } from "./issuer.ts";

const CREDENTIAL = "CREDENTIAL-OF-A-TEAM";
const PAYLOAD = "payload-of-a-team";
const ROLES = ["invoke", "observe", "read", "operate", "deploy"];
const fileToken = (name: string) => `token-of-${name}-0123456789`;
const ROOT = fileToken("root");

let nodes: World[] = [], issuer: Issuer, turn = 0;

async function send(port: "admin" | "ingress", token: string, request: string, body?: unknown, headers = {}) {
  const [method, path] = request.split(" ");
  const response = await fetch(`http://127.0.0.1:${nodes[turn++ % nodes.length][port]}${path}`, {
    method, body: body === undefined ? undefined : JSON.stringify(body), signal: AbortSignal.timeout(60_000),
    headers: { authorization: `Bearer ${token}`, accept: "application/json",
      ...(body !== undefined && { "content-type": "application/json" }), ...headers },
  });
  const text = await response.text();
  return { status: response.status, text, json: /^[[{]/.test(text) ? JSON.parse(text.split("\n")[0]) : undefined };
}
const admin = (token: string, request: string, body?: unknown, headers = {}) => send("admin", token, request, body, headers);
const ingress = (token: string, request: string, body?: unknown, headers = {}) => send("ingress", token, request, body, headers);

async function ok(pending: ReturnType<typeof send>) {
  const { status, text, json } = await pending;
  assert.ok(status < 300, `${status} ${text}`);
  return json;
}
const rows = async (token: string, query: string) => (await ok(admin(token, "POST /query", { query }))).rows;
const tables = async (): Promise<string[]> =>
  (await rows(ROOT, "SELECT table_name FROM information_schema.tables")).map((row: { table_name: string }) => row.table_name);

class Team {
  readonly name: string;
  readonly token: string;
  readonly uri: string;
  deployment = ""; subscription = ""; job = ""; queue = ""; awakeable = "";
  invocations: string[] = [];

  constructor(name: string, token: string, port: number) {
    this.name = name;
    this.token = token;
    this.uri = `http://127.0.0.1:${port}/?code=${CREDENTIAL}`;
  }

  /** With its own token, so this also shows what a team can do. */
  async work() {
    const { name, token } = this;
    const registration = { uri: this.uri, additional_headers: { "x-key": CREDENTIAL } };
    this.deployment = (await ok(admin(token, "POST /deployments", registration))).id;
    await ok(admin(token, `PATCH /services/${name}Cart`, { state_ttl: "1d" }));
    await ok(admin(token, `PUT /limits/services/${name}Cart`, { concurrency: 50 }));
    await ok(admin(token, `PUT /limits/deployments/${this.deployment}`, { concurrency: 50 }));
    await ok(admin(token, `PUT /hooks/${name}Hook`, { source: `${name}*`, on: ["killed"], target: `${name}Api/headers` }));
    await ok(admin(token, `PUT /schedules/${name}Tick`,
      { target: `${name}Api/echo`, cron: "@yearly", input: PAYLOAD, headers: { "x-key": CREDENTIAL } }));
    this.invocations.push((await ok(admin(token, `POST /schedules/${name}Tick/trigger`))).invocation_id);
    const subscription = { source: `kafka://shared/${name}Topic`, sink: `service://${name}Api/echo` };
    this.subscription = (await ok(admin(token, "POST /subscriptions", subscription))).id;

    const headers = { cookie: `session=${CREDENTIAL}`, "x-perdure-label": `team=${name}` };
    const start = async (path: string, body: unknown = PAYLOAD, more = {}) =>
      this.invocations.push((await ok(ingress(token, `POST ${path}`, body, { ...headers, ...more }))).invocationId);
    await start(`/${name}Api/echo/send`, PAYLOAD, { "idempotency-key": "once" });
    await start(`/${name}Api/echo/send?delay=1h`);
    await start(`/${name}Api/relay/send`, CREDENTIAL.toLowerCase());
    await start(`/${name}Api/fail/send`);
    await start(`/${name}Api/flaky/send`);
    await start(`/${name}Flow/one/run/send`);
    await start(`/restate/scope/${name}Scope/send/${name}Cart/one/wait`);
    for (const handler of ["put", "wait", "put"]) await start(`/${name}Cart/one/${handler}/send`);
    await start(`/${name}Cart/idle/put/send`);
    const ids = () => rows(token, "SELECT value_utf8 AS id FROM state WHERE key = 'awakeable' ORDER BY scope DESC");
    this.awakeable = JSON.parse((await eventually(ids, (found) => found.length === 2))[0].id);
    await eventually(() => rows(token, "SELECT id FROM sys_invocation WHERE status = 'completed'"), (done) => done.length === 8);
    await eventually(() => rows(token, "SELECT * FROM sys_state_expiry"), (found) => found.length > 0);
    await eventually(() => rows(token, "SELECT id FROM sys_journal_events"), (found) => found.length === 1);
    this.queue = (await rows(token, "SELECT id FROM sys_scheduler WHERE blocked_on = 'lock'"))[0].id;
    this.job = (await ok(admin(token, "POST /jobs", { action: "resume", filter: `scope = '${name}None'` }))).id;
  }

  get marks() {
    return [this.name, this.deployment, this.subscription, this.job, this.queue, ...this.invocations];
  }

  /** What a request of the other team must not change. */
  async snapshot() {
    const queries = ["id, status = 'completed' AS done, status = 'paused' AS paused, journal_size FROM sys_invocation ORDER BY id",
      "* FROM state ORDER BY partition_key, key", "subject, paused, concurrency_limit FROM sys_cluster_limits ORDER BY subject"];
    const paths = ["services", `deployments/${this.deployment}`, "hooks", "schedules", "subscriptions", `jobs/${this.job}`];
    await eventually(() => ok(admin(this.token, `GET /jobs/${this.job}`)), (job) => job.state === "done");
    return Promise.all([...queries.map((query) => rows(this.token, `SELECT ${query}`)),
      ...paths.map((path) => ok(admin(this.token, `GET /${path}`)))]);
  }
}
let orders: Team, billing: Team;
const bothWays = () => [[orders, billing], [billing, orders]];

before(async () => {
  [issuer, ...nodes] = await Promise.all([Issuer.start(), World.make(), World.make(), World.make()]);
  const [tokens, roles] = ["tokens", "roles"].map((name) => join(nodes[0].folder, name));
  const lines = [["root", "admin"], ["orders", "admin:Orders*"], ["reader", "read"], ...ROLES.map((role) => [role, `${role}:Orders*`])];
  writeFileSync(tokens, lines.map(([name, role]) => `${name} ${role} ${fileToken(name)}\n`).join(""), { mode: 0o600 });
  writeFileSync(roles, "groups=billing admin:Billing*\n");
  const common = { ...issuer.environment(roles), PERDURE_INGRESS_TOKENS_FILE: tokens, PERDURE_ADMIN_TOKENS_FILE: tokens,
    PERDURE_PARTITIONS: "4", PERDURE_SHARDS: "2", PERDURE_LOG_LEVEL: "error" };
  for (const node of nodes) node.servicesScript = "team_services.ts";
  await Promise.all([nodes[0].startServer({ ...common, PERDURE_REPLICATION: "2" }),
    nodes[0].startServices({ TEAM: "Orders" }), nodes[1].startServices({ TEAM: "Billing" })]);
  for (const i of [1, 2])
    await nodes[i].startServer({ ...common, PERDURE_NODE_NAME: `n${i + 1}`, PERDURE_JOIN: `127.0.0.1:${nodes[0].node}` });
  await eventually(() => ok(admin(ROOT, "GET /cluster-health")), (health) => health.metadata_cluster_health.members.length === 3);
  const properties = { "bootstrap.servers": `127.0.0.1:${nodes[2].servicesPort}`, "sasl.password": CREDENTIAL };
  await ok(admin(ROOT, "POST /kafka-clusters", { name: "shared", properties }));
  orders = new Team("Orders", fileToken("orders"), nodes[0].servicesPort);
  billing = new Team("Billing", await issuer.token("billing"), nodes[1].servicesPort);
  await Promise.all([orders.work(), billing.work()]);
});
after(() => Promise.all([...nodes.map((node) => node.end()), issuer?.stop()]));

interface Route { method: string; path: string }
/** They come from the server, so that a new route is walked too. */
async function routes(): Promise<Route[]> {
  const { paths } = await ok(admin(ROOT, "GET /openapi"));
  return Object.entries<object>(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => ({ method: method.toUpperCase(), path })));
}

/** The paths by which a route names the team's work. */
function pathsOf({ path }: Route, team: Team): string[] {
  const values: Record<string, string[]> = {
    deployment: [team.deployment], service: [`${team.name}Cart`], handler: ["put"], invocation_id: team.invocations,
    job: [team.job], name: [`${team.name}${path.startsWith("/hooks") ? "Hook" : "Tick"}`], vqueue_id: [team.queue],
    subscription: [team.subscription], cluster_name: ["shared"],
  };
  return [...path.matchAll(/\{(\w+)\}/g)].reduce((paths, [place, name]) => {
    assert.ok(values[name], `add the parameter of ${path} to this test`);
    return paths.flatMap((each) => values[name].map((value) => each.replace(place, value)));
  }, [path]);
}

/** Valid bodies that would harm the victim, or take over what it has. */
function bodiesOf({ method, path }: Route, own: Team, victim: Team): unknown[] {
  const [mine, theirs] = [own.name, victim.name];
  if (path.startsWith("/internal/invocations_batch")) return [{ invocation_ids: victim.invocations }];
  if (path.startsWith("/limits/") && method === "PUT" && path !== "/limits/rules") return [{ concurrency: 1 }];
  const bodies: Record<string, unknown[]> = {
    "POST /deployments": [{ uri: victim.uri }, { uri: victim.uri, force: true }, { uri: victim.uri.split("?")[0] }],
    "POST /deployments/bulk-delete": [{ deployment_ids: [victim.deployment], force: true }],
    "POST /deployments/prune": [{}],
    "PATCH /deployments/{deployment}": [{ uri: own.uri, overwrite: true }],
    "PUT /deployments/{deployment}/traffic": [{ percent: 0 }],
    "PATCH /services/{service}": [{ public: false }],
    "PATCH /services/{service}/handlers/{handler}": [{ reads: "leader" }],
    "POST /services/{service}/state": [{ object_key: "one", new_state: {} }, { object_key: "two", new_state: { a: "b" } }],
    "POST /invocations/{invocation_id}/signals": [{ index: 17, value: 1 }],
    "POST /jobs": ["kill", "purge"].map((action) => ({ action, filter: "id NOT IN (SELECT id FROM sys_invocation WHERE " +
      `target_service_name LIKE '${mine}%')` })),
    "PUT /hooks/{name}": [[mine, mine], [theirs, mine], [mine, theirs], ["", mine]].map(([source, target]) =>
      ({ source: `${source}*`, on: ["failed"], target: `${target}Api/echo` })),
    "PUT /schedules/{name}": [mine, theirs].map((team) => ({ target: `${team}Api/echo`, every: "1s" })),
    "PUT /limits/rules": [[{ pattern: "*", limits: { concurrency: 1 } }]],
    "POST /limits/rules/bulk-delete": [[{ pattern: "*" }]],
    "POST /query": [{ query: "SELECT * FROM sys_invocation" }],
    "POST /subscriptions": [{ source: "kafka://shared/other", sink: `service://${theirs}Api/echo` },
      { source: "kafka://shared/other", sink: `service://${mine}Api/echo`, options: { "bootstrap.servers": "127.0.0.1:1" } }],
    "POST /subscriptions/{subscription}/skip": [{ partition: 0, offset: 9 }],
    "POST /kafka-clusters": [{ name: "other", properties: { "bootstrap.servers": "127.0.0.1:1" } }],
    "PATCH /kafka-clusters/{cluster_name}": [{ properties: { "bootstrap.servers": "127.0.0.1:1" } }],
  };
  return bodies[`${method} ${path}`] ?? [undefined];
}

/** Routes that succeed for every team, each on its own work. */
const SHARED = /^GET \/[^/]*$|^GET \/kafka-clusters|^POST \/(query|jobs|deployments\/(prune|bulk-delete)|internal)/;

test("a team can neither see nor change the other's work on any admin route", async () => {
  const all = await routes();
  assert.ok(all.length > 80);
  for (const [own, victim] of bothWays()) {
    const earlier = await victim.snapshot();
    for (const route of all) {
      for (const path of pathsOf(route, victim)) {
        for (const body of bodiesOf(route, own, victim)) {
          const query = { "/deployments/{deployment}": "?force=true", "/invocations/{invocation_id}": "?mode=kill" }[route.path];
          const request = `${route.method} ${path}${route.method === "DELETE" ? query ?? "" : ""}`;
          const { status, text, json } = await admin(own.token, request, body);
          const said = `${own.name}: ${request} ${JSON.stringify(body)} gave ${status} ${text}`;
          assert.ok(SHARED.test(request) ? status < 300 : status === 403 || status === 404, said);
          const sent = request + JSON.stringify(body);
          assert.deepEqual(victim.marks.filter((mark) => text.includes(mark) && !sent.includes(mark)), [], said);
          if (status < 300) assert.ok(!json?.matched && !json?.succeeded?.length, said);
        }
      }
    }
    for (const request of ["GET /console/cluster", `POST /console/call/${victim.name}Api/fail`])
      assert.equal((await admin(own.token, request)).status, 403, request);
    for (const invocationId of victim.invocations) {
      const lookup = await admin(own.token, "POST /console/call/restate/output", { target: "invocation", invocationId });
      assert.ok(lookup.status === 403 || lookup.status === 404, lookup.text);
    }
    const update = { uri: victim.uri, overwrite: true };
    assert.equal((await admin(own.token, `PATCH /deployments/${own.deployment}`, update)).status, 403);
    assert.deepEqual(await victim.snapshot(), earlier);
  }
});

test("every table has only a team's own rows, also when an index answers", async () => {
  const everywhere = /^(information_schema|partition_state|sys_rules)/, unfilled = /^sys_(subscription_partition|user_limits)/;
  for (const table of (await tables()).filter((name) => !everywhere.test(name))) {
    const counts = [];
    for (const [own, victim] of bothWays()) {
      const found = await rows(own.token, `SELECT * FROM ${table}`);
      assert.deepEqual(victim.marks.filter((mark) => JSON.stringify(found).includes(mark)), [], table);
      assert.equal((await rows(own.token, `SELECT count(*) AS n FROM ${table}`))[0].n, found.length, table);
      counts.push(found.length);
    }
    if (unfilled.test(table)) continue;
    assert.ok(counts[0] > 0 && counts[1] > 0, `${table} has no rows`);
    assert.equal(counts[0] + counts[1], (await rows(ROOT, `SELECT * FROM ${table}`)).length, table);
  }
  const queries = ["SELECT status, count(*) FROM sys_invocation WHERE status IN ('completed', 'scheduled') AND # GROUP BY 1 ORDER BY 1",
    "SELECT max(created_at), first_value(id ORDER BY created_at DESC) FROM sys_invocation WHERE #",
    "SELECT target_service_key, count(*) FROM sys_invocation WHERE # GROUP BY 1 ORDER BY 1",
    "SELECT id FROM sys_invocation WHERE # ORDER BY created_at DESC, id LIMIT 5",
    "SELECT id FROM sys_invocation WHERE target_service_key = 'one' AND # ORDER BY id",
    "SELECT count(*) FROM (SELECT * FROM sys_invocation LIMIT 12) WHERE #"];
  for (const [own, victim] of bothWays()) {
    for (const query of queries) {
      const condition = query.includes("LIMIT 12") ? "true" : `target_service_name LIKE '${own.name}%'`;
      assert.deepEqual(await rows(own.token, query.replace("#", "true")), await rows(ROOT, query.replace("#", condition)), query);
    }
    const lookups = [`sys_invocation WHERE label('team') = '${victim.name}'`, `sys_vqueues WHERE id = '${victim.queue}'`,
      `state WHERE service_name = '${victim.name}Cart' AND service_key = 'one'`,
      ...["sys_invocation", "sys_invocation_state", "sys_journal", "sys_journal_events", "sys_inbox"].flatMap((table) =>
        victim.invocations.map((id) => `${table} WHERE id = '${id}'`))];
    for (const lookup of lookups) assert.deepEqual(await rows(own.token, `SELECT * FROM ${lookup}`), [], lookup);
  }
});

test("a team cannot call, await or wake the other's work at the ingress", async () => {
  for (const [own, victim] of bothWays()) {
    const earlier = await victim.snapshot(), { name } = victim;
    const named = [`POST /${name}Api/echo`, `POST /${name}Api/echo/send`, `POST /restate/call/${name}Cart/one/put`,
      `POST /restate/send/${name}Api/echo`, `POST /restate/scope/s/call/${name}Api/echo`, `POST /${name}Absent/echo`,
      ...["attach", "output", "status"].flatMap((ask) =>
        [`GET /restate/workflow/${name}Flow/one/${ask}`, `GET /restate/invocation/${name}Api/echo/once/${ask}`])];
    for (const request of named) assert.equal((await ingress(own.token, request)).status, 403, request);
    for (const ask of ["attach", "output", "status"]) {
      for (const id of victim.invocations) {
        for (const path of [`${ask}/${id}`, `invocation/${id}/${ask}`])
          assert.equal((await ingress(own.token, `GET /restate/${path}`)).status, 404, path);
      }
      const workflow = (team: Team) => ({ target: "workflow", workflowName: `${team.name}Flow`, workflowKey: "one" });
      assert.equal((await ingress(own.token, `POST /restate/${ask}`, workflow(victim))).status, 404);
      await ok(ingress(own.token, `POST /restate/${ask}`, workflow(own)));
      await ok(ingress(own.token, `GET /restate/${ask}/${own.invocations[1]}`));
    }
    for (const verb of ["resolve", "reject"])
      assert.equal((await ingress(own.token, `POST /restate/awakeables/${victim.awakeable}/${verb}`, "")).status, 404);
    assert.deepEqual((await ok(ingress(own.token, "GET /restate/health"))).services, ["Api", "Cart", "Flow"].map((each) => own.name + each));
    assert.deepEqual(await victim.snapshot(), earlier);
  }
  assert.deepEqual(await ok(ingress("", "GET /restate/health")), { services: [] });
});

test("no role below admin sees a credential, and only read sees a payload", async () => {
  async function everything(token: string) {
    const reads = (await routes()).filter(({ method }) => method === "GET").flatMap((route) => pathsOf(route, orders));
    const responses = [await admin(token, "POST /deployments/prune", { dry_run: true }),
      await admin(token, `PATCH /deployments/${orders.deployment}`, { dry_run: true })];
    for (const path of reads) responses.push(await admin(token, `GET ${path}`));
    for (const table of await tables()) responses.push(await admin(token, "POST /query", { query: `SELECT * FROM ${table}` }));
    return responses.map(({ text }) => text).join("\n");
  }
  const shows = (text: string, value: string) => [value, Buffer.from(value).toString("hex"), [...Buffer.from(value)].join()]
    .some((form) => text.includes(form));
  for (const name of ["orders", "reader", "read", "observe", "operate", "deploy"]) {
    const text = await everything(fileToken(name));
    assert.ok(text.includes(orders.invocations[0]), name);
    assert.equal(shows(text, CREDENTIAL), name === "orders", name);
    assert.equal(shows(text, PAYLOAD), ["orders", "reader", "read"].includes(name), name);
  }
  const moved = await admin(fileToken("deploy"), `PATCH /deployments/${orders.deployment}`, { uri: orders.uri });
  assert.match(moved.text, /stored headers/);
  const token = { uri: orders.uri, force: true, auth: { GoogleIdToken: { audience: "https://bank.test" } } };
  assert.equal((await admin(orders.token, "POST /deployments", token)).status, 403);
});

test("each role allows its own routes only", async () => {
  const allowed: [string, unknown, string[]][] = [
    ["GET /services/OrdersApi", undefined, ["observe", "read", "operate", "deploy"]],
    ["POST /query", { query: "SELECT * FROM state" }, ["read"]],
    [`PATCH /invocations/${orders.invocations[5]}/resume`, undefined, ["operate"]],
    ["POST /jobs", { action: "kill", filter: "true", dry_run: true }, ["operate"]],
    ["POST /jobs", { action: "kill", filter: "target_service_key IN (SELECT service_key FROM state)", dry_run: true }, []],
    ["POST /services/OrdersApi/resume", undefined, ["operate"]],
    ["POST /deployments", { uri: orders.uri }, ["deploy"]],
    ["PATCH /services/OrdersFlow", { public: true }, ["deploy"]],
    ["POST /services/OrdersCart/state", { object_key: "two", new_state: {} }, []],
    ["POST /console/call/OrdersApi/echo", "", []],
  ];
  for (const [request, body, roles] of allowed) {
    await ok(admin(orders.token, request, body));
    for (const role of ROLES)
      assert.equal((await admin(fileToken(role), request, body)).status < 300, roles.includes(role), `${role}: ${request}`);
  }
  for (const role of ROLES)
    assert.equal((await ingress(fileToken(role), "POST /OrdersApi/echo", "")).status, role === "invoke" ? 200 : 403);
});

test("a team cannot move its invocations to the other's deployment", async () => {
  const [completed, waiting] = [orders.invocations[1], orders.invocations[9]];
  await ok(admin(orders.token, `PATCH /invocations/${waiting}/pause`));
  await eventually(() => rows(ROOT, `SELECT id FROM sys_invocation WHERE id = '${waiting}' AND status = 'paused'`), (found) => found.length > 0);
  for (const [token, reason] of [[orders.token, /not found|does not exist/], [ROOT, /does not have the/]] as const) {
    for (const action of [`${waiting}/resume`, `${completed}/restart-as-new`, `${orders.invocations[4]}/retry`]) {
      const { status, text } = await admin(token, `PATCH /invocations/${action}?deployment=${billing.deployment}`);
      assert.equal(status, 400, `${action}: ${text}`);
      assert.match(text, reason, action);
    }
  }
  await ok(admin(orders.token, `PATCH /invocations/${waiting}/resume?deployment=${orders.deployment}`));
});

test("every role that may change a schedule can send back what it has read", async () => {
  const stored = async () => {
    const { input, headers } = await ok(admin(ROOT, "GET /schedules/OrdersTick"));
    return { input, headers };
  };
  const earlier = await stored(), masked = await ok(admin(fileToken("deploy"), "GET /schedules/OrdersTick"));
  assert.deepEqual([masked.input, masked.headers], ["***", { "x-key": "***", "content-type": "application/json" }]);
  await ok(admin(fileToken("deploy"), "PUT /schedules/OrdersTick", masked));
  assert.deepEqual(await stored(), earlier);
  const elsewhere = await admin(fileToken("deploy"), "PUT /schedules/OrdersTick", { ...masked, target: "OrdersCart/a/put" });
  assert.match(elsewhere.text, /masked value/);
});

test("a client cannot pose as a schedule or a subscription", async () => {
  const forged = { "x-perdure-schedule": "OrdersTick", "x-perdure-schedule-time": "now", "kafka.topic": "OrdersTopic",
    "restate.subscription.id": orders.subscription, "x-other": "passed" };
  const seen = await ok(ingress(orders.token, "POST /OrdersApi/headers", {}, forged));
  assert.deepEqual(Object.keys(forged).filter((name) => name in seen), ["x-other"]);
  assert.equal(seen.authorization, undefined);
});

test("a job on everything ends only its team's work, and the audit log says so at any level", async () => {
  const earlier = await billing.snapshot();
  await ok(ingress(orders.token, `POST /restate/awakeables/${orders.awakeable}/resolve`, "woken"));
  const key = { "idempotency-key": "shared" };
  const theirs = await ok(admin(billing.token, "POST /jobs", { action: "resume", filter: "false" }, key));
  const job = await ok(admin(fileToken("operate"), "POST /jobs", { action: "kill", filter: "true" }, key));
  assert.notEqual(job.id, theirs.id);
  assert.deepEqual(job.services, ["Orders*"]);
  await eventually(() => rows(orders.token, "SELECT id FROM sys_invocation WHERE status != 'completed'"), (left) => left.length === 0);
  assert.deepEqual(await billing.snapshot(), earlier);

  await ok(admin(orders.token, "POST /services/OrdersCart/state", { object_key: "audited", new_state: { a: PAYLOAD } }));
  await ok(admin(orders.token, "POST /internal/invocations_batch_operations/purge", { invocation_ids: orders.invocations }));
  await ok(admin(orders.token, "POST /deployments", { uri: orders.uri, additional_headers: { "x-key": CREDENTIAL } }));
  const log = async () => nodes.map((node) => node.log).join("").replaceAll("\\", "");
  for (const event of ["audit.begun", "audit"]) {
    const lines = ['operate .*"action":"kill","filter":"true"', 'orders .*"object_key":"audited"',
      `orders .*/purge .*${orders.invocations.join('","')}`, 'orders .*"uri":"http.*code=\\*\\*\\*'];
    for (const line of lines) await eventually(log, (text) => new RegExp(`${event} port=admin user=${line}`).test(text));
  }
  assert.equal((await admin(fileToken("read"), `PATCH /invocations/${orders.invocations[0]}/kill`)).status, 403);
  await eventually(log, (text) => /audit port=admin user=read .*kill status=403/.test(text));
  assert.doesNotMatch(await log(), new RegExp(`${CREDENTIAL}|${PAYLOAD}`));
});

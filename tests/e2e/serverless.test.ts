// Lambda deployments and Google ID tokens, with the stock SDK's handlers behind the mocks of cloud.ts.
import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { zstdCompressSync } from "node:zlib";
import * as restate from "@restatedev/restate-sdk";
import { createEndpointHandler as lambdaHandler } from "@restatedev/restate-sdk/lambda";
import { cloudFacts, cloudFields, EMPTY_CLOUD_FORM } from "../../ui/src/model/serverless.ts";
import { ACCOUNT, arnOf, Cloud, type Event, lambdaError, type Reply, ROLE } from "./cloud.ts";
import { World } from "./harness.ts";

const services = [restate.object({
  name: "Notes",
  handlers: {
    add: async (ctx: restate.ObjectContext, text: string) => {
      const notes = ((await ctx.get<string>("notes")) ?? "") + (await ctx.run("copy", () => text));
      await ctx.sleep(1);
      ctx.set("notes", notes);
      return notes;
    },
    echo: async (_: restate.ObjectContext, text: string) => text,
    once: restate.createObjectHandler(
      { retryPolicy: { maxAttempts: 1, onMaxAttempts: "kill" } }, async (_: restate.ObjectContext, text: string) => text.length),
  },
})];
const logger = () => {};
const arn = arnOf("notes");

function sdkFunction(identityKeys?: string[]) {
  const handler = lambdaHandler({ services, identityKeys, logger });
  return async (event: Event): Promise<Reply> => ({ body: await handler(event, { awsRequestId: "1" }) });
}

async function deploymentRows(world: World, columns: string) {
  const response = await fetch(`http://127.0.0.1:${world.admin}/query`, {
    method: "POST", headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify({ query: `SELECT ${columns} FROM sys_deployment` }) });
  return (await response.json()).rows;
}

async function start(t: TestContext, more: (cloud: Cloud, folder: string) => Record<string, string> = () => ({})) {
  const [world, cloud] = [await World.make(), new Cloud()];
  await cloud.start();
  t.after(async () => {
    await world.end();
    cloud.stop();
    assert.deepEqual(cloud.mistakes, []);
    assert.doesNotMatch(world.log, /SECRET-/);
  });
  cloud.functions.set(arn, sdkFunction());
  const variables = { ...cloud.variables(world.folder), PERDURE_SHARDS: "1", ...more(cloud, world.folder) };
  await world.startServer(variables);
  const register = async (body: object) => {
    const response = await world.adminCall("POST", "/deployments", { force: true, ...body });
    assert.ok(response.status < 300, JSON.stringify(response.body));
    return `/deployments/${response.body.id}`;
  };
  const refuses = async (body: object, status: number, reason: RegExp, method = "POST", path = "/deployments") => {
    const response = await world.adminCall(method, path, body);
    assert.match(response.body.message, reason);
    assert.doesNotMatch(response.body.message, /SECRET-/);
    assert.equal(response.status, status);
  };
  const restart = () => world.killServer().then(() => world.startServer(variables));
  return { world, cloud, register, refuses, restart };
}

test("a function runs under its role, with signed requests, and after a restart", async (t) => {
  const { world, cloud, register, restart } = await start(t, (_, folder) => {
    const file = join(folder, "key.pem");
    writeFileSync(file, generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }));
    return { PERDURE_REQUEST_IDENTITY_PRIVATE_KEY_PEM_FILE: file };
  });
  cloud.functions.set(arn, sdkFunction([world.log.match(/publickeyv1_\w+/)![0]]));
  const path = await register({ arn, assume_role_arn: ROLE, additional_headers: { "x-stage": "blue" } });
  const { body: view } = await world.adminCall("GET", path);
  assert.deepEqual([view.type, view.arn, view.assume_role_arn, view.compression, view.uri], ["lambda", arn, ROLE, "Zstd", undefined]);

  assert.equal(await world.call("/Notes/a%20key/add", "é"), "é");
  assert.equal(cloud.issued, 1, "the role's credentials are cached");
  await restart();
  assert.equal(await world.call("/Notes/a%20key/add", "b"), "éb");
  assert.ok(cloud.invocations.every(({ identity, event }) => identity === ROLE && event.headers["x-stage"] === "blue"));

  cloud.revokeIssued();
  assert.equal(await world.call("/Notes/a%20key/add", "c"), "ébc");
  assert.equal(cloud.issued, 3);

  assert.deepEqual(await deploymentRows(world, "ty, endpoint, cloud_identity"), [{ ty: "lambda", endpoint: arn, cloud_identity: ROLE }]);
  const metrics = await (await fetch(`http://127.0.0.1:${world.node}/metrics`)).text();
  assert.match(metrics, /^perdure_serverless_credential_rejections\S* [1-9]/m);
});

test("an update keeps the role unless it names another function", async (t) => {
  const { world, cloud, register, refuses } = await start(t);
  const path = await register({ arn, assume_role_arn: ROLE });
  const patched = async (body: object) => (await world.adminCall("PATCH", path, body)).body;
  assert.equal((await patched({ additional_headers: { a: "b" } })).assume_role_arn, ROLE);
  cloud.functions.set(arnOf("next"), sdkFunction());
  const moved = await patched({ arn: arnOf("next") });
  assert.deepEqual([moved.arn, moved.assume_role_arn], [arnOf("next"), undefined]);
  assert.equal(await world.call("/Notes/k/echo", "x"), "x");
  assert.equal(cloud.invocations.at(-1)!.identity, "own");
  assert.equal((await patched({ assume_role_arn: ROLE })).assume_role_arn, ROLE);
  await refuses({ use_http_11: true }, 400, /does not apply to a Lambda/, "PATCH", path);
  const again = await world.adminCall("POST", "/deployments", { arn: arnOf("next"), assume_role_arn: `${ROLE}2` });
  assert.match(again.body.info[0].message, /Not applied: 'assume_role_arn'/);
});

test("a registration that cannot work says why", async (t) => {
  const { cloud, refuses } = await start(t);
  await refuses({ arn: arn.replace(":$LATEST", "") }, 400, /version or an alias/);
  await refuses({ arn: arn.replace("eu-west-1", "example.test/") }, 400, /no valid region/);
  await refuses({ arn, assume_role_arn: "invoker" }, 400, /'assume_role_arn'/);
  await refuses({ arn, auth: { GoogleIdToken: {} } }, 400, /'auth'/);
  await refuses({ arn, uri: cloud.url }, 400, /'arn'/);
  await refuses({ uri: arn }, 400, /not absolute/);
  await refuses({ arn: arnOf("missing") }, 500, /404 ResourceNotFoundException: Function not found/);
  await refuses({ arn, assume_role_arn: `${ROLE}2` }, 500, /AccessDenied.*trust policy/);
  const manifest = { protocolMode: "BIDI_STREAM", minProtocolVersion: 5, maxProtocolVersion: 6, services: [] };
  cloud.functions.set(arn, async () => ({ body: {
    statusCode: 200, headers: { "Content-Type": "application/vnd.restate.endpointmanifest.v3+json" }, body: JSON.stringify(manifest) } }));
  await refuses({ arn }, 500, /META0015/);
});

test("large payloads are compressed both ways, within Lambda's limit", async (t) => {
  const { world, cloud, register } = await start(t);
  await register({ arn });
  assert.equal(await world.call("/Notes/k/echo", "small"), "small");
  assert.equal(cloud.invocations.at(-1)!.event.headers["content-encoding"], undefined);
  const large = "0123456789".repeat(800_000);
  const echoes = await Promise.all(["a", "b", "c"].map((key) => world.call(`/Notes/${key}/echo`, large)));
  assert.ok(echoes.every((echo) => echo === large));
  assert.equal(cloud.invocations.at(-1)!.event.headers["content-encoding"], "zstd");

  const sent = cloud.invocations.length;
  await assert.rejects(world.call("/Notes/k/once", randomBytes(5_000_000).toString("base64")), /do not fit into Lambda's payload/);
  assert.equal(cloud.invocations.length, sent);
});

test("failures of the platform and of the function are explained", async (t) => {
  const { world, cloud, register } = await start(t);
  await register({ arn });
  const compressed = (event: Event, bytes: Buffer): Reply => ({ body: {
    statusCode: 200, isBase64Encoded: true, body: bytes.toString("base64"),
    headers: { "content-type": event.headers["content-type"], "content-encoding": "zstd" } } });
  const failures: [(event: Event) => Reply, RegExp][] = [
    [() => lambdaError(429, "TooManyRequestsException", "Rate Exceeded."), /429 TooManyRequestsException: Rate Exceeded/],
    [() => ({ headers: { "x-amz-function-error": "Unhandled" }, body: { errorType: "Sandbox.Timedout", errorMessage: "Task timed out" } }),
      /function failed: Sandbox.Timedout: Task timed out/],
    [() => ({ body: null }), /no valid 'statusCode'/],
    [() => ({ body: { statusCode: 200, isBase64Encoded: true, body: "?" } }), /not base64/],
    [() => ({ body: "x".repeat(8 << 20) }), /response exceeds/],
    [(event) => compressed(event, Buffer.from("plain text")), /cannot decompress/],
    [(event) => compressed(event, zstdCompressSync(randomBytes(100)).subarray(0, 8)), /truncated/],
  ];
  for (const [fail, reason] of failures) {
    cloud.functions.set(arn, async (event) => fail(event));
    await assert.rejects(world.call("/Notes/k/once", "x"), reason);
  }

  const works = sdkFunction();
  let throttles = 3;
  cloud.functions.set(arn, async (event) => (throttles-- > 0 ? failures[0][0](event) : works(event)));
  assert.equal(await world.call("/Notes/k/add", "once"), "once");
});

/** A service that records whose valid token each request carries, and refuses all others. */
async function cloudRun(t: TestContext, cloud: Cloud) {
  const handler = restate.createEndpointHandler({ services, logger });
  const callers: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    const caller = cloud.valid.get(String(request.headers["x-serverless-authorization"]).replace("Bearer ", ""));
    callers.push(caller);
    if (caller) handler(request, response);
    else response.writeHead(401).end();
  });
  server.on("session", (session) => session.on("error", () => {}));
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  t.after(() => void server.close());
  return { uri: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, callers };
}

for (const source of ["machine", "service_account", "authorized_user"] as const) {
  test(`Google ID tokens come from the source '${source}', directly or by impersonation`, async (t) => {
    const { world, cloud, register, refuses } = await start(t, (cloud, folder) =>
      ({ GOOGLE_APPLICATION_CREDENTIALS: source === "machine" ? "" : cloud.writeGoogleFile(folder, source) }));
    const { uri, callers } = await cloudRun(t, cloud);
    const direct = { uri: `${uri}/`, auth: { GoogleIdToken: {} } };
    if (source === "authorized_user") {
      await refuses(direct, 500, /impersonate_service_account/);
      assert.deepEqual(callers, []);
    } else {
      await register(direct);
      assert.equal(await world.call("/Notes/k/echo", "x"), "x");
      const caller = `${source === "machine" ? source : "key@project.iam.example"} for ${uri}`;
      assert.deepEqual([callers, cloud.issued], [[caller, caller], 1]);
    }
    await refuses({ uri, force: true, auth: { GoogleIdToken: { impersonate_service_account: "other@example.test" } } },
      500, /Permission denied to \*\*\*/);
    const auth = { GoogleIdToken: { impersonate_service_account: ACCOUNT, audience: "https://notes.example" } };
    const path = await register({ uri, auth });
    assert.deepEqual((await world.adminCall("GET", path)).body.auth, auth);
    assert.deepEqual(await deploymentRows(world, "cloud_identity, token_audience"), [{ cloud_identity: ACCOUNT, token_audience: "https://notes.example" }]);
    assert.equal(await world.call("/Notes/k/add", "x"), "x");
    assert.equal(callers.at(-1), `${ACCOUNT} for https://notes.example`);
  });
}

test("a token is replaced when refused, and goes only to its deployment", async (t) => {
  // The mock records a mistake if it is used as a proxy.
  const { world, cloud, register, refuses } = await start(t, (cloud) => ({ PERDURE_HTTP_PROXY: cloud.url }));
  const [first, second] = [await cloudRun(t, cloud), await cloudRun(t, cloud)];
  const auth = { GoogleIdToken: {} };
  const path = await register({ uri: first.uri, auth });
  cloud.revokeIssued();
  assert.equal(await world.call("/Notes/k/echo", "x"), "x");
  assert.equal(cloud.issued, 2);
  assert.match(world.log, /refused a request with a Google ID token: HTTP 401/);

  assert.equal((await world.adminCall("PATCH", path, { uri: second.uri })).status, 200);
  assert.deepEqual(second.callers, [`machine for ${second.uri}`]);

  await refuses({ uri: "http://notes.invalid", auth }, 400, /only over https/);
  await refuses({ uri: first.uri, auth, additional_headers: { "X-Serverless-Authorization": "a" } }, 400, /carries the token/);
  await refuses({ uri: first.uri, auth: { GoogleIdToken: { workload_identity_provider: "p" } } }, 400, /not supported/);
});

test("the console shows what its form has registered", async (t) => {
  const { world, cloud, register } = await start(t);
  const shown = async (fields: object) =>
    Object.values(cloudFacts((await world.adminCall("GET", await register(fields))).body)).filter(Boolean);
  const form = { ...EMPTY_CLOUD_FORM, role: ROLE, google: true, account: ACCOUNT };
  assert.deepEqual(await shown(cloudFields(` ${arn} `, form)), [ROLE, "Zstd"]);
  const { uri } = await cloudRun(t, cloud);
  assert.deepEqual(await shown({ uri, ...cloudFields(uri, form) }), [uri, ACCOUNT]);
});

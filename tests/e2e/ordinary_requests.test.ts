// Requests as clients, proxies and people really send them.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import * as restate from "@restatedev/restate-sdk";
import { listen, worldOf } from "./endpoint.ts";
import { eventually } from "./harness.ts";

const JSON_TYPE = { "content-type": "application/json" };

async function serve(t: TestContext, settings: Record<string, string> = {}) {
  const seen = { order: [] as number[], awakeables: [] as string[], fails: true };
  const list = restate.object({
    name: "List",
    handlers: { add: async (_: restate.ObjectContext, number: number) => void seen.order.push(number) },
  });
  const desk = restate.service({
    name: "Desk",
    handlers: {
      headers: async (ctx: restate.Context) => Object.fromEntries(ctx.request().headers),
      spread: async (ctx: restate.Context) => {
        for (let i = 0; i < 30; i++) ctx.objectSendClient(list, "k").add(i, restate.rpc.sendOpts({ delay: 3000 }));
      },
      approve: async (ctx: restate.Context) => {
        const approval = ctx.awakeable<string>();
        await ctx.run("ask", () => void seen.awakeables.push(approval.id));
        const answer = await approval.promise;
        await ctx.run("pay", () => {
          if (seen.fails) throw new restate.TerminalError("no credit");
        });
        return answer;
      },
    },
  });
  const handler = restate.createEndpointHandler({ services: [list, desk], logger: () => {} });
  const uri = `http://127.0.0.1:${await listen(t, http2.createServer(handler))}`;
  const world = await worldOf(t);
  await world.startServer(settings);
  await world.adminCall("POST", "/deployments", { uri });
  return { world, seen, uri };
}

/** Sends the header lines as they are. Node writes them as Latin-1. */
async function post(port: number, path: string, lines: string[], body: string | Buffer = "1") {
  const headers = ["host", "localhost", "content-length", String(body.length), ...lines];
  const request = http.request({ port, host: "127.0.0.1", path, method: "POST", headers, agent: false });
  const [response] = (await once(request.end(Buffer.from(body)), "response")) as [http.IncomingMessage];
  return { status: response.statusCode, text: Buffer.concat(await response.toArray()).toString() };
}
const JSON_LINE = ["content-type", "application/json"];

test("a base URL may end with a slash, on every port", async (t) => {
  const { world } = await serve(t);
  const { ingress_endpoint: base } = (await world.adminCall("GET", "//version")).body;
  assert.equal((await fetch(`${base}/Desk/headers`, { method: "POST", headers: JSON_TYPE, body: "1" })).status, 200);
  assert.equal((await fetch(`${base}/restate/health`)).status, 200);
  assert.equal((await world.adminCall("GET", "//v3/deployments")).status, 200);
  assert.equal((await fetch(`http://127.0.0.1:${world.node}//health`)).status, 200);
});

test("with port 0, the admin API advertises the port that the ingress got", async (t) => {
  const world = await worldOf(t);
  const { file, args } = world.command();
  args[args.indexOf("--ingress") + 1] = "127.0.0.1:0";
  world.server = spawn(file, args, { stdio: "ignore" });
  const { body } = await eventually(() => world.adminCall("GET", "/version"), Boolean);
  assert.equal((await fetch(`${body.ingress_endpoint}restate/health`)).status, 200);
});

test("an idempotency key that is empty or ambiguous is refused", async (t) => {
  const { world } = await serve(t);
  for (const values of [[""], ["a", "b"]]) {
    const lines = [...JSON_LINE, ...values.flatMap((value) => ["idempotency-key", value])];
    const { status, text } = await post(world.ingress, "/Desk/headers", lines);
    assert.deepEqual([status, text.includes("idempotency-key")], [400, true]);
  }
});

test("an encoded body is refused wherever a body is read", async (t) => {
  const { world, seen } = await serve(t);
  await world.call("/Desk/approve/send");
  await eventually(async () => seen.awakeables.length, Boolean);
  for (const [port, path] of [
    [world.ingress, "/List/k/add/send"],
    [world.ingress, `/restate/awakeables/${seen.awakeables[0]}/resolve`],
    [world.ingress, "/restate/lookup"],
    [world.admin, "/console/call/List/k/add"],
    [world.admin, "/deployments"],
    [world.node, "/cluster/pause"],
  ] as const) {
    const { status, text } = await post(port, path, [...JSON_LINE, "content-encoding", "GZip"], gzipSync("1"));
    assert.deepEqual([path, status, text.includes("content-encoding")], [path, 415, true]);
  }
  assert.equal((await post(world.ingress, "/List/k/add", [...JSON_LINE, "content-encoding", "identity"])).status, 200);
});

test("headers reach the handler in any encoding, case and number", async (t) => {
  const { world } = await serve(t);
  const { status, text } = await post(world.ingress, "/Desk/headers", [
    ...["Content-Type", "Application/JSON ; Charset=UTF-8"],
    ...["cf-ipcity", Buffer.from("São Paulo").toString("latin1"), "x-city", "São Paulo", "idempotency-key", "é"],
    ...["x-forwarded-for", "192.0.2.1", "X-Forwarded-For", "192.0.2.2", "cookie", "a=1", "cookie", "b=2"],
  ]);
  assert.equal(status, 200, text);
  const got = JSON.parse(text);
  assert.deepEqual(
    [got["cf-ipcity"], got["x-city"], got["x-forwarded-for"], got.cookie],
    ["São Paulo", "São Paulo", "192.0.2.1, 192.0.2.2", "a=1; b=2"],
  );
  const lines = ["content-type", "Application/JSON", "accept", "Application/JSON; charset=utf-8"];
  assert.equal((await post(world.admin, "/query", lines, '{"query": "select 1 as n"}')).text, '{"rows":[{"n":1}]}');
});

test("attaches that time out do not end their connection", async (t) => {
  const { world } = await serve(t);
  const { invocationId } = await world.call<{ invocationId: string }>("/Desk/approve/send");
  const session = http2.connect(world.ingressUrl).on("error", () => {});
  t.after(() => session.destroy());
  for (let round = 0; round < 14 && !session.destroyed; round++) {
    const attach = () => session.request({ ":path": `/restate/attach/${invocationId}` }).on("error", () => {});
    const streams = Array.from({ length: 150 }, attach);
    await once(session.request({ ":path": "/restate/health" }).resume(), "close");
    await new Promise((wake) => setTimeout(wake, 50));
    streams.forEach((stream) => stream.close(http2.constants.NGHTTP2_CANCEL));
  }
  assert.equal((await once(session.request({ ":path": "/restate/health" }), "response"))[0][":status"], 200);
});

test("sends to one object with the same delay run in order", async (t) => {
  const { world, seen } = await serve(t);
  await world.call("/Desk/spread");
  await eventually(async () => seen.order.length, (count) => count === 30);
  assert.deepEqual(seen.order, [...Array(30).keys()]);
});

test("a repeated send has the execution time of the first, also when that has completed", async (t) => {
  const { world } = await serve(t);
  type Sent = { executionTime: string; invocationId: string };
  const send = () => world.call<Sent>("/List/k/add/send?delay=300ms", 1, { "idempotency-key": "once" });
  const first = await send();
  assert.equal((await send()).executionTime, first.executionTime);
  await fetch(`${world.ingressUrl}/restate/attach/${first.invocationId}`);
  assert.equal((await send()).executionTime, first.executionTime);
});

test("a restart from a step gets the answer to its awakeable", { timeout: 30_000 }, async (t) => {
  const { world, seen } = await serve(t);
  const { invocationId } = await world.call<{ invocationId: string }>("/Desk/approve/send");
  const steps = `select index from sys_journal where id = '${invocationId}' and index = 2`;
  const lines = [...JSON_LINE, "accept", "application/json"];
  await eventually(() => post(world.admin, "/query", lines, JSON.stringify({ query: steps })), ({ text }) => text.includes("2"));
  await world.call(`/restate/awakeables/${seen.awakeables[0]}/resolve`, "yes");
  assert.equal((await fetch(`${world.ingressUrl}/restate/attach/${invocationId}`)).status, 500);
  seen.fails = false;
  const { body } = await world.adminCall("PATCH", `/invocations/${invocationId}/restart-as-new?from=1`);
  assert.equal(await (await fetch(`${world.ingressUrl}/restate/attach/${body.new_invocation_id}`)).json(), "yes");
});

test("routing headers tell deployments at one URI apart", async (t) => {
  const { world, uri } = await serve(t, { PERDURE_DEPLOYMENT_ROUTING_HEADERS: "X-Version" });
  const register = async (additional_headers: object, force = false) =>
    (await world.adminCall("POST", "/deployments", { uri, additional_headers, force })).body.id;
  const [blue, green] = [await register({ "x-version": "blue" }), await register({ "X-VERSION": "green" })];
  assert.equal(await register({ "x-version": "blue", "x-other": "1" }), blue);
  assert.equal(await register({ "x-version": "green" }, true), green);
  assert.equal((await world.adminCall("GET", "/deployments")).body.deployments.length, 3);
});

test("the OpenAPI document has the export, which every version serves", async (t) => {
  const { world } = await serve(t);
  assert.ok((await world.adminCall("GET", "/openapi")).body.paths["/export"].post);
  assert.match((await post(world.admin, "/v4/export", [], "")).text, /^{"cluster":/);
});

test("a Kafka address may have a prefix, which must agree with the settings", { timeout: 30_000 }, async (t) => {
  const { world } = await serve(t);
  const add = async (name: string, properties: object) => {
    const { status, body } = await world.adminCall("POST", "/kafka-clusters", { name, properties });
    return `${status} ${body.message ?? ""}`;
  };
  const address = (prefix: string) => ({ "bootstrap.servers": `${prefix}127.0.0.1:${world.servicesPort}` });
  assert.match(await add("a", address("SASL_SSL://")), /^400 .*sasl.mechanism/);
  assert.match(await add("b", { ...address("SASL_SSL://"), "security.protocol": "SSL" }), /^400 .*contradicts/);
  assert.match(await add("c", address("https://")), /^400 .*unknown prefix/);
  assert.match(await add("d", address("ann:secret@")), /^400 (?!.*secret).*user name/);

  const firstBytes = Promise.withResolvers<Buffer>();
  const broker = net.createServer((socket) => socket.once("data", firstBytes.resolve));
  const login = { "sasl.mechanism": "PLAIN", "sasl.username": "ann", "sasl.password": "secret" };
  assert.match(await add("e", { "bootstrap.servers": `SASL_SSL://127.0.0.1:${await listen(t, broker)}/`, ...login }), /^201/);
  await world.adminCall("POST", "/subscriptions", { source: "kafka://e/t", sink: "service://Desk/headers" });
  assert.equal((await firstBytes.promise)[0], 0x16, "it starts a TLS handshake");
});

// A service with several replicas behind a TCP balancer, as a Kubernetes Service is.
import assert from "node:assert/strict";
import http2 from "node:http2";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { echo, listen, worldOf } from "./endpoint.ts";
import { eventually } from "./harness.ts";

async function balanced(t: TestContext) {
  const ports: number[] = [];
  const calls: number[] = [];
  const spoiled = new Set<unknown>();
  const sessions: unknown[] = [];
  async function addReplica() {
    const [handler, index] = [echo(), calls.push(0) - 1];
    const server = http2.createServer((request, response) => {
      request.stream.on("error", () => {});
      if (spoiled.has(request.stream.session)) return request.stream.close(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM);
      calls[index]++;
      setTimeout(() => handler(request, response), 20);
    });
    ports.push(await listen(t, server.on("session", (session) => sessions.push(session))));
  }
  for (let i = 0; i < 4; i++) await addReplica();
  let turn = 0;
  const balancer = net.createServer((client) => {
    const replica = net.connect(ports[turn++ % ports.length], "127.0.0.1").on("error", () => client.destroy());
    client.on("close", () => replica.destroy()).pipe(replica).pipe(client);
  });
  const world = await worldOf(t);
  await world.startServer({ PERDURE_RETRY_MAX_INTERVAL: "200ms" });
  await world.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${await listen(t, balancer)}` });
  const round = () => Promise.all(Array.from({ length: 60 }, () => world.call("/Echo/call", "x")));
  return { calls, addReplica, round, spoilConnections: () => sessions.forEach((session) => spoiled.add(session)) };
}

test("busy callers reach every replica, and later a new one", { timeout: 200_000 }, async (t) => {
  const { calls, addReplica, round } = await balanced(t);
  for (let i = 0; i < 20; i++) await round();
  assert.ok(Math.min(...calls) >= 60, `of 1,200 calls, the replicas got ${calls}`);
  await addReplica();
  await eventually(round, () => calls[4] >= 60, 120);
});

test("connections on which every stream is reset are replaced", { timeout: 60_000 }, async (t) => {
  const { round, spoilConnections } = await balanced(t);
  await round();
  spoilConnections();
  assert.equal((await round()).length, 60);
});

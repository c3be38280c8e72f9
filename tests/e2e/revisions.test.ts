// What a new revision keeps of its service's privacy and patches, and what its errors may show.
import assert from "node:assert/strict";
import http2 from "node:http2";
import { after, before, test, type TestContext } from "node:test";
import { listen } from "./endpoint.ts";
import { eventually, World } from "./harness.ts";

let world: World;
before(async () => {
  world = await World.make();
  await world.startServer();
});
after(() => world.end());

const CREDENTIALS = { query: "?code=KEY/of+the%2Fquery0123==", additional_headers: { authorization: "Bearer KEY-of-the-header" } };

/** Registers an endpoint that describes the service, and rejects every other request by repeating it. */
async function register(t: TestContext, service: object, { query = "", ...options }: Record<string, unknown> = {}) {
  const server = http2.createServer((request, response) => {
    if (request.url.startsWith("/discover") && !request.headers["x-reject"]) {
      const services = [{ ty: "SERVICE", handlers: [{ name: "a" }, { name: "b" }], ...service }];
      response.writeHead(200, { "content-type": "application/vnd.restate.endpointmanifest.v4+json" });
      response.end(JSON.stringify({ protocolMode: "BIDI_STREAM", minProtocolVersion: 5, maxProtocolVersion: 6, services }));
    } else {
      response.writeHead(308, { location: `https://elsewhere.test${request.url}` });
      response.end(`${encodeURIComponent(request.url)} has the wrong key ${request.headers.authorization?.slice(7)}`);
    }
  });
  const { body } = await world.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${await listen(t, server)}/${query}`, ...options });
  return { ...body, info: (body.info ?? []).map(({ message }: { message: string }) => message).join("\n") };
}
const patch = async (name: string, body: object) => assert.equal((await world.adminCall("PATCH", `/services/${name}`, body)).status, 200);
const service = async (name: string) => (await world.adminCall("GET", `/services/${name}`)).body;

test("a service that was patched to be private stays so until a patch opens it", async (t) => {
  const name = "Patched";
  await register(t, { name });
  await patch(name, { public: false });
  for (const revision of [{ name }, { name, ingressPrivate: false }]) {
    assert.match((await register(t, revision)).info, /stays private/);
    assert.equal((await fetch(`${world.ingressUrl}/${name}/a/send`, { method: "POST" })).status, 400);
  }
  await patch(name, { public: true });
  await register(t, { name });
  assert.equal((await service(name)).public, true);
});

test("a service that is private in its code stays so until a revision says otherwise", async (t) => {
  const name = "Declared";
  await register(t, { name, ingressPrivate: true });
  await register(t, { name });
  assert.equal((await service(name)).public, false);
  assert.match((await register(t, { name, ingressPrivate: false })).info, /makes private handlers public.*: a, b/);
  assert.equal((await service(name)).public, true);
});

test("a revision names the single handler that it makes public", async (t) => {
  const name = "Partly";
  await register(t, { name, handlers: [{ name: "a" }, { name: "b", ingressPrivate: true }] });
  assert.match((await register(t, { name })).info, /makes private handlers public.*: b\./);
});

test("a private canary closes its service only when it gets all traffic", async (t) => {
  const name = "Canary";
  await register(t, { name });
  const { id } = await register(t, { name, ingressPrivate: true }, { traffic_percent: 10 });
  assert.equal((await service(name)).public, true);
  assert.equal((await world.adminCall("PUT", `/deployments/${id}/traffic`, { percent: 100 })).status, 200);
  assert.equal((await service(name)).public, false);
});

test("a revision names the patches that it resets, and keeps those that ask for it", async (t) => {
  const name = "Tuned";
  await register(t, { name });
  await patch(name, { abort_timeout: "7m" });
  await patch(name, { inactivity_timeout: "7m", keep: true });
  assert.match((await register(t, { name })).info, /resets the patched abort_timeout\./);
  const options = await service(name);
  assert.deepEqual([options.abort_timeout === "7m", options.inactivity_timeout], [false, "7m"]);
});

test("an error that quotes the deployment's response masks its credentials", async (t) => {
  const rejected = await register(t, {}, { ...CREDENTIALS, additional_headers: { ...CREDENTIALS.additional_headers, "x-reject": "1" } });
  await register(t, { name: "Echoing" }, CREDENTIALS);
  await fetch(`${world.ingressUrl}/Echoing/a/send`, { method: "POST" });
  const logged = await eventually(async () => world.log, (log) => log.includes("has the wrong key"));
  for (const text of [rejected.message, logged]) {
    assert.match(text, /elsewhere\.test.*has the wrong key \*\*\*/);
    assert.doesNotMatch(text, /query0123|KEY-of-the-header/);
  }
});

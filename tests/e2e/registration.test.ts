// What a registration says reaches the deployment, or is refused by name.
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import http2 from "node:http2";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { certificate, echo, listen, worldOf } from "./endpoint.ts";

test("a signed service is called under its prefix, with its query and host", async (t) => {
  const world = await worldOf(t);
  const file = join(world.folder, "key.pem");
  writeFileSync(file, generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }));
  await world.startServer({ PERDURE_REQUEST_IDENTITY_PRIVATE_KEY_PEM_FILE: file });
  const seen: string[] = [];
  const server = http2.createServer(echo({ identityKeys: [world.log.match(/publickeyv1_\w+/)![0]] }));
  server.on("request", (request) => seen.push(request.authority + request.url));
  const uri = `http://127.0.0.1:${await listen(t, server)}/api/restate?stage=blue`;

  const { status, body } = await world.adminCall("POST", "/deployments", { uri, additional_headers: { Host: "blue" } });
  assert.equal(status, 201, JSON.stringify(body));
  assert.equal(await world.call("/Echo/call", "hi"), "hi");
  assert.deepEqual(seen, ["blue/api/restate/discover?stage=blue", "blue/api/restate/invoke/Echo/call?stage=blue"]);
  assert.equal((await world.adminCall("GET", `/deployments/${body.id}`)).body.uri, uri);
});

test("the query of a URI selects the deployment behind a gateway", async (t) => {
  const world = await worldOf(t);
  const blue = echo();
  const gateway = http2.createServer((request, response) =>
    request.url.endsWith("?stage=blue") ? blue(request, response) : response.writeHead(404).end());
  await world.startServer();
  await world.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${await listen(t, gateway)}/api?stage=blue` });
  assert.equal(await world.call("/Echo/call", "hi"), "hi");
});

test("a dropped TLS connection does not downgrade a deployment to HTTP/1.1", async (t) => {
  const world = await worldOf(t);
  const { file, tls } = certificate(world);
  const behind = await listen(t, http2.createSecureServer({ ...tls, allowHTTP1: true }, echo()));
  let connections = 0;
  const port = await listen(t, createServer((client) => {
    if (++connections === 1) return void client.destroy();
    client.pipe(connect(behind, "127.0.0.1").on("error", () => {})).pipe(client);
  }));
  await world.startServer({ SSL_CERT_FILE: file });
  const { body } = await world.adminCall("POST", "/deployments", { uri: `https://127.0.0.1:${port}` });
  assert.equal((await world.adminCall("GET", `/deployments/${body.id}`)).body.http_version, "HTTP/2.0");
});

test("fields that would have no effect are named", async (t) => {
  const world = await worldOf(t);
  const uri = `http://127.0.0.1:${await listen(t, http2.createServer(echo()))}`;
  await world.startServer();
  const { body: { id } } = await world.adminCall("POST", "/deployments", { uri, auth: null, metadata: { team: "a" } });
  for (const [method, path, field] of [
    ["POST", "/deployments", "dryRun"], ["POST", "/deployments", "assume_role_arn"],
    ["PATCH", `/deployments/${id}`, "metadata"], ["PATCH", `/deployments/${id}`, "auth"],
    ["PUT", `/v2/deployments/${id}`, "breaking"],
  ]) {
    const { status, body } = await world.adminCall(method, path, { uri, [field]: true });
    assert.equal(status, 400, `${method} ${field}`);
    assert.match(body.message, new RegExp(`'${field}'`));
  }

  // A newer client's fields, defaults of generated clients, and an echo of the stored value are no errors.
  const newer = await world.adminCall("POST", "/deployments", { uri, region: "eu", overwrite: false, arn: "" });
  assert.deepEqual([newer.status, newer.body.info.slice(1)], [200, [{ message: "Unknown fields, not applied: 'region'" }]]);
  assert.equal((await world.adminCall("PATCH", `/deployments/${id}`, { uri, metadata: { team: "a" } })).status, 200);

  const additional_headers = { "x-stage": "blue" };
  const again = await world.adminCall("POST", "/deployments", { uri, additional_headers });
  assert.match(again.body.info[0].message, /Not applied: 'additional_headers'/);
  const stored = async () => (await world.adminCall("GET", `/deployments/${id}`)).body.additional_headers;
  await world.adminCall("PUT", `/v2/deployments/${id}`, { uri, additional_headers, dry_run: true });
  assert.equal(await stored(), undefined);
  await world.adminCall("PUT", `/v2/deployments/${id}`, { uri, additional_headers });
  assert.deepEqual(await stored(), additional_headers);
});

test("a retry factor below 1 is accepted, and the response says that delays stay constant", async (t) => {
  const world = await worldOf(t);
  const server = http2.createServer(echo({ defaultServiceOptions: { retryPolicy: { exponentiationFactor: 0.5 } } }));
  await world.startServer();
  const { status, body } = await world.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${await listen(t, server)}` });
  assert.equal(status, 201);
  assert.match(body.info[0].message, /'retryPolicyExponentiationFactor' of service 'Echo' is below 1/);
});

test("new invocations use protocol V7 unless it is switched off", async (t) => {
  const world = await worldOf(t);
  let type = "";
  const server = http2.createServer(echo()).on("request", (request) => (type = request.headers["content-type"]!));
  const uri = `http://127.0.0.1:${await listen(t, server)}`;
  for (const [settings, version] of [[{}, 7], [{ PERDURE_PROTOCOL_V7: "false" }, 6]] as const) {
    await world.startServer(settings);
    await world.adminCall("POST", "/deployments", { uri });
    await world.call("/Echo/call", "hi");
    assert.equal(type, `application/vnd.restate.invocation.v${version}`);
    assert.equal((await world.adminCall("GET", "/version")).body.features.protocol_v7, version === 7);
    await world.killServer();
  }
});

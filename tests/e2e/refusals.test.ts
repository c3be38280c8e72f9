// What the server refuses, and what it survives: each with words that help.
import assert from "node:assert/strict";
import { createServer, Server } from "node:http";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { eventually, tryToServe as run, World } from "./harness.ts";

let world: World;

const somewhere = (name: string) => ["--data-dir", join(world.folder, name), "--ingress", "127.0.0.1:0",
  "--admin", "127.0.0.1:0", "--node", "127.0.0.1:0"];

// Each server that is refused has a folder of its own.
describe("a server", { concurrency: true }, () => {
  before(async () => { world = await World.start(); });
  after(async () => world?.end());

  test("a port in use is named, and the server does not start", async () => {
    const { code, text } = await run([...somewhere("second").slice(0, 2), "--ingress", `127.0.0.1:${world.ingress}`,
      "--admin", "127.0.0.1:0", "--node", "127.0.0.1:0"]);
    assert.notEqual(code, 0);
    assert.match(text, new RegExp(String(world.ingress)));
    assert.match(text, /in use/);
  });

  test("so is the port for other nodes", async () => {
    const { code, text } = await run([...somewhere("third").slice(0, 6), "--node", `127.0.0.1:${world.node}`,
      "--shards", "2"]);
    assert.equal(code, 69);
    assert.match(text, new RegExp(`${world.node}.*in use`));
  });

  test("a port that its roles do not need may be in use", async () => {
    const { code, text } = await run([...somewhere("roles").slice(0, 4), "--admin", `127.0.0.1:${world.admin}`,
      "--node", "127.0.0.1:0", "--roles", "metadata,log,worker,ingress"]);
    assert.match(text, /^ready /m);
    assert.equal(code, 0);
  });

  test("who keeps the metadata does not drop that role", async () => {
    const without = [...somewhere("keeper"), "--roles", "log,worker,ingress,admin"];
    const alone = await run(without);
    assert.equal(alone.code, 65);
    assert.match(alone.text, /the node that creates a cluster needs the metadata role/);
    assert.match((await run(somewhere("keeper"))).text, /^ready /m);
    const later = await run(without);
    assert.equal(later.code, 65);
    assert.match(later.text, /this node is a member of the metadata group/);
  });

  // The supervisor gives up on a server that ends with 65: after a power cut its network may come late.
  test("an address that is not there may come later", async () => {
    const { code, text } = await run([...somewhere("fourth").slice(0, 2), "--ingress", "203.0.113.1:8080",
      ...somewhere("fourth").slice(4)]);
    assert.equal(code, 74);
    assert.match(text, /203\.0\.113\.1:8080/);
  });

  test("a data directory serves one process at a time", async () => {
    const { code, text } = await run(["--data-dir", join(world.folder, "data"), ...somewhere("x").slice(2)]);
    assert.notEqual(code, 0);
    assert.match(text, /lock|in use|another/i);
  });

  test("a data directory of another version is refused and left alone", async () => {
    const there = somewhere("older");
    assert.match((await run(there)).text, /^ready /m);
    const find = (path: string): string[] => readdirSync(path, { withFileTypes: true }).flatMap((entry) =>
      entry.isDirectory() ? find(join(path, entry.name)) : [join(path, entry.name)]);
    const marker = find(there[1]).find((file) => /marker|storage/i.test(file))!;
    assert.ok(marker, "there is a storage marker");
    writeFileSync(marker, "not a marker of ours");
    const { code, text } = await run(there);
    assert.notEqual(code, 0);
    assert.match(text, /marker/i);
    assert.equal(readFileSync(marker, "utf8"), "not a marker of ours");
  });

  test("a body of exactly the limit is taken, and one byte more is refused before it is sent", async () => {
    const limit = 32 * 1024 * 1024;
    const post = (bytes: number) => fetch(`${world.ingressUrl}/Greeter/length`, {
      method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify("x".repeat(bytes - 2)) });
    const taken = await post(limit);
    assert.equal(await taken.text(), String(limit - 2));
    assert.equal(taken.status, 200);
    const refused = await post(limit + 1);
    assert.equal(refused.status, 413);
    assert.equal(await refused.text(), "length limit exceeded");
    assert.equal(refused.headers.get("x-restate-error-source"), null);
  });

  test("limits that contradict each other are refused at the start", async () => {
    const { code, text } = await run([...somewhere("limits"), "--request-bytes-max", "48MiB"]);
    assert.equal(code, 64);
    assert.match(text, /segment-bytes/);
    assert.match(text, /84MiB/);
  });

  // A record that no other node can be sent would stop its partition.
  test("requests that do not fit between nodes are refused at the start", async () => {
    const { code, text } = await run([
      ...somewhere("frames"), "--request-bytes-max", "60MiB", "--segment-bytes", "256MiB"]);
    assert.equal(code, 64);
    assert.match(text, /59MiB/);
  });

  test("an unknown setting is refused, and the nearest known one is named", async () => {
    const flag = await run(["--ingres", "127.0.0.1:0"]);
    assert.notEqual(flag.code, 0);
    assert.match(flag.text, /ingress/);
    const file = join(world.folder, "bad.toml");
    writeFileSync(file, 'cluster-nam = "x"\n');
    const config = await run([...somewhere("cfg"), "--config", file]);
    assert.notEqual(config.code, 0);
    assert.match(config.text, /cluster-nam\b/);
    assert.match(config.text, /cluster-name/);
    const env = await run(somewhere("env"), { PERDURE_PARTITION: "4" });
    assert.notEqual(env.code, 0);
    assert.match(env.text, /PERDURE_PARTITIONS/);
  });

  test("a handler that speaks nonsense is retried, and the server stays up", async () => {
    // Over HTTP/1.1, so that the nonsense gets past the framing and into the protocol.
    let calls = 0;
    const liar: Server = createServer((request, response) => {
      if (request.url === "/discover") {
        response.setHeader("content-type", "application/vnd.restate.endpointmanifest.v1+json");
        response.end(JSON.stringify({ protocolMode: "REQUEST_RESPONSE", minProtocolVersion: 5, maxProtocolVersion: 6,
          services: [{ name: "Liar", ty: "SERVICE", handlers: [{ name: "lie" }] }] }));
        return;
      }
      ++calls;
      response.setHeader("content-type", request.headers["content-type"]!);
      response.end(Buffer.from(calls % 2 ? "complete nonsense that is no frame" : "\x00\x03\x00\x00\xff\xff\xff\xff", "latin1"));
    });
    const port = await new Promise<number>((up) => liar.listen(0, "127.0.0.1", () => up((liar.address() as { port: number }).port)));
    const registered = await world.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${port}`, use_http_11: true });
    assert.equal(registered.status, 201, JSON.stringify(registered.body));
    const sent = await world.call<{ invocationId: string }>("/Liar/lie/send");
    await eventually(async () => calls, (n) => n >= 2);
    assert.equal(await world.call("/Greeter/greet", "still here"), "Hello still here!");
    assert.equal((await world.adminCall("PATCH", `/invocations/${sent.invocationId}/kill`)).status, 200);
    liar.closeAllConnections();
    liar.close();
  });

  test("an endpoint that is not there cannot be registered, and the answer says why", async () => {
    const { status, body } = await world.adminCall("POST", "/deployments", { uri: "http://127.0.0.1:1" });
    assert.equal(status, 500);
    assert.match(body.message, /META0003/);
  });
});

// JWTs of a real issuer on both ports: what is refused, key rotation, and an outage.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { eventually, World } from "./harness.ts";
import { Issuer } from "./issuer.ts";

let world: World, issuer: Issuer;
const rolesFile = () => join(world.folder, "roles");
const startServer = () => world.startServer({ ...issuer.environment(rolesFile()), PERDURE_SHARDS: "2" });

async function send(url: string, token: string, body?: unknown) {
  const response = await fetch(url, {
    method: body === undefined ? "GET" : "POST",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  return { status: response.status, text: await response.text() };
}
const greet = (token: string) => send(`${world.ingressUrl}/Greeter/greet`, token, "Ann");
const admin = (path: string, token: string, body?: unknown) => send(`http://127.0.0.1:${world.admin}${path}`, token, body);
const metrics = async () => (await fetch(`http://127.0.0.1:${world.node}/metrics`)).text();

before(async () => {
  [world, issuer] = await Promise.all([World.make(), Issuer.start()]);
  writeFileSync(rolesFile(), "groups=ops admin\ngroups=orders invoke:Greeter\n");
  await Promise.all([startServer(), world.startServices()]);
  const uri = `http://127.0.0.1:${world.servicesPort}`;
  assert.equal((await admin("/deployments", await issuer.token("ops"), { uri })).status, 201);
});
after(() => Promise.all([world?.end(), issuer?.stop()]));

test("a token has the roles that its claims map to", async () => {
  const [orders, strangers] = await Promise.all([issuer.token("orders"), issuer.token("strangers")]);
  assert.deepEqual(await greet(orders), { status: 200, text: '"Hello Ann!"' });
  assert.equal((await send(`${world.ingressUrl}/Counter/a/add`, orders, 1)).status, 403);
  assert.equal((await admin("/services", orders)).status, 403);
  assert.equal((await greet(strangers)).status, 403);
  assert.match(world.log, /audit port=admin user=ops .* status=201 .* subject=ops/);
});

test("a token is refused with the reason", async () => {
  const now = Date.now() / 1000;
  const [header, payload, signature] = issuer.signed({}).split(".");
  const withAlgorithm = (alg: string) => issuer.signed({}, { alg }).split(".").slice(0, 2).join(".");
  const publicKeys = await (await fetch(`${issuer.url}/jwks`)).text();
  const keyed = createHmac("sha256", publicKeys).update(withAlgorithm("HS256")).digest("base64url");
  const refused: [string, RegExp][] = [
    [await issuer.token("ops", "https://another.test"), /audience/],
    [issuer.signed({ iss: `${issuer.url}/other` }), /issuer is not/],
    [issuer.signed({ exp: now - 60 }), /expired at/],
    [issuer.signed({ exp: undefined }), /no expiry/],
    [issuer.signed({ nbf: now + 600 }), /not valid yet/],
    [issuer.signed({}, { typ: "logout+jwt" }), /type/],
    [issuer.signed({}, { kid: "unknown" }), /none of the issuer's keys/],
    [`${withAlgorithm("none")}.`, /algorithm/],
    [`${withAlgorithm("HS256")}.${keyed}`, /algorithm/],
    [`${header}.${issuer.signed({ sub: "other" }).split(".")[1]}.${signature}`, /none of the issuer's keys/],
    [`${header}.${payload}.`, /none of the issuer's keys/],
  ];
  assert.equal((await greet(`${header}.${payload}.${signature}`)).status, 200);
  for (const [token, reason] of refused) {
    for (const { status, text } of await Promise.all([greet(token), admin("/services", token)])) {
      assert.equal(status, 401, text);
      assert.match(text, reason);
    }
  }
});

test("a cached token expires, and follows a change of the roles", async () => {
  const leeway = 30;
  const brief = issuer.signed({ exp: Date.now() / 1000 - leeway + 5 });
  await eventually(() => greet(brief), ({ text }) => text.includes("expired at"));
  const token = await issuer.token("billing");
  assert.equal((await greet(token)).status, 403);
  writeFileSync(rolesFile(), "groups=ops admin\ngroups=orders invoke:Greeter\ngroups=billing invoke\n");
  await eventually(() => greet(token), ({ status }) => status === 200);
});

test("tokens with unknown keys do not flood the issuer", async () => {
  const [earlier, started] = [issuer.keyRequests, Date.now()];
  await Promise.all(Array.from({ length: 50 }, (_, i) => greet(issuer.signed({}, { kid: `made-up-${i}` }))));
  assert.ok(issuer.keyRequests - earlier <= 2 + (Date.now() - started) / 1000);
});

test("no call fails while the issuer's key rotates, and a withdrawn key stops working", async () => {
  const first = await issuer.token("orders");
  let token = first, isDone = false;
  const clients = Array.from({ length: 4 }, async () => {
    while (!isDone) assert.equal((await greet(token)).status, 200);
  });
  for (let round = 0; round < 3; round++) {
    issuer.rotateKey();
    token = await issuer.token("orders");
    assert.equal((await greet(token)).status, 200);
  }
  isDone = true;
  await Promise.all(clients);
  assert.equal((await greet(first)).status, 200);
  issuer.rotateKey({ keepsOld: false });
  assert.equal((await greet(await issuer.token("orders"))).status, 200);
  assert.equal((await greet(first)).status, 401);
});

test("an outage of the issuer locks nobody out, even across a restart", async () => {
  const unseen = await issuer.token("orders");
  await issuer.stop();
  assert.equal((await greet(unseen)).status, 200);
  const unknown = await greet(issuer.signed({}, { kid: "newer" }));
  assert.equal(unknown.status, 503);
  assert.match(unknown.text, /keys cannot be fetched/);
  assert.match(await metrics(), /^perdure_oidc_fetch_failing 1$/m);

  assert.ok(existsSync(join(world.folder, "data/oidc-keys.json")));
  assert.equal(await world.stopServer(), 0);
  await startServer();
  assert.equal((await greet(unseen)).status, 200);

  issuer.rotateKey();
  await issuer.resume();
  const token = await issuer.token("orders");
  await eventually(() => greet(token), ({ status }) => status === 200);
  assert.match(await metrics(), /^perdure_oidc_fetch_failing 0$/m);
});

// Restate's own clients against ports with TLS and tokens. The command line is a large download, so
// it is tested only if RESTATE_CLI names it, as in `./dev nightly cli`.
import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { World } from "./harness.ts";

const token = (role: string) => `token-for-${role}-0123456789`;
const execute = promisify(execFile);
let world: World;
const file = (name: string) => join(world.folder, name);

function createCertificates() {
  const create = (name: string, ...more: string[]) => execFileSync("openssl",
    ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
      "-subj", `/CN=${name}`, "-keyout", file(`${name}.key`), "-out", file(`${name}.pem`), ...more], { stdio: "ignore" });
  create("ca");
  create("server", "-CA", file("ca.pem"), "-CAkey", file("ca.key"),
    "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:false");
}

// Node reads its extra CAs only when it starts, so each client is a process of its own.
async function evaluate(expression: string): Promise<string> {
  const program = `import { connect } from "@restatedev/restate-sdk-clients"; console.log(await ${expression});`;
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: file("ca.pem"), NO_COLOR: "1" };
  return (await execute(process.execPath, ["--input-type=module", "--eval", program], { env })).stdout.trim();
}

before(async () => {
  world = await World.make();
  createCertificates();
  writeFileSync(file("tokens"), ["invoke", "read", "admin"].map((role) => `${role} ${role} ${token(role)}\n`).join(""));
  const { file: binary, args } = world.command();
  for (const port of ["ingress", "admin"]) {
    args.push(`--${port}-tls-cert`, file("server.pem"), `--${port}-tls-key`, file("server.key"),
      `--${port}-tokens-file`, file("tokens"));
  }
  world.server = spawn(binary, args, { stdio: ["ignore", "pipe", "ignore"] });
  const [ready] = await Promise.race([once(world.server.stdout!, "data"), once(world.server, "exit")]);
  assert.match(String(ready), /^ready /);
  await world.startServices();
  const registration = {
    method: "POST", body: JSON.stringify({ uri: `http://127.0.0.1:${world.servicesPort}` }),
    headers: { "content-type": "application/json", authorization: `Bearer ${token("admin")}` } };
  assert.equal(await evaluate(
    `fetch("https://127.0.0.1:${world.admin}/deployments", ${JSON.stringify(registration)}).then((r) => r.status)`), "201");
});
after(() => world?.end());

test("the TypeScript client calls a handler with the role invoke only", async () => {
  const greet = (role: string) => evaluate(
    `connect({ url: "https://127.0.0.1:${world.ingress}", headers: { Authorization: "Bearer ${token(role)}" } })
       .serviceClient({ name: "Greeter" }).greet("Ann").catch((error) => error.status)`);
  assert.deepEqual(await Promise.all(["invoke", "read", "unknown"].map(greet)), ["Hello Ann!", "403", "401"]);
});

const cli = process.env.RESTATE_CLI;
test("the command line reads with the role read, and changes with the role admin", { skip: !cli }, async () => {
  const restate = async (role: string, ...words: string[]) => (await execute(cli!, ["--yes", ...words], { env: {
    HOME: world.folder, SSL_CERT_FILE: file("ca.pem"), RESTATE_AUTH_TOKEN: token(role),
    RESTATE_ADMIN_URL: `https://127.0.0.1:${world.admin}` } })).stdout;
  assert.match(await restate("read", "services", "list"), /Greeter/);
  assert.match(await restate("read", "deployments", "list"), /dp_/);
  assert.match(await restate("read", "sql", "select name from sys_service"), /Counter/);
  await assert.rejects(restate("unknown", "services", "list"), /401|not valid/);
  const register = ["deployments", "register", "--force", `http://127.0.0.1:${world.servicesPort}`];
  await assert.rejects(restate("read", ...register), /needs the role 'deploy'/);
  assert.match(await restate("admin", ...register), /Greeter/);
});

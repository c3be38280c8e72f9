// Starts and kills real processes: a server, and the services' endpoint.
import { ChildProcess, spawn } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./ports.ts";

export { freePort };

export const sleep = (ms: number) => new Promise((wake) => setTimeout(wake, ms));

/** Asks until `done` says yes; throws with the last answer when it never does. */
export async function eventually<T>(ask: () => Promise<T>, done: (answer: T) => boolean, seconds = 60): Promise<T> {
  const end = Date.now() + seconds * 1000;
  for (;;) {
    let answer: T | undefined, error: unknown;
    try {
      answer = await ask();
      if (done(answer)) return answer;
    } catch (thrown) {
      error = thrown;
    }
    if (Date.now() > end) throw new Error(`never came true; last: ${error ?? JSON.stringify(answer)}`);
    await sleep(20);
  }
}

async function ended(process: ChildProcess): Promise<number | null> {
  if (process.exitCode !== null || process.signalCode !== null) return process.exitCode;
  return new Promise((gone) => process.once("exit", (code) => gone(code)));
}

export class World {
  readonly folder = mkdtempSync(join(tmpdir(), "perdure-e2e-"));
  readonly marksFile = join(this.folder, "marks");
  ingress = 0; admin = 0; node = 0; servicesPort = 0;
  server?: ChildProcess;
  services?: ChildProcess;
  servicesScript = "services.ts";
  log = "";

  /** A folder and ports; nothing runs yet. */
  static async make(): Promise<World> {
    const world = new World();
    [world.ingress, world.admin, world.node, world.servicesPort] =
      await Promise.all([freePort(), freePort(), freePort(), freePort()]);
    writeFileSync(world.marksFile, "");
    return world;
  }

  static async start(more: Record<string, string> = {}): Promise<World> {
    const world = await World.make();
    await Promise.all([world.startServer(more), world.startServices()]);
    await world.register();
    return world;
  }

  command(): { file: string; args: string[]; env: Record<string, string> } {
    if (process.env.REFERENCE) {
      return { file: process.env.REFERENCE, args: [], env: {
        RESTATE_BASE_DIR: join(this.folder, "data"), RESTATE_INGRESS__BIND_ADDRESS: `127.0.0.1:${this.ingress}`,
        RESTATE_ADMIN__BIND_ADDRESS: `127.0.0.1:${this.admin}`, RESTATE_BIND_ADDRESS: `127.0.0.1:${this.node}`,
        RESTATE_NODE_NAME: "n1", RESTATE_LISTEN_MODE: "tcp", RESTATE_DISABLE_TELEMETRY: "true" } };
    }
    return { file: process.env.PERDURE!, env: {}, args: ["serve", "--data-dir", join(this.folder, "data"),
      "--ingress", `127.0.0.1:${this.ingress}`, "--admin", `127.0.0.1:${this.admin}`,
      "--node", `127.0.0.1:${this.node}`, "--retry-initial-interval", "50ms"] };
  }

  async startServer(more: Record<string, string> = {}) {
    const { file, args, env } = this.command();
    this.server = spawn(file, args, { env: { ...process.env, ...env, ...more }, stdio: ["ignore", "pipe", "pipe"] });
    const keep = (bytes: Buffer) => (this.log = (this.log + bytes.toString()).slice(-20_000));
    this.server.stdout!.on("data", keep);
    this.server.stderr!.on("data", keep);
    await eventually(
      async () => {
        if (this.server!.exitCode !== null) throw new Error(`server ended: ${this.log}`);
        const [ingress, admin] = await Promise.all([
          fetch(`${this.ingressUrl}/restate/health`), fetch(`http://127.0.0.1:${this.admin}/health`)]);
        return ingress.ok && admin.ok;
      }, (up) => up);
  }

  async startServices(more: Record<string, string> = {}) {
    this.services = spawn(process.execPath, [this.servicesScript, String(this.servicesPort), this.marksFile],
      { stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, RESTATE_LOGGING: "ERROR", ...more } });
    await new Promise<void>((up, down) => {
      this.services!.once("exit", (code) => down(new Error(`services ended with ${code}`)));
      this.services!.stdout!.on("data", (text) => String(text).includes("listening") && up());
    });
  }

  get ingressUrl() { return `http://127.0.0.1:${this.ingress}`; }

  async register() {
    const response = await this.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${this.servicesPort}` });
    if (response.status !== 201) throw new Error(`register: ${response.status} ${JSON.stringify(response.body)}`);
    return response;
  }

  async adminCall(method: string, path: string, body?: unknown) {
    const response = await fetch(`http://127.0.0.1:${this.admin}${path}`, {
      method, headers: { "content-type": "application/json" }, body: body === undefined ? undefined : JSON.stringify(body) });
    const text = await response.text();
    return { status: response.status, headers: response.headers, body: text && text.startsWith("{") ? JSON.parse(text) : text };
  }

  /** POSTs JSON to the ingress; the answer's JSON, or an error with its text. */
  async call<T = unknown>(path: string, body?: unknown, headers: Record<string, string> = {}): Promise<T> {
    const response = await this.raw(path, body, headers);
    const text = await response.text();
    if (!response.ok) throw new Error(`${response.status} ${text}`);
    return (text ? JSON.parse(text) : undefined) as T;
  }

  async raw(path: string, body?: unknown, headers: Record<string, string> = {}) {
    return fetch(this.ingressUrl + path, {
      method: "POST", headers: { ...(body === undefined ? {} : { "content-type": "application/json" }), ...headers },
      body: body === undefined ? undefined : JSON.stringify(body) });
  }

  marks(tag: string): string[] {
    return readFileSync(this.marksFile, "utf8").split("\n").filter((line) => line.startsWith(tag + " "));
  }

  /** What waits for it in a closure goes on. */
  letGoOn(tag: string) { appendFileSync(this.marksFile, `go on ${tag}\n`); }

  async killServer() { this.server!.kill("SIGKILL"); await ended(this.server!); }
  async killServices() {
    this.services!.removeAllListeners("exit");
    this.services!.kill("SIGKILL");
    await ended(this.services!);
  }
  async stopServer(): Promise<number | null> { this.server!.kill("SIGTERM"); return ended(this.server!); }

  async end() {
    await Promise.all([this.server && this.killServer(), this.services && this.killServices()]);
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Runs a server with these arguments until it exits, or stops it once it is ready. */
export async function tryToServe(args: string[], env: Record<string, string> = {}): Promise<{ code: number | null; text: string }> {
  const process_ = spawn(process.env.PERDURE!, ["serve", ...args], { env: { ...process.env, ...env } });
  let text = "";
  process_.stdout.on("data", (bytes) => (text += bytes) && /^ready /m.test(text) && process_.kill());
  process_.stderr.on("data", (bytes) => (text += bytes));
  const timer = setTimeout(() => process_.kill("SIGKILL"), 60_000);
  const code = await new Promise<number | null>((ended) => process_.once("close", ended));
  clearTimeout(timer);
  return { code, text };
}

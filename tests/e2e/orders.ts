// Two releases of order_services.ts beside a server, and the steps that the repair tests share with tests/ui.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { eventually, World } from "./harness.ts";

export const ORDER_IDS = Array.from({ length: 200 }, (_, i) => `ORD-${4600 + i}`);
export const FAILED_ORDERS = "target_service_name = 'Order' AND completion_result = 'failure'";

interface Charge { orderId: string; payment: string; random: number }
export interface Report {
  call: string; hook: string; event: string; at: string; id: string; target: string; labels: Record<string, string>;
  error: { code: number; message: string } | null; step: string | null; step_index: number | null;
}

export class Orders {
  readonly world: World;
  private readonly releases = new Map<number, World>();

  constructor(world: World) {
    this.world = world;
  }

  /** A server with release 1, which ends with the test. */
  static async of(t: TestContext, settings: Record<string, string> = {}): Promise<Orders> {
    const orders = new Orders(await World.make());
    t.after(() => orders.end());
    await Promise.all([orders.world.startServer({ PERDURE_PARTITIONS: "4", ...settings }), orders.serve(1)]);
    await orders.deploy(1);
    return orders;
  }

  async end() {
    await Promise.all([...this.releases.values(), this.world].map((world) => world.end()));
  }

  /** Starts the release unless it runs, and returns its address. */
  async serve(release: number): Promise<string> {
    if (!this.releases.has(release)) {
      const servicesScript = join(import.meta.dirname, "order_services.ts");
      const services = Object.assign(await World.make(), { servicesScript, marksFile: this.world.marksFile });
      this.releases.set(release, services);
      await services.startServices({ RELEASE: String(release) });
    }
    return `http://127.0.0.1:${this.releases.get(release)!.servicesPort}`;
  }

  async deploy(release: number): Promise<{ id: string; info?: { message: string }[] }> {
    return this.admin("POST", "/deployments", { uri: await this.serve(release) }, 201);
  }

  async admin(method: string, path: string, body?: unknown, status = 200) {
    const response = await this.world.adminCall(method, path, body);
    assert.equal(response.status, status, JSON.stringify(response.body));
    return response.body;
  }

  /** Runs `perdure`, and returns its exit code and all that it printed. */
  command(...words: string[]): Promise<{ code: number; text: string }> {
    const { admin, ingress } = this.world;
    const env = { ...process.env, PERDURE_ADMIN: `127.0.0.1:${admin}`, PERDURE_INGRESS: `127.0.0.1:${ingress}` };
    return new Promise((done) => execFile(process.env.PERDURE!, words, { env },
      (error, out, notes) => done({ code: error ? Number(error.code ?? -1) : 0, text: out + notes })));
  }

  async perdure(...words: string[]): Promise<string> {
    const { code, text } = await this.command(...words);
    assert.equal(code, 0, text);
    return text;
  }

  async rows(query: string): Promise<Record<string, string>[]> {
    const response = await fetch(`http://127.0.0.1:${this.world.admin}/query`, {
      method: "POST", headers: { "content-type": "application/json", accept: "application/json" },
      body: JSON.stringify({ query }) });
    assert.equal(response.status, 200, await response.clone().text());
    return (await response.json()).rows;
  }

  /** Waits until exactly that many invocations match, and returns their ids. */
  async have(count: number, condition: string): Promise<string[]> {
    const query = `SELECT id FROM sys_invocation WHERE ${condition}`;
    return (await eventually(() => this.rows(query), (rows) => rows.length === count, 120)).map((row) => row.id);
  }

  /** Starts an invocation, waits until it matches, and returns its id. */
  async reach(condition: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<string> {
    const { invocationId } = await this.world.call<{ invocationId: string }>(path, body, headers);
    await this.have(1, `id = '${invocationId}' AND ${condition}`);
    return invocationId;
  }

  fail(path: string, body?: unknown, headers?: Record<string, string>): Promise<string> {
    return this.reach("completion_result = 'failure'", `${path}/send`, body, headers);
  }

  async attach(id: string) {
    const response = await fetch(`${this.world.ingressUrl}/restate/attach/${id}`);
    return { status: response.status, body: JSON.parse((await response.text()) || "null") };
  }

  marks<T = Charge>(tag: string): T[] {
    return this.world.marks(tag).map((line) => JSON.parse(line.slice(tag.length)));
  }

  /** Waits until hooks have made exactly that many calls. A step can repeat, so calls are told apart by their ids. */
  async reports(count: number): Promise<Report[]> {
    await this.have(count, "target = 'Ops/alert' AND status = 'completed'");
    await this.have(count, "target = 'Ops/alert'");
    return [...new Map(this.marks<Report>("alert").map((report) => [report.call, report])).values()];
  }

  /** The workflows' keys do not contain the order numbers, so only the label finds one. */
  async placeOrders() {
    await Promise.all(ORDER_IDS.map((orderId, i) => this.world.call(`/Order/cart-${i}/run/send`, { orderId })));
    await this.have(ORDER_IDS.length, FAILED_ORDERS);
  }

  async checkEachReportedOnce() {
    const reports = await this.reports(ORDER_IDS.length);
    assert.deepEqual(reports.map((report) => report.labels.order).sort(), ORDER_IDS);
    assert.deepEqual(new Set(reports.map(({ event, step, error }) => `${event} ${step} ${error?.message}`)),
      new Set(["failed ship unknown carrier"]));
  }

  /** A job at 20 actions per second needs another 8 seconds when the server is killed. */
  async crashDuringJob() {
    await eventually(async () => this.marks("ship").length, (shipped) => shipped >= 30, 120);
    await this.world.killServer();
    await this.world.startServer();
  }

  async checkEachChargedOnce(deployment: string) {
    await this.have(ORDER_IDS.length, `target_service_name = 'Order' AND completion_result = 'success'
      AND retries_in_place = 1 AND pinned_deployment_id = '${deployment}'`);
    const charges = this.marks("charge");
    assert.deepEqual(charges.map((charge) => charge.orderId).sort(), ORDER_IDS);
    const payments = (marks: Charge[]) => new Set(marks.map(({ orderId, payment }) => `${orderId} ${payment}`));
    assert.deepEqual(payments(this.marks("ship")), payments(charges));
    await this.checkEachReportedOnce();
  }
}

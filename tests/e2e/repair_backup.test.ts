// Hooks, labels and retries across a backup and an export, and a restore to a time.
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { eventually } from "./harness.ts";
import { Orders } from "./orders.ts";

async function withBackups(t: TestContext) {
  const orders = await Orders.of(t);
  const path = (name: string) => join(orders.world.folder, name);
  await orders.world.stopServer();
  await orders.world.startServer({ PERDURE_SNAPSHOT_DESTINATION: path("bucket"), PERDURE_ARCHIVE_INTERVAL: "200ms" });
  return {
    orders, path,
    backUp: () => orders.perdure("backup", "create", "--node", `127.0.0.1:${orders.world.node}`),
    async loseServer() {
      await orders.world.killServer();
      renameSync(path("data"), path("lost"));
    },
  };
}

for (const way of ["a backup", "an export"]) {
  test(`hooks, labels and retries survive ${way}`, async (t) => {
    const { orders, path, backUp, loseServer } = await withBackups(t);
    await orders.admin("PUT", "/hooks/all", { source: "*/*", on: ["failed"], target: "Ops/alert" }, 201);
    const id = await orders.fail("/Order/a/run", { orderId: "A" });
    await orders.perdure("invocations", "retry", id);
    const caller = await orders.fail("/Invoice/forward");
    await orders.reports(4);
    await backUp();
    await loseServer();
    if (way === "an export") await orders.perdure("export", "--from", path("lost"), "--to", path("export"));
    await orders.world.startServer(way === "an export"
      ? { PERDURE_IMPORT_FROM: path("export"), PERDURE_PARTITIONS: "3" } : { PERDURE_RESTORE_FROM: path("bucket") });

    assert.deepEqual(await orders.have(1, "label('order') = 'A' AND target = 'Order/a/run' AND retries_in_place = 1"), [id]);
    const [callee] = await orders.have(1, "target = 'Invoice/pay'");
    assert.match((await orders.command("invocations", "retry", callee)).text, new RegExp(`Retry ${caller}`));
    await orders.fail("/Order/b/run", { orderId: "B" });
    await orders.reports(5);
    await orders.deploy(2);
    await orders.perdure("invocations", "retry", id);
    assert.deepEqual([(await orders.attach(id)).body], orders.marks("charge").filter(({ orderId }) => orderId === "A"));
  });
}

test("a restore to a time undoes a bulk kill", async (t) => {
  const { orders, path, backUp, loseServer } = await withBackups(t);
  const waiting = await orders.reach("status = 'running'", "/Approval/bySignal/send");
  const lastPoint = async () => JSON.parse(await orders.perdure("backup", "list", path("bucket"), "--json")).points.at(-1);
  await backUp();
  // This one is only in continuous points.
  const later = await orders.reach("status = 'running'", "/Approval/bySignal/send");
  const sent = Date.now();
  await eventually(async () => {
    await orders.world.call("/Cart/ann/add");
    return lastPoint();
  }, (point) => Date.parse(point.time) > sent);
  const before = new Date().toISOString();
  await orders.perdure("jobs", "start", "kill", "target_service_name = 'Approval'", "--wait");
  await backUp();
  await loseServer();

  await orders.world.startServer({ PERDURE_RESTORE_FROM: path("bucket"), PERDURE_RESTORE_TO: before });
  for (const id of [waiting, later]) {
    await orders.perdure("invocations", "signal", id, "approved", '"yes"');
    assert.deepEqual(await orders.attach(id), { status: 200, body: "yes" });
  }
});

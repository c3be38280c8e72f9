// The example of docs/user/repair.md from the command line. tests/ui/repair.browser.test.ts follows it in the console.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FAILED_ORDERS, Orders } from "./orders.ts";

test("200 failed orders are reported, found and finished with one charge each, across kill -9", async (t) => {
  const orders = await Orders.of(t);
  await orders.perdure("hooks", "put", "orders", "--source", "Order/*", "--on", "failed,paused", "--target", "Ops/alert");
  assert.match(await orders.perdure("hooks", "list"), /orders +Order\/\* +failed,paused +.*Ops\/alert/);
  await orders.placeOrders();
  await orders.checkEachReportedOnce();

  const { id } = (await orders.reports(200)).find((report) => report.labels.order === "ORD-4711")!;
  for (const label of ["ORD-4711", "order=ORD-4711"])
    assert.deepEqual((await orders.perdure("invocations", "list", "--label", label)).match(/inv_1\w+/g), [id]);
  assert.match(await orders.perdure("invocations", "show", id), /"order":"ORD-4711"[^]*unknown carrier/);
  assert.equal((await orders.attach(id)).status, 500);

  const fixed = await orders.deploy(2);
  const job = ["jobs", "start", "retry", FAILED_ORDERS, "--deployment", "latest"];
  assert.equal(await orders.perdure(...job, "--dry-run"),
    "200 matched; 200 would succeed, 0 would be skipped, 0 would fail\n");
  assert.deepEqual(orders.marks("ship"), []);
  const [printed] = await Promise.all([orders.perdure(...job, "--rate", "20", "--wait"), orders.crashDuringJob()]);
  assert.match(printed, /^job_\w+ done: 200 matched, 200 succeeded, 0 skipped, 0 failed\n$/);

  await orders.checkEachChargedOnce(fixed.id);
  const charge = orders.marks("charge").find(({ orderId }) => orderId === "ORD-4711");
  assert.deepEqual(await orders.attach(id), { status: 200, body: charge });
});

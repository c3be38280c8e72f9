// The example of docs/user/repair.md in the console. tests/e2e/repair.test.ts follows it from the command line.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { Orders } from "../e2e/orders.ts";
import { consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
const orders = new Orders(shop);
before(async () => {
  await shop.serve({});
  await orders.deploy(1);
});
after(() => orders.end());

consoleTest("200 failed orders are reported, found and finished with one charge each", shop, async (ui) => {
  await ui.open("/hooks");
  await ui.button("Create a hook").click();
  await ui.field("Name").fill("orders");
  await ui.field("Source").fill("Order/*");
  await ui.field("Target").fill("Ops/alert");
  await ui.confirm("Create");
  await ui.sees(ui.region("orders"), "failed, paused");
  await orders.placeOrders();
  await orders.checkEachReportedOnce();
  await ui.open(`/invocations/${await shop.find("target = 'Ops/alert'")}`);
  await ui.sees(ui.region("Details"), "Hook orders");

  await ui.link("Invocations", ui.page.getByRole("navigation")).click();
  await ui.enter("Search", "ORD-4711");
  await ui.counts(ui.rows("Invocations"), 1);
  await ui.link("Order/cart-111/run").click();
  await ui.sees(ui.region("Failure"), "unknown carrier");
  await ui.sees(ui.region("Details"), "order=ORD-4711");

  const fixed = await orders.deploy(2);
  await ui.open("/invocations?service=Order&status=failed");
  await ui.button("Act on all matching").click();
  await ui.page.getByRole("menuitem", { name: "Retry in place" }).click();
  await ui.sees(ui.dialog, "200 would succeed, 0 would be skipped and 0 would fail");
  await ui.field("Actions per second").fill("20");
  await ui.audit("retry preview");
  ui.expectFailures("net", 503);
  await Promise.all([ui.confirm("Retry in place (200)"), orders.crashDuringJob()]);
  await ui.sees(ui.region("Retry in place: 200 invocations"), "Done", "200 succeeded", "20 per second");
  await orders.checkEachChargedOnce(fixed.id);

  await ui.enter("Go to an id, a service, a key or a label", "order=ORD-4711");
  await ui.button("Label order=ORD-4711").waitFor();
  await ui.link("Order/cart-111/run").click();
  await ui.sees(ui.heading, "Succeeded");
  await ui.sees(ui.region("Details"), "1 time in place");
  await ui.sees(ui.button(/^retried/, ui.region("Timeline")), "after ship failed", "unknown carrier");
  await ui.audit("retried invocation");
  assert.equal(await ui.button("Retry in place").count(), 0);
});

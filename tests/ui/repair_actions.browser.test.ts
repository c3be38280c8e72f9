// Retries, the options and results of jobs, hooks and signals, as the console offers them.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { Orders } from "../e2e/orders.ts";
import { type Console, consoleTest } from "./browser.ts";
import { MARKUP, Shop } from "./world.ts";

const shop = await Shop.create();
const orders = new Orders(shop);
let order: string, booking: string, payment: string;
before(async () => {
  await shop.serve({});
  await orders.deploy(1);
  order = await orders.fail("/Order/a/run", { orderId: MARKUP });
  booking = await orders.fail("/Invoice/book");
  payment = await orders.fail("/Invoice/pay");
  await orders.fail("/Order/b/run", { orderId: "B" });
  for (const path of ["/Invoice/book", "/Invoice/abandon"])
    await orders.fail(path, undefined, { "x-perdure-label": "batch=7" });
  await orders.reach("status = 'paused'", "/Invoice/settle/send");
  await orders.reach("true", "/Cart/ann/expire/send?delay=1h");
});
after(() => orders.end());

async function preview(ui: Console, query: string, action: string) {
  await ui.open(`/invocations?${query}`);
  await ui.button("Act on all matching").click();
  await ui.page.getByRole("menuitem", { name: action, exact: true }).click();
}

// The later tests need the release that this one registers.
consoleTest("registration warns of a removed handler that has waiting calls", shop, async (ui) => {
  await ui.open("/deployments");
  await ui.button("Register a deployment").click();
  await ui.field("Address").fill(await orders.serve(2));
  await ui.button("Discover services").click();
  await ui.sees(ui.dialog, "Cart/expire is removed", "keep that deployment running");
  await ui.confirm("Register");
});

consoleTest("a retry from a step replaces the journal on the open page", shop, async (ui) => {
  await ui.open(`/invocations/${order}`);
  await ui.link(`order=${MARKUP}`).click();
  await ui.link("Order/a/run").click();
  const ship = ui.button(/^run ship/, ui.region("Timeline"));
  await ui.sees(ship, "unknown carrier");
  await ui.button("Retry in place").click();
  await ui.field("Deployment").selectOption("keep");
  await ui.confirm("Retry in place");
  await ui.sees(ui.region("Details"), "1 time in place");
  await ui.sees(ui.heading, "Failed");

  await ship.click();
  await ui.button("Retry from this step").click();
  assert.equal(await ui.field("First entry to discard").inputValue(), "3");
  await ui.audit("retry dialog");
  await ui.confirm("Retry in place");
  await ui.sees(ui.region("Output"), "payment");
  await ship.filter({ hasNotText: "unknown carrier" }).waitFor();
  await ui.counts(ui.button(/^retried/, ui.region("Timeline")), 2);
  assert.equal(orders.marks("charge").filter(({ orderId }) => orderId === MARKUP).length, 1);
});

consoleTest("force is offered only after a refusal that it overrides", shop, async (ui) => {
  ui.expectFailures(409);
  const force = ui.field("Force the retry");
  await ui.open(`/invocations/${payment}`);
  await ui.act("Restart");
  await ui.sees(ui.region("Details"), "Restart of");
  await ui.open(`/invocations/${payment}`);
  await ui.sees(ui.region("Details"), "Restarted as");
  await ui.button("Restart").click();
  await ui.sees(ui.dialog, "may do its work twice");
  await ui.confirm("Back");
  await ui.button("Retry in place").click();
  await ui.button("Retry in place", ui.dialog).click();
  await ui.sees(ui.dialog.getByRole("alert"), "it was restarted as");
  assert.equal(await force.count(), 0);

  await ui.open(`/invocations/${booking}`);
  await ui.button("Retry in place").click();
  await ui.field("Run again from").selectOption("start");
  await ui.button("Retry in place", ui.dialog).click();
  await ui.sees(ui.dialog.getByRole("alert"), "'refund'");
  await force.check();
  await ui.confirm("Retry in place");
  await ui.sees(ui.heading, "Succeeded");
});

consoleTest("a job's preview and result say what it leaves undone", shop, async (ui) => {
  await preview(ui, "service=Order&status=failed", "Restart");
  await ui.sees(ui.dialog, "0 would succeed", /workflow/i);
  assert.ok(await ui.button("Restart (1)").isDisabled());

  await preview(ui, "label=batch%3D7", "Retry in place");
  await ui.sees(ui.dialog, "1 would succeed, 1 would be skipped", "'refund'");
  await ui.audit("preview with reasons");
  await ui.confirm("Retry in place (2)");
  await ui.sees(ui.region("Retry in place: 2 invocations"), "Some skipped", "'refund'");
  await ui.audit("job with reasons");

  await orders.have(1, "label('batch') = '7' AND completion_result = 'success'");
  await preview(ui, "label=7", "Retry in place");
  await ui.field("Force the retry").check();
  await ui.sees(ui.dialog, "1 would succeed");
  await ui.confirm("Retry in place (1)");
  await ui.sees(ui.region("Retry in place: 1 invocation"), "Done", "Forced");

  await preview(ui, "status=paused", "Resume");
  await ui.field("Deployment").selectOption("latest");
  await ui.confirm("Resume (1)");
  await shop.find("target = 'Invoice/settle' AND completion_result = 'success'");
});

consoleTest("a running approval shows what it awaits, which an operator can send", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.send("/Approval/bySignal")}`);
  await ui.sees(ui.region("Waiting for"), "the signal approved", "a timer that fires");
  await ui.sees(ui.heading, "Running");
  await ui.button("Send the signal").click();
  await ui.field("Value").fill("not JSON");
  assert.ok(await ui.button("Resolve").isDisabled());
  await ui.field("Value").fill('{"by": "ann"}');
  await ui.confirm("Resolve");
  await ui.sees(ui.region("Output"), '"by": "ann"');

  await ui.open(`/invocations/${await shop.send("/Approval/bySignal")}`);
  await ui.button("Send the signal").click();
  await ui.dialog.getByText("With an error").click();
  await ui.field("Error message").fill("too expensive");
  await ui.confirm("Reject");
  await ui.sees(ui.region("Failure"), "too expensive");

  await ui.open(`/invocations/${await shop.send("/Approval/byAwakeable")}`);
  await ui.button("Complete").click();
  await ui.field("Value").fill("4711");
  await ui.confirm("Resolve");
  await ui.sees(ui.region("Output"), "4711");
});

consoleTest("a hook is created and deleted", shop, async (ui) => {
  ui.expectFailures(404);
  const name = "<img src=x> 100%/a";
  await ui.open("/hooks");
  await ui.button("Create a hook").click();
  await ui.field("Name").fill(name);
  await ui.field("Source").fill("Nothing/*");
  await ui.field("paused").uncheck();
  await ui.field("overdue").check();
  await ui.field("Overdue after").fill("90 min");
  await ui.field("Target").fill("Ops/missing");
  await ui.button("Create").click();
  await ui.sees(ui.dialog.getByRole("alert"), "missing");
  await ui.audit("hook dialog");
  await ui.field("Target").fill("Ops/alert");
  await ui.confirm("Create");
  await ui.sees(ui.region(name), "failed, overdue", "1h 30m", "No registered handler matches");
  await ui.audit("hooks");
  await ui.act("Delete");
  await ui.sees(ui.main, "No hooks yet");
});

consoleTest("the retention of failures is set and cleared", shop, async (ui) => {
  await ui.open("/services?name=Order");
  for (const [typed, stored] of [["30 days", "30d"], ["", undefined]] as const) {
    await ui.field("Failure retention").fill(typed);
    await ui.button("Save").click();
    await ui.button("Discard").waitFor({ state: "detached" });
    assert.equal((await orders.admin("GET", "/services/Order")).failure_retention, stored);
    assert.equal(await ui.field("Failure retention").inputValue(), stored ?? "");
  }
});

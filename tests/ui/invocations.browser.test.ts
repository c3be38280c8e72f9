// The list of invocations, the page of one, and every action on one or many.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { eventually } from "../e2e/harness.ts";
import { type Console, consoleTest } from "./browser.ts";
import { fillShop, LARGE_ORDER } from "./traffic.ts";
import { Shop, SLOW_QUERY } from "./world.ts";

const shop = await Shop.create();
before(async () => {
  await shop.start();
  await shop.register();
  await fillShop((path, body) => shop.call(path, body));
});
after(() => shop.end());

const openWhere = async (ui: Console, condition: string) => ui.open(`/invocations/${await shop.find(condition)}`);
const step = (ui: Console, name: RegExp) => ui.button(name, ui.region("Timeline"));
const chip = (ui: Console, status: string) =>
  ui.button(new RegExp(`^${status}`), ui.page.getByRole("group", { name: "Status" }));

consoleTest("the overview charts the load and leads to what needs attention", shop, async (ui) => {
  await ui.open("/");
  const attention = ui.region("Needs attention");
  await ui.sees(
    attention,
    "Deadlock between Account/ann and Account/bo",
    "Payments/settle: 1 paused",
    "certificate has expired",
    "Payments/refund: 3 retrying",
    "failed in the last hour",
  );
  await ui.sees(ui.region("Backlog"), /Running or due [1-9]/);
  await ui.page.getByText("1h", { exact: true }).click();
  await ui.page.waitForURL(/window=1h/);
  for (const name of ["Throughput", "Latency", "Failures", "Backlog"])
    await ui.region(name).locator("canvas").waitFor();
  await ui.region("Throughput").locator(".u-over").hover();
  await ui.sees(ui.region("Throughput"), /\d\d:\d\d:\d\d/);
  await ui.link(/Payments\/refund/, attention).click();
  await ui.counts(ui.rows("Invocations"), 3);
  await ui.page.goBack();
  await ui.link(/^Inventory\/reserve/, ui.region("Busiest handlers")).click();
  await ui.sees(ui.rows("Invocations"), `from Checkout/${LARGE_ORDER}/run`);
  await ui.page.goBack();
  await ui.link(/^Paused/).click();
  await ui.counts(ui.rows("Invocations"), 1);
});

consoleTest("filters narrow the list, and the URL reproduces it", shop, async (ui) => {
  ui.expectFailures(400, 500);
  const rows = ui.rows("Invocations");
  await ui.open("/invocations");
  await ui.field("Service").selectOption("Payments");
  await chip(ui, "Paused").click();
  await chip(ui, "Backing off").click();
  await ui.counts(rows, 4);
  await ui.field("Handler").selectOption("refund");
  await ui.field("Period").selectOption("Created in the last hour");
  await ui.counts(rows, 3);
  await ui.page.reload();
  await ui.sees(ui.region("Results"), "3 invocations", "503 Service Unavailable");
  assert.equal(await chip(ui, "Paused").getAttribute("aria-pressed"), "true");

  await ui.field("Period").selectOption("Ended in the last hour");
  await ui.sees(ui.main, "No invocation matches");

  await ui.button("Clear").click();
  await ui.enter("Go to an id, a service, a key or a label", "BANK'S certificate");
  await ui.link("Search for the key as text").click();
  await ui.counts(rows, 1);
  assert.ok(!(await ui.page.getByRole("switch", { name: "Live" }).isChecked()), "a scan is not repeated");
  await ui.enter("Search", "nothing has this");
  await ui.sees(ui.main, "No invocation matches");
  await ui.button("Clear").click();
  await ui.field("Service").selectOption("Account");
  await ui.enter("Key", "ann");
  await ui.counts(rows, 2);
  await ui.button("Add SQL").click();
  await ui.enter("SQL condition", "no_such_column > 1");
  await ui.sees(ui.page.getByRole("alert"), "no_such_column");
  await ui.enter("SQL condition", "WHERE invoked_by = 'service';");
  await ui.counts(rows, 1);
  await ui.link("Open in SQL").click();
  await ui.button("Run").click();
  await ui.sees(ui.rows("Result"), "Account/ann/deposit");
});

consoleTest("the list updates by itself and has pages", shop, async (ui) => {
  const rows = ui.rows("Invocations");
  await ui.open("/invocations?service=Ledger");
  await ui.sees(ui.main, "No invocation matches");
  await shop.call("/Ledger/first/fill", 1);
  await ui.sees(rows, "Ledger/first/fill");
  await Promise.all(Array.from({ length: 109 }, (_, i) => shop.call(`/Ledger/k${i}/fill`, 1)));
  await ui.sees(ui.region("Results"), "110 invocations");
  await ui.field("Order").selectOption("oldest");
  await ui.sees(rows.first(), "Ledger/first/fill");
  await ui.button("Next").click();
  await rows.filter({ hasText: "Ledger/first" }).waitFor({ state: "detached" });
  const second = await rows.first().getByRole("link").innerText();
  await ui.button("Next").click();
  await ui.counts(rows, 10);
  await ui.button("Previous").click();
  await ui.sees(rows.first(), second);

  await ui.page.getByRole("switch", { name: "Live" }).uncheck();
  await ui.page.waitForTimeout(1000);
  let queries = 0;
  ui.page.on("request", (request) => (queries += Number(request.url().endsWith("/query"))));
  await ui.page.waitForTimeout(4000);
  assert.equal(queries, 0);
});

consoleTest("a workflow shows its steps, attempts, calls and wait, and follows its progress", shop, async (ui) => {
  await openWhere(ui, `target = 'Checkout/${LARGE_ORDER}/run' AND status = 'suspended'`);
  await ui.sees(
    ui.region("Waiting for"),
    "whichever of these comes first",
    "the promise approval",
    "a timer that fires in 1 d 23 h",
  );
  await ui.sees(step(ui, /charge card/), "rcpt_1042", /\d m?s$/);
  await step(ui, /attempt failed/)
    .first()
    .click();
  await ui.sees(ui.page.getByRole("group", { name: "Stack trace" }), "shop.ts");
  await step(ui, /Payments\/authorize/).click();
  await ui.sees(ui.region("Timeline"), '"cents": 147900', '"authorization": "auth_');
  await ui.sees(ui.region("Input"), "ann@example.com");
  await ui.audit("invocation with open steps");

  await shop.call(`/Checkout/${LARGE_ORDER}/approve`);
  await ui.sees(ui.heading, "Succeeded");
  await ui.sees(ui.region("Output"), "rcpt_1042");
  assert.equal(await ui.button("Restart").count(), 0, "the server cannot restart a workflow");
  await ui.link("Payments/authorize", ui.region("Call tree")).click();
  await ui.sees(ui.heading, "Payments/authorize");
  await ui.sees(ui.region("Call tree"), `Checkout/${LARGE_ORDER}/run`, "Inventory/grinder/reserve");
});

consoleTest("each kind of wait is put in words", shop, async (ui) => {
  const waits = {
    "target = 'Inventory/teapot/reserve'": [
      "the key Inventory/teapot, which Inventory/teapot/recount holds",
      "It is next",
      "waits for the timer wait for the night shift",
    ],
    "target = 'Payments/refund' AND status = 'backing-off'": [
      "a retry, due in",
      "Attempt 1 failed in the step post refund",
      "503 Service Unavailable",
    ],
    "status = 'paused'": ["an operator to resume it", "in the step upload batch", "certificate has expired"],
    "status = 'scheduled'": ["its scheduled start, in 2 h"],
  };
  for (const [condition, texts] of Object.entries(waits)) {
    await openWhere(ui, condition);
    await ui.sees(ui.region("Waiting for"), ...texts);
    await ui.audit(`waiting ${texts[0].slice(0, 14)}`);
  }
  await ui.open(`/invocations/${await shop.send("/Account/alone/transfer", { to: "nobody" })}`);
  await ui.sees(ui.region("Waiting for"), "its step check balance to finish");
});

consoleTest("an awakeable can be resolved or rejected", shop, async (ui) => {
  await openWhere(ui, "target = 'Mail/confirm' AND status = 'suspended'");
  await ui.sees(ui.region("Waiting for"), "an awakeable", "sign_1");
  await ui.button("Complete").click();
  await ui.field("Value").fill('{"confirmed": true}');
  await ui.confirm("Resolve");
  await ui.sees(ui.region("Output"), '"confirmed": true');

  await ui.open(`/invocations/${await shop.reach("suspended", "/Mail/confirm")}`);
  await ui.button("Complete").click();
  await ui.dialog.getByText("With an error").click();
  await ui.field("Error message").fill("link expired");
  await ui.confirm("Reject");
  await ui.sees(ui.region("Failure"), "link expired");
});

consoleTest("a deadlock is shown as one, and killing a member ends it", shop, async (ui) => {
  const later = await shop.send("/Account/ann/deposit");
  await ui.open(`/invocations/${later}`);
  await ui.sees(ui.region("Waiting for"), "1 invocation is ahead of it");
  await ui.sees(ui.region("Deadlock"), "Blocked by a deadlock");
  await ui.link("Account/bo/transfer", ui.region("Deadlock")).first().click();
  await ui.sees(
    ui.region("Deadlock"),
    "4 invocations wait for each other",
    "Account/ann/deposit is queued for the key Account/ann, which Account/ann/transfer holds",
  );
  await ui.audit("deadlock");
  await ui.act("Kill");
  await ui.sees(ui.region("Failure"), "killed");
  await shop.find(`id = '${later}' AND completion_result = 'success'`);

  const [withTimeout] = await shop.deadlock("c", "d", 3_600_000);
  await ui.open(`/invocations/${withTimeout}`);
  await ui.sees(ui.region("Waiting for"), "a timer that fires", "waits for the key Account/d");
  assert.equal(await ui.region("Deadlock").count(), 0);
});

consoleTest("pause, resume and cancel", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.reach("suspended", "/Inventory/cups/recount")}`);
  await ui.act("Pause");
  await ui.sees(ui.region("Waiting for"), "It was paused on request");
  await ui.act("Resume");
  await ui.sees(ui.region("Waiting for"), "the timer");
  await ui.act("Cancel");
  await ui.sees(ui.region("Failure"), "cancel");
  await step(ui, /^cancelled/).waitFor();

  await openWhere(ui, "status = 'paused'");
  await ui.act("Resume");
  await ui.sees(ui.region("Output"), "settled");
});

consoleTest("restart, restart from a step, purge the journal and purge", shop, async (ui) => {
  ui.expectFailures(410);
  const id = await shop.reach("completed", "/Inventory/plates/reserve", 10);
  await ui.open(`/invocations/${id}`);
  await ui.act("Restart");
  await ui.sees(ui.region("Details"), "Restart of");
  await ui.sees(ui.region("Output"), '"left": 4980');

  // The first invocation read the stock before anything was reserved, and that read is kept.
  await ui.open(`/invocations/${id}`);
  await step(ui, /update warehouse/).click();
  await ui.button("Restart from this step").click();
  await ui.confirm("Restart");
  await ui.sees(ui.region("Details"), "Restart of");
  await ui.sees(ui.region("Output"), '"left": 4990');

  await ui.open(`/invocations/${id}`);
  await ui.act("Purge journal");
  await ui.sees(ui.region("Timeline"), "There is no journal");
  await ui.button("Restart").click();
  await ui.button("Restart", ui.dialog).click();
  await ui.sees(ui.dialog.getByRole("alert"), "input is not available");
  await ui.confirm("Back");
  await ui.act("Purge");
  await ui.sees(ui.heading, "Invocations");
  await eventually(
    () => shop.count(`id = '${id}'`),
    (count) => count === 0,
  );
});

async function bulk(ui: Console, query: string, action: string, count: number) {
  await ui.open(`/invocations?${query}`);
  await ui.button("Act on all matching").click();
  await ui.page.getByRole("menuitem", { name: action, exact: true }).click();
  await ui.sees(ui.dialog, `${count} invocations match`);
  if (action === "Kill") await ui.audit("bulk preview");
  await ui.confirm(`${action} (${count})`);
  await ui.sees(ui.region(`${action}: ${count} invocations`), "Done", `${count} succeeded`);
}

consoleTest("every action applies to all that match a filter, and to nothing else", shop, async (ui) => {
  const all = "service=Tools&handler=sleep";
  const have = (condition: string, count: number) =>
    eventually(
      () => shop.count(`target = 'Tools/sleep' AND ${condition}`),
      (found) => found === count,
    );
  await Promise.all(Array.from({ length: 60 }, () => shop.send("/Tools/sleep")));
  await have("status = 'running'", 60);
  await bulk(ui, all, "Pause", 60);
  await have("status = 'paused'", 60);
  await bulk(ui, all, "Resume", 60);
  await have("status = 'paused'", 0);
  await bulk(ui, all, "Cancel", 60);
  await have("status = 'completed'", 60);
  await bulk(ui, `${all}&status=failed`, "Restart", 60);
  await have("status != 'completed'", 60);
  await bulk(ui, all, "Kill", 60);
  await bulk(ui, all, "Purge journal", 120);
  await bulk(ui, all, "Purge", 120);
  await have("true", 0);
  await ui.audit("jobs");
  assert.equal(await shop.count("target = 'Payments/refund' AND status != 'completed'"), 3);

  await ui.open(`/invocations?${all}`);
  await ui.button("Act on all matching").click();
  await ui.page.getByRole("menuitem", { name: "Kill" }).click();
  await ui.sees(ui.dialog, "applies to no invocation");
  assert.ok(await ui.button("Kill", ui.dialog).isDisabled());
});

consoleTest("a running job can be stopped", shop, async (ui) => {
  // The condition takes far longer than two clicks, so the job is still looking for invocations.
  const filter = `target = 'Payments/refund' AND journal_size < (${SLOW_QUERY})`;
  await ui.open("/cluster");
  await ui.region("Nodes").waitFor();
  const started = await shop.adminCall("POST", "/jobs", { action: "kill", filter });
  assert.equal(started.status, 201);
  await ui.link("Bulk jobs").click();
  await ui.button("Stop").click();
  await ui.sees(ui.page.getByRole("region").first(), "Kill: 3 invocations", "Stopped", "0 succeeded");
});

consoleTest("a search stops after 2,000 invocations until all are asked for", shop, async (ui) => {
  await shop.call("/Ledger/needle/fill", 1);
  for (let batch = 0; batch < 21; batch++)
    await Promise.all(Array.from({ length: 100 }, () => shop.send("/Tools/sleep", undefined, "?delay=1h")));
  await ui.open("/invocations?search=needle");
  await ui.sees(ui.region("Results"), "The search stopped after 2,000 invocations");
  await ui.button("Search all").click();
  await ui.sees(ui.region("Results"), "needle");
});

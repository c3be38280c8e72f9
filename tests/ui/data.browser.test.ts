// State, SQL, and data that is hostile or large.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { eventually } from "../e2e/harness.ts";
import { type Console, consoleTest } from "./browser.ts";
import { MARKUP, Shop, SLOW_QUERY } from "./world.ts";

const shop = await Shop.create();
before(async () => {
  await shop.start();
  await shop.register();
});
after(() => shop.end());

const entry = (ui: Console, name: string) => ui.page.getByRole("group", { name, exact: true });
/** How much the browser has to lay out. That, unlike a duration, is the same on every machine. */
const pageSize = (ui: Console) =>
  ui.page.evaluate(() => ({
    elements: document.querySelectorAll("*").length,
    text: document.body.textContent!.length,
  }));

consoleTest("markup in payloads, keys, step names and errors stays text", shop, async (ui) => {
  const key = encodeURIComponent(MARKUP);
  async function seesText(...where: string[]) {
    for (const name of where) await ui.sees(ui.region(name), /<img src=x onerror=/);
    assert.equal(await ui.page.locator("img").count(), 0);
    assert.notEqual(await ui.page.title(), "hacked");
  }
  await ui.open(`/invocations/${await shop.reach("completed", "/Tools/echo", MARKUP)}`);
  await seesText("Input", "Output", "Timeline");
  await ui.open(`/invocations/${await shop.reach("completed", "/Tools/fail", MARKUP)}`);
  await seesText("Failure", "Timeline");
  const [transfer] = await shop.deadlock(MARKUP, "plain");
  await ui.open(`/invocations/${transfer}`);
  await seesText("Deadlock", "Details", "Call tree");
  await ui.link("Overview").click();
  await seesText("Needs attention");

  await ui.open(`/invocations/${await shop.reach("completed", `/Cart/${key}/add`, MARKUP)}`);
  await ui.link("state").click();
  await ui.sees(entry(ui, "items"), "<img src=x");
  await seesText("Keys with state");
  await ui.link("Invocations", ui.main).click();
  await ui.page.reload();
  await ui.counts(ui.rows("Invocations"), 1);
  assert.equal(await ui.field("Key").inputValue(), MARKUP);
  await seesText("Results");
  await ui.button("Act on all matching").click();
  await ui.page.getByRole("menuitem", { name: "Purge", exact: true }).click();
  await ui.confirm("Purge (1)");
  await ui.sees(ui.region("Purge: 1 invocation"), "1 succeeded");
  await seesText("Purge: 1 invocation");
  await ui.open(`/sql?query=${encodeURIComponent("SELECT service_key, value_utf8 FROM state")}`);
  await ui.button("Run").click();
  await seesText("Result");
});

consoleTest("a payload of 8 MB is cut on the page and whole in the download", shop, async (ui) => {
  const large = Array.from({ length: 200_000 }, (_, i) => ({ number: i, text: "some more text" }));
  await ui.open(`/invocations/${await shop.reach("completed", "/Tools/echo", large)}`);
  await ui.sees(ui.region("Output"), /first 64 KiB of 7\.\d MiB/);
  const size = await pageSize(ui);
  assert.ok(size.elements < 1000 && size.text < 200_000, JSON.stringify(size));
  assert.ok((await ui.download(ui.button("Download the output"))).equals(Buffer.from(JSON.stringify(large))));
});

consoleTest("a binary payload is shown in hex", shop, async (ui) => {
  const body = Buffer.from(Array.from({ length: 100_000 }, (_, i) => i % 256));
  const response = await fetch(`${shop.ingressUrl}/Tools/bytes`, {
    method: "POST",
    headers: { "content-type": "application/octet-stream" },
    body,
  });
  await ui.open(`/invocations/${response.headers.get("x-restate-id")}`);
  await ui.sees(ui.region("Input"), "00 01 02 03", "binary · first 1 KiB of 97.7 KiB");
  await ui.audit("binary payload");
  assert.ok((await ui.download(ui.button("Download the input"))).equals(body));
});

consoleTest("a downloaded journal replays in check-upgrade", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.reach("completed", "/Ledger/saved/fill", 3)}`);
  const file = join(shop.folder, "journal.json");
  writeFileSync(file, await ui.download(ui.button("Download for check-upgrade")));
  const check = ["check-upgrade", "--from", file, "--endpoint", String(shop.servicesPort)];
  assert.match(execFileSync(`${process.env.PERDURE}-sim`, check, { encoding: "utf8" }), /^1 passed, 0 failed/m);
});

consoleTest("a journal of 10,000 entries has pages and a search", shop, async (ui) => {
  const timeline = ui.region("Timeline");
  await ui.open(`/invocations/${await shop.reach("completed", "/Ledger/long/fill", 10_000)}`);
  await ui.sees(timeline, "10,002 steps", "row 99");
  assert.ok((await pageSize(ui)).elements < 3000);
  await ui.button("Page 101").click();
  await ui.sees(timeline, "row 10000");
  await ui.field("Find a step").fill("ROW 7777");
  await ui.counts(timeline.getByRole("listitem"), 1);
  await ui.sees(timeline.getByRole("listitem").locator("code"), "7777");
  await timeline.getByText("Failed", { exact: true }).click();
  await ui.sees(timeline, "No step matches");

  await ui.link("state").click();
  await entry(ui, "row 1").waitFor();
  await ui.button("Next").click();
  await entry(ui, "row 1").waitFor({ state: "detached" });
  await ui.button("Previous").click();
  await entry(ui, "row 1").waitFor();
});

consoleTest("a call tree that is too wide leads to a query for all calls", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.reach("completed", "/Tools/broadcast", 20)}`);
  await ui.counts(ui.link("Mail/send", ui.region("Call tree")), 12);
  await ui.link("8 more calls").click();
  await ui.button("Run").click();
  await ui.counts(ui.rows("Result"), 20);
});

consoleTest("state can be browsed, edited, extended and deleted", shop, async (ui) => {
  await Promise.all(Array.from({ length: 60 }, (_, i) => shop.call(`/Cart/guest-${i}/add`, i)));
  await shop.call("/Cart/ann/add", "kettle");
  await shop.call("/Cart/ann/attach", 100_000);
  const keys = ui.region("Keys with state");
  await ui.open("/state");
  await ui.field("Service").selectOption("Cart");
  await ui.counts(keys.getByRole("link"), 50);
  await ui.button("Next", keys).click();
  await ui.counts(keys.getByRole("link"), 12);
  await ui.enter("Key", "ann");
  await ui.button("Load 97.7 KiB").click();
  await ui.sees(entry(ui, "photo"), "ff ff ff");

  await ui.button("Edit", entry(ui, "items")).click();
  await ui.field("Value").fill('["teapot", 9007199254740993]');
  await ui.audit("edit state");
  await ui.confirm("Save");
  assert.equal(await (await shop.raw("/Cart/ann/items")).json().then((items) => items[0]), "teapot");
  await ui.sees(entry(ui, "items"), "9007199254740993");

  await ui.button("Edit", entry(ui, "items")).click();
  await shop.call("/Cart/ann/add", "meanwhile");
  await ui.button("Save").click();
  await ui.sees(ui.dialog.getByRole("alert"), "has changed since you opened it");
  await ui.confirm("Back");

  await ui.button("Add an entry").click();
  await ui.field("Name").fill("coupon");
  await ui.field("Value").fill('"SPRING"');
  await ui.confirm("Save");
  await ui.button("Delete", entry(ui, "currency")).click();
  await ui.confirm("Delete");
  const stored = await shop.rows(
    "SELECT key FROM state WHERE service_name = 'Cart' AND service_key = 'ann' ORDER BY key",
  );
  assert.deepEqual(
    stored.map((row) => row.key),
    ["coupon", "items", "photo"],
  );
  await ui.act("Delete all");
  await ui.sees(ui.main, "This key has no state");
});

consoleTest("a change to a locked object says that it waits", shop, async (ui) => {
  const holder = await shop.reach("suspended", "/Inventory/cups/recount");
  await ui.open("/state?service=Inventory&key=cups");
  await ui.sees(ui.main, "holds this key");
  await ui.button("Add an entry").click();
  await ui.field("Name").fill("stock");
  await ui.field("Value").fill("7");
  await ui.confirm("Save");
  await ui.sees(ui.page.getByRole("status"), "Queued behind");
  await shop.adminCall("PATCH", `/invocations/${holder}/kill`);
  await ui.sees(entry(ui, "stock"), "7");

  await shop.call("/Checkout/early/approve");
  await ui.open("/state?service=Checkout&key=early");
  await ui.sees(ui.rows("Promises"), "approval", "Resolved");
});

consoleTest("the SQL page runs queries, pages their rows and explains errors", shop, async (ui) => {
  ui.expectFailures(400, 500);
  const rows = ui.rows("Result");
  async function run(query: string) {
    await ui.field("Query").fill(query);
    await ui.field("Query").press("Control+Enter");
  }
  await ui.open("/sql");
  await run("SELECT nonsense FROM state");
  await ui.sees(ui.page.getByRole("alert"), "nonsense");
  await run(SLOW_QUERY);
  await ui.button("Stop waiting").click();
  await ui.sees(ui.main, "Run a query");
  await run("SELECT key, NULL AS empty FROM state WHERE service_name = 'Ledger' ORDER BY value_utf8::int LIMIT 150");
  await ui.sees(ui.region("Result"), "150 rows", "NULL");
  await ui.button("Next").click();
  await ui.counts(rows, 50);
  assert.match(
    (await ui.download(ui.button("Download CSV"))).toString(),
    /^"key","empty"\r\n"row 1",\r\n(.*\r\n){149}$/,
  );
  await ui.page.reload();
  assert.match(await ui.field("Query").inputValue(), /LIMIT 150$/);

  await ui.button("Examples").click();
  await ui.page.getByRole("menuitem").first().waitFor();
  const examples = await ui.page.getByRole("menuitem").allInnerTexts();
  for (const [i, name] of examples.entries()) {
    if (i > 0) await ui.button("Examples").click();
    const [response] = await Promise.all([
      ui.page.waitForResponse(/query$/),
      ui.page.getByRole("menuitem", { name }).click(),
    ]);
    assert.equal(response.status(), 200, name);
    await ui.page.getByRole("menu").waitFor({ state: "detached" });
  }
  await ui.region("Tables").getByText("sys_invocation", { exact: true }).click();
  await ui.button("Show 20 rows").click();
  await ui.sees(ui.region("Result"), "completion_retention");
  await ui.audit("sql");
  await rows.getByRole("link").first().click();
  await ui.region("Timeline").waitFor();
});

consoleTest(
  "an id can be copied",
  shop,
  async (ui) => {
    const id = await shop.reach("completed", "/Tools/echo", 1);
    await ui.open(`/invocations/${id}`);
    await ui.button("Copy the id").click();
    await eventually(
      () => ui.page.evaluate(() => navigator.clipboard.readText()),
      (text) => text === id,
    );
  },
  { permissions: ["clipboard-read", "clipboard-write"] },
);

// Scopes on the pages of services, invocations and state.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
before(async () => {
  await shop.start();
  await shop.register();
});
after(() => shop.end());

consoleTest("a call in a scope leads to that scope's invocation and state", shop, async (ui) => {
  await shop.call("/Ledger/books/fill", 1);
  await ui.open("/services?name=Ledger&key=books");
  await ui.field("Scope").fill("acme");
  await ui.field("Limit key").fill("eu/batch");
  await ui.field("Body").fill("2");
  await ui.field("Body").press("Control+Enter");
  await ui.link("Open the invocation").click();
  await ui.sees(ui.region("Details"), "acme", "eu/batch");
  await ui.link("state").click();
  await ui.sees(ui.region("Ledger/books in acme"), "row 2");

  await ui.open("/state?service=Ledger&key=books");
  await ui.sees(ui.region("Ledger/books"), "row 1");
  assert.doesNotMatch(await ui.region("Ledger/books").innerText(), /row 2/);
  await ui.link("Scope acme").click();
  await ui.page.waitForURL(/scope=acme/);
  await ui.link("books").click();
  await ui.sees(ui.region("Ledger/books in acme"), "row 2");
});

// Traffic splits and the time to live of state, as the console changes them.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import { consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
const next = await Shop.create();
before(async () => {
  await Promise.all([shop.start(), next.startServices()]);
  await shop.register();
});
after(() => Promise.all([shop.end(), next.end()]));

const account = async () => (await shop.adminCall("GET", "/services/Account")).body;

consoleTest("a canary's share is raised, and it is rolled back", shop, async (ui) => {
  await shop.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${next.servicesPort}`, traffic_percent: 5 });
  const button = (name: string) => ui.page.getByRole("button", { name, exact: true }).last();
  await ui.open("/deployments");
  await ui.sees(ui.main, "Account · revision 1 · 95%");
  await button("Share").click();
  await ui.page.getByLabel("Percent of new invocations").fill("12.5");
  await button("Save").click();
  await ui.sees(ui.main, "Account · revision 2 · 12.5%");
  await button("Roll back").click();
  await ui.page.getByRole("dialog").getByRole("button", { name: "Roll back" }).click();
  await ui.sees(ui.main, "Drained");
  assert.equal((await account()).canary, undefined);
});

consoleTest("the time to live of state is set and cleared", shop, async (ui) => {
  for (const [typed, stored] of [
    ["2 hours", "2h"],
    ["", undefined],
  ]) {
    await ui.open("/services?name=Account");
    await ui.page.getByLabel("State time to live").fill(typed!);
    await ui.page.getByRole("button", { name: "Save" }).click();
    await ui.sees(ui.page.getByRole("status", { name: "Notifications" }), "Settings saved");
    assert.equal((await account()).state_ttl, stored);
  }
});

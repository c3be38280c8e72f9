// Schedules, as the console changes them.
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

const NAME = "<img src=x> 100%/a";
const stored = () => shop.adminCall("GET", `/schedules/${encodeURIComponent(NAME)}`);

consoleTest("a schedule is created, run, paused, edited and deleted", shop, async (ui) => {
  const dialog = ui.page.getByRole("dialog");
  const click = (name: string) => ui.page.getByRole("button", { name, exact: true }).last().click();
  const fill = (label: string, text: string) => dialog.getByLabel(label, { exact: true }).fill(text);
  ui.expectFailures(400, 404); // The wrong expression, and the check that the name is free.
  await ui.open("/schedules");
  await ui.sees(ui.main, "No schedules yet");
  await click("Create a schedule");
  await fill("Name", NAME);
  await fill("Target", "Account/ann/deposit");
  await fill("Cron expression or interval", "0 9 30 2 *");
  await fill("Time zone", "europe/berlin");
  await fill("Input, as JSON", '{"id": 12345678901234567890}');
  await click("Show next runs");
  await ui.sees(dialog, "never fires");
  await fill("Cron expression or interval", "0 9 29 2 *");
  await click("Show next runs");
  await ui.sees(dialog, "Next runs");
  await ui.audit("schedule dialog");
  await click("Save");
  await ui.sees(ui.main, "Europe/Berlin");

  await click("Run now");
  await ui.sees(ui.main, "Last run");
  await click("Pause");
  await ui.sees(ui.main, "Paused");
  await ui.audit("schedules");

  await click("Edit");
  assert.match(await dialog.getByLabel("Input, as JSON").inputValue(), /12345678901234567890/);
  await fill("Cron expression or interval", "1 hour 30 min");
  await click("Show next runs");
  await click("Save");
  await ui.sees(ui.main, "1h 30m");
  const { paused, started } = (await stored()).body;
  assert.deepEqual({ paused, started }, { paused: true, started: 1 });

  await click("Delete");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await ui.sees(ui.main, "No schedules yet");
  assert.equal((await stored()).status, 404);
});

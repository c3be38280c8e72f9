// Limits, rules and pauses, as the console changes them.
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

const stored = async () => (await shop.adminCall("GET", "/limits")).body;

consoleTest("a service is limited and paused, and a rule and a queue are changed", shop, async (ui) => {
  const dialog = ui.page.getByRole("dialog");
  const card = (name: string) => ui.page.getByRole("region", { name, exact: true });
  const [limits, rules, queues] = ["Services, handlers and deployments", "Rules for scopes", "Longest queues"].map(
    card,
  );
  const fill = (label: string, text: string) => dialog.getByLabel(label, { exact: true }).fill(text);
  const click = (within: typeof dialog, name: string) => within.getByRole("button", { name, exact: true }).click();
  async function submit(name: string) {
    await click(dialog, name);
    await dialog.waitFor({ state: "detached" });
  }
  const act = (within: typeof dialog, name: string) => click(within, name).then(() => submit(name));

  ui.expectFailures(422);
  await ui.open("/flow");
  await click(limits, "Add a limit");
  await dialog.getByLabel("Service, handler or deployment").selectOption("Account");
  await fill("Running at once", "5");
  await fill("Starts per interval", "10");
  await fill("Interval", "soon");
  await click(dialog, "Save");
  await ui.sees(dialog, "rate.interval");
  await fill("Interval", "1 min");
  await ui.audit("limit dialog");
  await submit("Save");
  await ui.sees(limits, "10 per 1m");
  await act(limits, "Pause");
  const rate = { count: 10, interval: "1m", burst: 10 };
  assert.deepEqual((await stored()).cluster_limits, [{ service: "Account", concurrency: 5, rate, paused: true }]);

  await click(rules, "Add a rule");
  await fill("Pattern", "*");
  await fill("Starts per interval", "3");
  await fill("Description", "<img src=x>");
  await submit("Save");
  await ui.sees(rules, "<img src=x>");
  await click(rules, "Edit");
  await fill("Starts per interval", "");
  await fill("Running at once", "2");
  await submit("Save");
  await act(rules, "Disable");
  const [rule] = (await stored()).rules;
  assert.deepEqual([rule.limits, rule.disabled], [{ concurrency: 2 }, true]);

  await shop.call("/restate/scope/acme/send/Account/ann/deposit", 1);
  await ui.sees(card("Busiest scopes and limit keys"), "acme");
  await click(queues, "Load");
  await ui.sees(queues, "A pause");
  await ui.audit("flow control");
  await act(queues, "Pause");
  await ui.sees(card("Paused queues"), "vq_1");
  await act(card("Paused queues"), "Resume");

  await act(rules, "Delete");
  await act(limits, "Unlimit");
  await act(limits, "Resume");
  assert.deepEqual(await stored(), { rules: [], cluster_limits: [], paused_vqueues: [] });
});

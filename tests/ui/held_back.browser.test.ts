// The console names the true reason why an invocation or a schedule does not go on.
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

const sendInScope = async (target: string) =>
  (await shop.call<{ invocationId: string }>(`/restate/scope/acme/send/${target}?limit-key=eu`, 1)).invocationId;

consoleTest("a call that a rule holds waits for the limits, and not for a key", shop, async (ui) => {
  await shop.adminCall("PUT", "/limits/rules", [{ pattern: "acme/eu", limits: { rate: { count: 1, interval: "1d" } } }]);
  await sendInScope("Tools/echo");
  for (const target of ["Tools/echo", "Cart/ann/add", "Cart/ann/add", "Cart/ann/items"]) {
    await ui.open(`/invocations/${await sendInScope(target)}`);
    await ui.sees(ui.region("Waiting for"), "under the limits of the scope acme");
  }
});

consoleTest("a paused service is marked, and its invocations name the pause", shop, async (ui) => {
  await shop.adminCall("POST", "/services/Mail/pause");
  await ui.open("/services");
  await ui.sees(ui.rows("Services"), /Mail\s+Paused/);
  await ui.link("Mail").click();
  await ui.sees(ui.heading, "Paused");
  await ui.open(`/invocations/${await shop.send("/Mail/send", { to: "ann", template: "receipt" })}`);
  await ui.sees(ui.region("Input"), "receipt");
  await ui.link("paused service").click();
  await ui.sees(ui.heading, "Flow control");
});

consoleTest("a delayed invocation shows its input", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.send("/Tools/echo", "tomorrow's tea", "?delay=1d")}`);
  await ui.sees(ui.region("Input"), "tomorrow's tea");
});

consoleTest("a schedule that its paused run blocks says so, and lists its runs", shop, async (ui) => {
  await shop.adminCall("PUT", "/schedules/settle", { target: "Payments/settle", every: "1s", overlap: "skip" });
  await ui.open("/schedules");
  await ui.sees(ui.main, "Blocked", "is paused");
  await ui.page.getByText("Recent runs").click();
  await ui.sees(ui.rows("Invocations"), "certificate has expired");
  await ui.audit("blocked schedule");
});

consoleTest("a journal mismatch shows its difference", shop, async (ui) => {
  await ui.open(`/invocations/${await shop.send("/Tools/drift")}`);
  await ui.sees(ui.region("Waiting for").getByRole("group", { name: "Error" }), "step 0", "step 1");
});

consoleTest("the keys with state are sorted across pages", shop, async (ui) => {
  const keys = Array.from({ length: 60 }, (_, number) => `key${100 + number}`);
  await Promise.all(keys.map((key) => shop.call(`/Ledger/${key}/fill`, 1)));
  await ui.open("/state?service=Ledger");
  const listed = ui.region("Keys with state").getByRole("listitem");
  await ui.counts(listed, 50);
  assert.deepEqual(await listed.allInnerTexts(), keys.slice(0, 50));
  await ui.button(/Next/).click();
  await ui.sees(listed, "key159");
  assert.deepEqual(await listed.allInnerTexts(), keys.slice(50));
});

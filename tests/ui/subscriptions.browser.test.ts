// Kafka clusters and subscriptions, as the console changes them. The broker closes every connection.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { after, before } from "node:test";
import { consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
const broker = createServer((socket) => socket.destroy());
before(async () => {
  await once(broker.listen(0, "127.0.0.1"), "listening");
  await shop.start();
  await shop.register();
});
after(async () => {
  await shop.end();
  broker.close();
});

consoleTest("a subscription is created, shows its blocked partition, and is deleted", shop, async (ui) => {
  const dialog = ui.page.getByRole("dialog");
  const click = (name: string) => ui.page.getByRole("button", { name, exact: true }).first().click();
  const fill = (label: string, text: string) => dialog.getByLabel(label, { exact: true }).fill(text);
  const servers = `127.0.0.1:${(broker.address() as AddressInfo).port}`;
  ui.expectFailures(400, 404);
  await ui.open("/subscriptions");
  await click("Add a Kafka cluster");
  await fill("Name", "main");
  await fill("Properties, as JSON", JSON.stringify({ "bootstrap.servers": servers, "plugin.library.paths": "x" }));
  await ui.button("Save").click();
  await ui.sees(dialog, "is not allowed");
  await fill("Properties, as JSON", JSON.stringify({ "bootstrap.servers": servers, "sasl.password": "hunter2" }));
  await ui.audit("kafka cluster dialog");
  await ui.confirm("Save");
  await ui.sees(ui.main, "***");
  await click("Edit");
  assert.doesNotMatch(await dialog.getByLabel("Properties, as JSON").inputValue(), /hunter2/);
  await ui.confirm("Save");

  await click("Create a subscription");
  await fill("Topic", "orders");
  await fill("Handler", "Account/deposit");
  await ui.confirm("Save");
  await ui.sees(ui.main, "kafka://main/orders");

  const [{ id }] = (await shop.adminCall("GET", "/subscriptions")).body.subscriptions;
  const blocked = { partition: 2, node: "N1", delivered_offset: 7, lag: 3, blocked_offset: 7, error: "<b>no key</b>" };
  await ui.page.route("**/status", (route) =>
    route.request().url().includes(id)
      ? route.fulfill({ json: { state: "blocked", lag: 3, consumers: [], partitions: [blocked] } })
      : route.fallback(),
  );
  await ui.sees(ui.main, "<b>no key</b>");
  await ui.audit("subscriptions");
  await click("Skip");
  await ui.confirm("Skip");
  const { skips } = (await shop.adminCall("GET", `/subscriptions/${id}/status`)).body;
  assert.deepEqual(skips, [{ partition: 2, offset: 7 }]);

  await click("Delete");
  await ui.confirm("Delete");
  await ui.sees(ui.main, "No subscriptions yet");
});

// Every page with data: light, dark and narrow, and by keyboard alone.
import assert from "node:assert/strict";
import { after, before } from "node:test";
import type { Locator } from "playwright-core";
import { type Console, consoleTest } from "./browser.ts";
import { fillShop, LARGE_ORDER } from "./traffic.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
before(async () => {
  await shop.start();
  await shop.register();
  await fillShop((path, body) => shop.call(path, body));
  await shop.adminCall("POST", "/jobs", { action: "purge", filter: "target = 'Cart/bo/add'" });
});
after(() => shop.end());

async function auditPages(ui: Console, variant: string) {
  const suspended = async (target: string) => `/invocations/${await shop.findSuspended(`target = '${target}'`)}`;
  const pages = {
    overview: ["/", "Deadlock between"],
    invocations: ["/invocations", "Payments/refund"],
    invocation: [await suspended(`Checkout/${LARGE_ORDER}/run`), "rcpt_1042"],
    deadlock: [await suspended("Account/ann/transfer"), "wait for each other"],
    state: ["/state?service=Cart&key=ann", "kettle"],
    sql: ["/sql", "sys_journal"],
    flow: ["/flow", "Rules for scopes"],
    services: ["/services", "Virtual object"],
    service: ["/services?name=Checkout", LARGE_ORDER],
    deployments: ["/deployments", "Active"],
    jobs: ["/jobs", "Done"],
    cluster: ["/cluster", "4 of 4"],
  };
  for (const [name, [path, text]] of Object.entries(pages)) {
    await ui.open(path);
    await ui.sees(ui.main, text);
    await ui.audit(`${variant} ${name}`);
  }
}

consoleTest("every page is accessible in the light theme", shop, (ui) => auditPages(ui, "light"));
consoleTest("every page is accessible in the dark theme", shop, (ui) => auditPages(ui, "dark"), {
  colorScheme: "dark",
});

consoleTest(
  "every page fits a narrow window, which has a menu",
  shop,
  async (ui) => {
    await auditPages(ui, "narrow");
    await ui.button("Menu").click();
    await ui.link("State", ui.dialog).waitFor();
    await ui.audit("narrow menu");
    await ui.link("State", ui.dialog).click();
    await ui.dialog.waitFor({ state: "detached" });
    await ui.sees(ui.heading, "State");
  },
  { viewport: { width: 380, height: 760 } },
);

consoleTest(
  "the theme follows the system until the user chooses one",
  shop,
  async (ui) => {
    const background = () => ui.page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    await ui.open("/");
    await ui.button("Use the light theme").waitFor();
    const dark = await background();
    await ui.button("Use the light theme").click();
    await ui.page.reload();
    await ui.button("Use the dark theme").waitFor();
    assert.notEqual(await background(), dark);
  },
  { colorScheme: "dark" },
);

consoleTest("an invocation can be found, inspected and cancelled with the keyboard alone", shop, async (ui) => {
  const { keyboard } = ui.page;
  const hasFocus = (target: Locator) => target.evaluate((element) => element === document.activeElement);
  async function tabTo(target: Locator, key = "Tab") {
    for (let presses = 0; !(await hasFocus(target)); presses++) {
      assert.ok(presses < 60, `${key} does not reach ${target}`);
      await keyboard.press(key);
    }
  }
  await ui.open("/services");
  await ui.link("Inventory").waitFor();
  await keyboard.press("Tab");
  assert.ok(await hasFocus(ui.link("Skip to content")));
  await keyboard.press("/");
  await keyboard.type("inventory/teapot\n");
  await ui.counts(ui.rows("Invocations"), 2);

  await tabTo(ui.button("Act on all matching"));
  await keyboard.press("Enter");
  await ui.page.getByRole("menu").waitFor();
  await tabTo(ui.page.getByRole("menuitem", { name: "Kill" }), "ArrowDown");
  await keyboard.press("Enter");
  await ui.sees(ui.dialog, "2 invocations match");
  await keyboard.press("Escape");
  await ui.dialog.waitFor({ state: "detached" });
  assert.ok(await hasFocus(ui.button("Act on all matching")), "the focus returns to the menu's button");

  await tabTo(ui.link("Inventory/teapot/recount"));
  await keyboard.press("Enter");
  await tabTo(ui.button(/night shift/));
  await keyboard.press("Space");
  await ui.sees(ui.region("Timeline"), "Due 20");
  await tabTo(ui.button("Cancel"), "Shift+Tab");
  await keyboard.press("Enter");
  await tabTo(ui.button("Cancel", ui.dialog));
  await keyboard.press("Enter");
  await ui.sees(ui.heading, "Failed");
});

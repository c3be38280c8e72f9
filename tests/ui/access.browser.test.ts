// Sign-in with tokens.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { type Console, consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const TOKENS = { admin: "a".repeat(32), read: "r".repeat(32), invoke: "i".repeat(32) };
const shop = await Shop.create();
const file = join(shop.folder, "tokens");
const writeTokens = (read: string) =>
  writeFileSync(file, `ops admin ${TOKENS.admin}\nviewer read ${read}\nshop invoke ${TOKENS.invoke}\n`, {
    mode: 0o600,
  });

before(async () => {
  writeTokens(TOKENS.read);
  await shop.start({ "admin-tokens-file": file, "ingress-tokens-file": file });
});
after(() => shop.end());

async function signIn(ui: Console, token: string) {
  await ui.page.locator("input[type=password]").fill(token);
  await ui.button("Sign in").click();
}

consoleTest(
  "an admin token opens the page that was asked for, and never reaches a handler or a URL",
  shop,
  async (ui) => {
    ui.expectFailures(401, 403);
    const urls: string[] = [];
    ui.page.on("request", (request) => urls.push(request.url()));
    await ui.open("/deployments");
    await ui.sees(ui.heading, "Sign in");
    await ui.audit("sign in");
    for (const [token, message] of [
      ["wrong-wrong-wrong", "does not know this token"],
      ["tökén", "printable ASCII"],
      [TOKENS.invoke, "needs the role"],
    ]) {
      await signIn(ui, token);
      await ui.sees(ui.page.getByRole("alert"), message);
    }
    await signIn(ui, ` Bearer ${TOKENS.admin} `);
    await ui.button("Register a deployment").click();
    await ui.enter("Address", `127.0.0.1:${shop.servicesPort}`);
    await ui.confirm("Register");

    await ui.open("/services?name=Cart");
    await ui.field("Body").fill("1");
    await ui.enter("Key", "ann");
    await ui.link("Open the invocation").click();
    await ui
      .region("Input")
      .getByText(/\d headers?/)
      .click();
    assert.ok(![await ui.main.innerText(), ...urls].some((text) => text.includes(TOKENS.admin)));
    assert.equal(await ui.page.evaluate(() => localStorage.getItem("perdure.token")), null);
    await ui.button("Sign out").click();
    await ui.sees(ui.heading, "Sign in");
    assert.equal(await ui.page.evaluate(() => sessionStorage.length), 0);
  },
);

consoleTest("a read token sees everything, changes nothing, and is signed out when it is revoked", shop, async (ui) => {
  ui.expectFailures(401);
  await ui.open("/");
  await ui.field("Stay signed in on this browser").check();
  await signIn(ui, TOKENS.read);
  await ui.sees(ui.page.getByRole("banner"), "viewer (read only)");
  await ui.sees(ui.main, "Nothing needs attention");
  await ui.page.evaluate(() => sessionStorage.clear());
  const changes = {
    "/deployments": ["Register a deployment", "Remove"],
    "/services?name=Cart": ["Call", "Save"],
    "/state?service=Cart&key=ann": ["Add an entry", "Delete all", "Edit", "Delete"],
    "/hooks": ["Create a hook"],
    "/jobs": [],
    "/invocations": ["Act on all matching"],
  };
  for (const [path, buttons] of Object.entries(changes)) {
    await ui.open(path);
    await ui.main.waitFor();
    for (const name of buttons) assert.ok(await ui.button(name).first().isDisabled(), name);
  }
  await ui.link("Cart/ann/add").click();
  assert.ok(await ui.button("Purge").isDisabled());

  writeTokens("n".repeat(32));
  await ui.sees(ui.main, "no longer accepts the token");
});

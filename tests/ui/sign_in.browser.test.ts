// Sign-in at a real OpenID Connect issuer, and what a team's user then sees.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { CONSOLE_CLIENT, Issuer } from "../e2e/issuer.ts";
import { type Console, consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
const issuer = await Issuer.start(shop.adminUrl);

before(async () => {
  const roles = join(shop.folder, "roles");
  writeFileSync(roles, "groups=ops admin\ngroups=carts operate:Cart read:Cart\ngroups=watchers observe\n");
  await Promise.all([
    shop.startServer({
      ...issuer.environment(roles),
      PERDURE_OIDC_CLIENT_ID: CONSOLE_CLIENT,
      PERDURE_OIDC_PORTS: "admin",
      PERDURE_PARTITIONS: "4",
    }),
    shop.startServices(),
  ]);
  const registered = await fetch(`${shop.adminUrl}/deployments`, {
    method: "POST",
    headers: { authorization: `Bearer ${await issuer.token("ops")}`, "content-type": "application/json" },
    body: JSON.stringify({ uri: `http://127.0.0.1:${shop.servicesPort}` }),
  });
  assert.equal(registered.status, 201);
  await shop.call("/Cart/ann/add", "a secret payload");
});
after(() => Promise.all([shop.end(), issuer.stop()]));

async function signIn(ui: Console, path: string, user: string) {
  ui.expectFailures(401);
  ui.allowOrigin(issuer.url);
  await ui.open(path);
  await ui.button(/^Sign in with 127/).click();
  await ui.enter("User", user);
}

const PAGES = ["/", "/invocations", "/services", "/deployments", "/state", "/schedules", "/hooks", "/jobs", "/flow"];

async function visitEveryPage(ui: Console): Promise<string> {
  let seen = "";
  for (const path of [...PAGES, "/subscriptions"]) {
    await ui.open(path);
    await ui.heading.waitFor();
    await ui.counts(ui.page.getByRole("status", { name: "Loading" }), 0);
    seen += await ui.main.innerText();
  }
  return seen;
}

consoleTest("the code flow with PKCE returns to the page that was asked for", shop, async (ui) => {
  const urls: string[] = [];
  ui.page.on("request", (request) => urls.push(request.url()));
  await signIn(ui, "/services?name=Cart", "ops");
  await ui.sees(ui.page.getByRole("banner"), "user of ops");
  assert.equal(ui.page.url(), `${shop.adminUrl}/ui/services?name=Cart`);
  assert.ok(urls.some((url) => url.includes("code_challenge_method=S256")));
  await ui.field("Body").fill("1");
  await ui.enter("Key", "bob");
  await ui.link("Open the invocation").waitFor();
  assert.match(shop.log, /audit port=admin user="user of ops" .*console\/call.* subject=ops/);
  await ui.button("Sign out").click();
  await ui.sees(ui.heading, "Sign in");
  await ui.audit("sign in at an issuer");
});

consoleTest("a team's user sees only its services, and no page fails", shop, async (ui) => {
  await signIn(ui, "/invocations", "carts");
  await ui.link("Cart/ann/add").click();
  await ui.sees(ui.main, "a secret payload");
  assert.ok(await ui.button("Purge").isEnabled());
  assert.doesNotMatch(await visitEveryPage(ui), /Account|needs the role/);
  await ui.open("/deployments");
  assert.ok(await ui.button("Register a deployment").isDisabled());
});

consoleTest("an observer sees an invocation without its payload", shop, async (ui) => {
  await signIn(ui, "/invocations", "watchers");
  await ui.link("Cart/ann/add").click();
  assert.ok(await ui.button("Purge").isDisabled());
  await ui.audit("an invocation without payloads");
  const seen = (await ui.main.innerText()) + (await visitEveryPage(ui));
  assert.match(seen, /Account/);
  assert.doesNotMatch(seen, /a secret payload/);
});

for (const [user, reason] of [
  ["nobody", "the user has declined"],
  ["strangers", "needs the role"],
]) {
  consoleTest(`the sign-in of ${user} fails with the reason`, shop, async (ui) => {
    ui.expectFailures(403);
    await signIn(ui, "/", user);
    await ui.sees(ui.page.getByRole("alert"), reason);
  });
}

// A new user's path from an empty server to a first result, and the pages of services and deployments.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before } from "node:test";
import { eventually } from "../e2e/harness.ts";
import { consoleTest } from "./browser.ts";
import { MARKUP, Shop } from "./world.ts";

const shop = await Shop.create();
const next = await Shop.create();
before(() => Promise.all([shop.start(), next.startServices()]));
after(() => Promise.all([shop.end(), next.end()]));

consoleTest("the tests notice what the content security policy blocks", shop, async (ui) => {
  const response = await ui.open("/");
  assert.match(response!.headers()["content-security-policy"], /^default-src 'self'(?!.*unsafe)/);
  await ui.page.evaluate(() =>
    document.head.append(Object.assign(document.createElement("style"), { textContent: "a{}" })),
  );
  await eventually(
    async () => ui.problems,
    (problems) => problems.some((problem) => problem.includes("policy violation: style-src")),
  );
  ui.problems = ui.problems.filter((problem) => !/policy/i.test(problem));
});

consoleTest("every empty page says how to begin", shop, async (ui) => {
  await ui.page.goto(shop.adminUrl);
  const pages = {
    Overview: "Run your first durable function",
    Invocations: "No invocations yet",
    State: "No service has state",
    SQL: "Run a query",
    Services: "No services yet",
    Deployments: "No deployments yet",
    Hooks: "No hooks yet",
    "Bulk jobs": "No jobs yet",
    Cluster: "The server has no backup destination",
  };
  for (const [name, text] of Object.entries(pages)) {
    await ui.link(name, ui.page.getByRole("navigation")).click();
    await ui.sees(ui.main, text);
    assert.equal(await ui.page.title(), `${name} · Perdure`);
    for (const colorScheme of ["dark", "light"] as const) {
      await ui.page.emulateMedia({ colorScheme });
      await ui.page.locator(`html[data-mantine-color-scheme=${colorScheme}]`).waitFor();
      await ui.audit(`empty ${colorScheme} ${name}`);
    }
  }
  const missing = {
    "/nothing/here": "no such page",
    "/invocations/inv_1'x": "There is no invocation with this id",
    "/services?name=a.b": "No deployment offers this service",
    "/deployments?id=dp_1x": "not registered",
  };
  for (const [path, text] of Object.entries(missing)) {
    await ui.open(path);
    await ui.sees(ui.main, text);
  }
  ui.expectFailures(404); // For a text file, Chromium asks for /favicon.ico.
  await ui.link("Licences").click();
  await ui.sees(ui.page.locator("body"), "@mantine/core", "SIL OPEN FONT LICENSE");
});

consoleTest("the service on the first page runs as it is printed", shop, async (ui) => {
  await ui.open("/");
  const printed = await ui.page.getByRole("group", { name: "the service" }).innerText();
  const source = printed.replace("9080", String(next.ingress));
  const service = spawn(process.execPath, ["--input-type=module", "--eval", source], { cwd: import.meta.dirname });
  try {
    await Promise.race([once(service.stdout, "data"), once(service, "exit")]);
    await ui.button("Register a deployment").click();
    await ui.enter("Address", `127.0.0.1:${next.ingress}`);
    await ui.sees(ui.dialog, "Found 1 service", "Greeter");
  } finally {
    service.kill();
  }
});

consoleTest("registering shows what the address offers before it stores anything", shop, async (ui) => {
  ui.expectFailures(400);
  await ui.open("/");
  await ui.button("Register a deployment").click();
  await ui.enter("Address", `ftp://127.0.0.1:${shop.servicesPort}`);
  await ui.dialog.getByRole("alert").waitFor();
  await ui.dialog.getByText("More options").click();
  await ui.field("Headers for every request").fill("x-team: shop");
  await ui.enter("Address", `127.0.0.1:${shop.servicesPort}`);
  await ui.sees(ui.dialog, "Found 8 services", "Checkout");
  await ui.audit("register");
  assert.deepEqual((await shop.adminCall("GET", "/deployments")).body.deployments, []);
  await ui.confirm("Register");
  await ui.sees(ui.region(new RegExp(`:${shop.servicesPort}`)), "Active", "Cart · revision 1");
  const [deployment] = (await shop.adminCall("GET", "/deployments")).body.deployments;
  assert.deepEqual(deployment.additional_headers, { "x-team": "shop" });

  await ui.button("Register a deployment").click();
  await ui.enter("Address", `127.0.0.1:${shop.servicesPort}`);
  await ui.confirm("Register");
  await ui.sees(ui.page.getByRole("status"), "registered already");

  await ui.button("Register a deployment").click();
  await ui.dialog.getByText("More options").click();
  await ui.dialog.getByLabel("Overwrite the deployment").check();
  await ui.enter("Address", `127.0.0.1:${shop.servicesPort}`);
  await ui.confirm("Register");
  await ui.sees(ui.main, "Cart · revision 2");
  await ui.link("Overview").click();
  await ui.sees(ui.main, "Nothing needs attention");
  await ui.audit("idle overview");
});

consoleTest("the form calls a handler, sends to it, and shows its errors", shop, async (ui) => {
  ui.expectFailures(500);
  const response = ui.page.getByRole("status", { name: "Response" });
  await ui.open("/services");
  await ui.link("Mail").click();
  await ui.sees(ui.heading, "Mail");
  assert.deepEqual(JSON.parse(await ui.field("Body").inputValue()), { template: "receipt", to: "" });
  await ui.field("Body").fill("{oops");
  await ui.sees(ui.main, "not valid JSON");
  await ui.field("Body").fill('{"to": "ann"}');
  await ui.field("Idempotency key").fill("first");
  await ui.button("Call").click();
  await ui.sees(response, "Status 200", '"sent to ann"');
  await ui.link("Open the invocation").click();
  await ui.sees(ui.region("Details"), "first");

  await ui.open("/services?name=Cart");
  await ui.field("Key").fill(MARKUP);
  await ui.field("Body").fill("1");
  await ui.page.getByText("Do not wait").click();
  await ui.field("Delay").fill("2 h");
  await ui.button("Send").click();
  await ui.sees(response, "Status 202");
  assert.deepEqual(await shop.rows("SELECT target_service_key AS key FROM sys_invocation WHERE status = 'scheduled'"), [
    { key: MARKUP },
  ]);
  await ui.enter("Key", "..");
  await ui.sees(ui.page.getByRole("alert"), 'cannot send ".."');

  await ui.open("/services?name=Tools");
  await ui.field("Handler").selectOption("fail");
  await ui.field("Body").fill(JSON.stringify("<b>no</b>"));
  await ui.field("Body").press("Control+Enter");
  await ui.sees(response, "Status 500", "<b>no</b>");
  await ui.field("Handler").selectOption("sleep");
  await ui.button("Call").click();
  await ui.sees(ui.rows("Invocations"), "Tools/sleep");
  await ui.button("Stop waiting").click();
  await ui.sees(ui.main, "The invocation continues");
});

consoleTest("settings are saved, and a bad one is explained", shop, async (ui) => {
  ui.expectFailures(400, 422);
  await ui.open("/services?name=Payments");
  await ui.enter("Journal retention", "soon");
  await ui.sees(ui.page.getByRole("alert"), "journal_retention");
  await ui.button("Discard").click();
  await ui.page.getByRole("switch", { name: "Public" }).uncheck();
  await ui.enter("Journal retention", "3 days");
  await ui.sees(ui.page.getByRole("status"), "Settings saved");
  await ui.sees(ui.region("Settings"), "limits it to 1d");
  await ui.sees(ui.region("Call a handler"), "This handler is private");
  const { body } = await shop.adminCall("GET", "/services/Payments");
  assert.deepEqual(
    [body.public, body.journal_retention, await ui.field("Journal retention").inputValue()],
    [false, "3d", "3d"],
  );
});

consoleTest("an old deployment drains, and can then be removed", shop, async (ui) => {
  const sleeper = await shop.find("target = 'Tools/sleep'");
  const latest = await shop.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${next.servicesPort}` });
  const old = ui.region(new RegExp(`:${shop.servicesPort}`));
  await ui.open("/deployments");
  await ui.sees(old, "Draining");
  await ui.audit("deployments");
  await ui.button("Remove", old).click();
  await ui.sees(ui.dialog, "1 unfinished invocation needs it");
  await ui.confirm("Back");
  await ui.button("Remove drained").click();
  await ui.sees(ui.dialog, "1 deployment stays for unfinished invocations");
  assert.ok(await ui.button("Remove", ui.dialog).isDisabled());
  await ui.confirm("Back");

  await ui.link("1 invocation", old).click();
  await ui.link("Tools/sleep").click();
  await ui.act("Pause");
  await ui.sees(ui.heading, "Paused");
  await ui.button("Resume").click();
  await ui.page.getByLabel("Use the service's latest deployment").check();
  await ui.confirm("Resume");
  await shop.find(`id = '${sleeper}' AND status != 'paused'`);

  await ui.open(`/invocations/${await shop.find("target = 'Mail/send'")}`);
  await ui.button("Restart").click();
  assert.ok(await ui.page.getByLabel("Use the service's latest deployment").isChecked());
  await ui.confirm("Restart");
  await shop.find(`restarted_from IS NOT NULL AND pinned_deployment_id = '${latest.body.id}'`);

  await ui.link("Deployments").click();
  await ui.sees(old, "Drained");
  await ui.button("Remove", old).click();
  await ui.confirm("Remove");
  await old.waitFor({ state: "detached" });
  assert.equal((await shop.adminCall("GET", "/deployments")).body.deployments.length, 1);
});

consoleTest("all drained deployments are removed at once", shop, async (ui) => {
  for (const build of [1, 2, 3])
    await shop.adminCall("POST", "/deployments", { uri: `http://127.0.0.1:${next.servicesPort}/?build=${build}` });
  await ui.open("/deployments");
  await ui.button("Remove drained").click();
  await ui.sees(ui.dialog, "2 deployments are drained");
  await ui.sees(ui.dialog, "?build=2");
  await ui.audit("prune");
  assert.equal((await shop.adminCall("GET", "/deployments")).body.deployments.length, 4);
  await ui.confirm("Remove");
  await ui.region(/build=1/).waitFor({ state: "detached" });
  assert.equal((await shop.adminCall("GET", "/deployments")).body.deployments.length, 2);
});

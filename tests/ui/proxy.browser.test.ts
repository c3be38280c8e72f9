// The console behind nginx with a bare proxy_pass, which replaces Host by the server's address.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { eventually, freePort } from "../e2e/harness.ts";
import { Console, consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const shop = await Shop.create();
const [port, otherPort] = [await freePort(), await freePort()];
const origin = `http://ops.example.com:${port}`;
let nginx: ChildProcess;

before(async () => {
  await shop.start({ "allowed-hosts": "ops.example.com" });
  await shop.register();
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
  writeFileSync(
    join(shop.folder, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
     http { access_log off; ${temporary.join(" ")}
       server { listen 127.0.0.1:${port};
         location / { proxy_pass ${shop.adminUrl}; }
         location /tools/perdure/ { proxy_pass ${shop.adminUrl}/; } }
       server { listen 127.0.0.1:${otherPort}; default_type text/html; return 200 "<title>Another site</title>"; } }`,
  );
  nginx = spawn("/usr/sbin/nginx", ["-p", shop.folder, "-c", "nginx.conf", "-e", "stderr"], { stdio: "inherit" });
  await eventually(
    () => fetch(`http://127.0.0.1:${port}/health`),
    (response) => response.ok,
  );
});
after(() => {
  nginx.kill();
  return shop.end();
});

for (const prefix of ["", "/tools/perdure"]) {
  consoleTest(`the console works under the prefix '${prefix}'`, shop, async ({ page }) => {
    const tab = await page.context().newPage();
    const ui = new Console(tab, origin);
    const paths: string[] = [];
    tab.on("request", (request) => paths.push(new URL(request.url()).pathname));
    const id = await shop.send("/Cart/ann/add", 1);
    await shop.adminCall("POST", "/services/Account/pause");
    await tab.goto(`${origin}${prefix}/`);
    await ui.link("Service Account is paused").click();
    await ui.act("Resume");
    assert.deepEqual((await shop.adminCall("GET", "/limits")).body.cluster_limits, []);
    await tab.goto(`${origin}${prefix}/ui/invocations/${id}`);
    await ui.sees(ui.main, "Cart", "Input");
    assert.deepEqual([...ui.problems, ...paths.filter((path) => !path.startsWith(`${prefix}/`))], []);
  });
}

consoleTest("another port or name still reaches nothing", shop, async ({ page }) => {
  const tab = await page.context().newPage();
  const pause = (url: string, init: RequestInit) =>
    tab.evaluate(
      ([target, options]) =>
        fetch(`${target}/services/Cart/pause`, { method: "POST", ...options }).then(
          (response) => response.status,
          () => 0,
        ),
      [url, init] as const,
    );
  const headers = { "x-perdure-console": "1" };
  await tab.goto(`http://ops.example.com:${otherPort}/`);
  await pause(origin, { mode: "no-cors", headers });
  await pause(origin, { headers });
  await tab.goto(`http://rebound.example.com:${port}/ui/`);
  assert.equal(await pause("", { headers }), 403);
  assert.deepEqual((await shop.adminCall("GET", "/limits")).body.cluster_limits, []);
});

// A cluster of three nodes with backups, a server at its limit, and a server that goes away.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { after } from "node:test";
import { promisify } from "node:util";
import { consoleTest } from "./browser.ts";
import { Shop } from "./world.ts";

const [a, b, c, small] = [await Shop.create(), await Shop.create(), await Shop.create(), await Shop.create()];
after(() => Promise.all([a, b, c, small].map((node) => node.end())));

consoleTest("the cluster page shows nodes, leaders, snapshots and backups, and a node that dies", a, async (ui) => {
  const common = {
    replication: "2",
    "snapshot-destination": `file://${join(a.folder, "bucket")}`,
    "snapshot-interval": "2s",
  };
  const joining = { ...common, join: `127.0.0.1:${a.node}` };
  await Promise.all([
    a.start({ ...common, "node-name": "a" }),
    b.serve({ ...joining, "node-name": "b" }),
    c.serve({ ...joining, "node-name": "c" }),
  ]);
  await a.register();
  await Promise.all(Array.from({ length: 20 }, (_, i) => a.call(`/Cart/${i}/add`, i)));

  const tile = (name: string) => ui.page.getByRole("group", { name });
  await ui.open("/cluster");
  await ui.sees(tile("Nodes alive"), "3 of 3");
  await ui.sees(tile("Partitions with a leader"), "4 of 4");
  await ui.sees(tile("Last backup"), /now|ago/);
  await ui.sees(ui.rows("Nodes"), "Metadata leader", /\d+\.\d+\.\d+ [0-9a-f]{12}/);
  await ui.sees(ui.page.getByRole("main"), /It uses feature level \d+\./);
  await ui.sees(ui.rows("Partitions"), "in step", /(now|ago)$/);
  await ui.audit("cluster of three");

  ui.expectFailures(500, 503);
  await c.killServer();
  await ui.sees(ui.page.getByRole("alert"), "Node c is dead");
  await ui.sees(tile("Nodes alive"), "2 of 3");
  await ui.audit("cluster with a dead node");
  await ui.link("Overview").click();
  await ui.sees(ui.region("Needs attention"), "Node c is dead");
});

consoleTest("an invocation that waits for a limit says so, and the page outlasts a restart", small, async (ui) => {
  const settings = { shards: "1", "concurrent-invocations-max": "1" };
  await small.start(settings);
  await small.register();
  await small.reach("running", "/Tools/hang");
  await ui.open(`/invocations/${await small.reach("ready", "/Tools/echo", 1)}`);
  await ui.sees(ui.region("Waiting for"), "a free slot", "--concurrent-invocations-max");

  ui.expectFailures("net", 500, 503);
  await small.killServer();
  await ui.sees(ui.page.getByRole("alert"), "The server does not answer");
  await ui.sees(ui.heading, "Tools/echo");
  await small.serve({ shards: "1", "start-paused": "true" });
  await ui.sees(ui.region("Waiting for"), "The cluster is paused");
  await promisify(execFile)(process.env.PERDURE!, ["cluster", "resume", "--node", `127.0.0.1:${small.node}`]);
  await ui.sees(ui.heading, "Succeeded");
  await ui.counts(ui.page.getByRole("alert"), 0);
});

// A server uses the host's time zone database if that is newer than its own, and says which it uses.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { World } from "./harness.ts";

// Starts a server beside a database in which Vancouver is always 3 hours behind UTC.
async function withHostZones(version: string, change: (directory: string) => void = () => {}) {
  const world = await World.make();
  try {
    const directory = join(world.folder, "zoneinfo");
    mkdirSync(directory);
    writeFileSync(join(directory, "tzdata.zi"), `# version ${version}\nZ America/Vancouver -3 - TEST\n`);
    execFileSync("/usr/sbin/zic", ["-b", "slim", "-d", directory, join(directory, "tzdata.zi")]);
    change(directory);
    world.servicesScript = "scheduled_services.ts";
    await Promise.all([world.startServer({ TZDIR: directory }), world.startServices()]);
    await world.register();
    const schedule = { target: "Ticks/note", cron: "0 9 1 7 *", timezone: "America/Vancouver" };
    const { body } = await world.adminCall("PUT", "/schedules/morning?dry_run=true", schedule);
    const metrics = await (await fetch(`http://127.0.0.1:${world.node}/metrics`)).text();
    return {
      hour: new Date(body.next_runs[0]).getUTCHours(),
      version: /^perdure_build_info\{.*time_zones="(.+)"\} 1$/m.exec(metrics)![1],
      log: world.log,
    };
  } finally {
    await world.end();
  }
}

test("a newer database of the host is used", async () => {
  const { hour, version, log } = await withHostZones("2999a");
  assert.deepEqual([hour, version], [12, "2999a"]);
  assert.match(log, /time_zones\.chosen.*2999a.*zoneinfo/);
});

test("an older one is not", async () => {
  const { hour, version, log } = await withHostZones("2001a");
  assert.equal(hour, 16);
  assert.match(log, new RegExp(`time_zones\\.chosen.*${version}.*embedded`));
});

test("a newer one that is incomplete is ignored with a warning", async () => {
  const { hour, version, log } = await withHostZones("2999a", (directory) => rmSync(join(directory, "America/Vancouver")));
  assert.equal(hour, 16);
  assert.notEqual(version, "2999a");
  assert.match(log, /time_zones\.ignored.*America\/Vancouver/);
});

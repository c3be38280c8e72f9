// How time passes in simulate(), and what its reports say. ../runners.py runs it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { availableParallelism, loadavg } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { createEndpointHandler } from "@restatedev/restate-sdk";
import { connect } from "@restatedev/restate-sdk-clients";
import { simulate, simulatorPath } from "perdure";
import { HOUR, options, outside, timed } from "./timed_services.mjs";

const { test } = await import(process.env.VITEST ? "vitest" : "node:test");
const handler = createEndpointHandler(options);
const seeds = Number(process.env.SEEDS);
const DAY = 24 * HOUR;
const status = async (sim) => (await sim.state("Timed", "a")).status;

/** Returns the notes that it prints. */
async function simulated(settings, body) {
  const { warn } = console;
  const notes = [];
  console.warn = (text) => notes.push(text);
  await simulate({ handler, ...settings }, (sim) => {
    const ingress = connect({ url: sim.ingressUrl });
    return body(sim, ingress.objectClient(timed, "a"), ingress.objectSendClient(timed, "a"));
  }).finally(() => (console.warn = warn));
  return notes.join();
}

test("only the service's clock moves, and never backwards", async () => {
  const begun = Date.now();
  let latest = 0;
  for (const count of [seeds, 0]) {
    await simulated({ seeds: count }, async (sim, object) => {
      const { before, text, token, after } = await object.readings(DAY);
      assert.deepEqual([text, after - before, token.expires - after], [outside.stored, DAY + 1, HOUR]);
      assert.ok(before > latest);
      assert.equal(await sim.now(), after);
      assert.equal(await object.until([DAY, 2 * DAY, 3 * DAY]), 3 * DAY + 1);
      assert.ok((await object.now()) < (latest = await object.now()), "each call has a later time");
    });
  }
  assert.ok(Date.now() - begun < DAY && new Date() - begun < DAY && new Date().constructor === Date);
  await assert.rejects(simulated({}, () => assert.fail()), /service's clock .* ahead of the test's.*now\(\)/);
});

test("time that passes before the first call counts", () =>
  simulated({}, async (sim, object) => {
    await sim.advance("3650d");
    assert.ok((await object.now()) > Date.now() + 3600 * DAY);
  }));

test("a stalled process changes no timer", async () => {
  await simulated({ time: "manual" }, async (sim, object, sender) => {
    await sender.stall({ stall: 300, ms: 247 });
    await sim.advance(246);
    assert.equal(await status(sim), undefined);
    await sim.advance(1);
    assert.equal(await status(sim), "awake");
  });
  await simulated({}, async (sim, object) => assert.equal(await object.stallInClosure(), "timed-out"));
});

test("a wait that nothing ends in time expires in each seed, with advice", async () => {
  outside.webhook = () => {};
  const advice = /skipped 3h .*Timed\/a\/callback #1 waited for an awakeable.*manual time/;
  assert.match(await simulated({ seeds }, async (sim, object) => assert.equal(await object.callback(), "late")), advice);
  await assert.rejects(simulated({}, async (sim, object) => assert.equal(await object.callback(), "paid")), advice);
});

test("time advances while a closure hangs", () =>
  simulated({ time: "manual" }, async (sim, object, sender) => {
    await sender.work({ ms: null, timeout: HOUR });
    await sim.advance(HOUR - 1);
    assert.equal(await status(sim), undefined);
    await sim.advance(1);
    assert.equal(await status(sim), "late");
  }));

test("time skips again after the timeout of a closure that hangs, and that run replays", async () => {
  const { message } = await simulated({}, async (sim, object) => {
    assert.fail(await object.work({ ms: null, timeout: 200, rest: DAY }));
  }).catch((error) => error);
  assert.match(message, /the test threw .*: late/);
  const replay = spawnSync(simulatorPath, ["replay", message.match(/perdure-sim replay (\S+)/)[1]], { encoding: "utf8" });
  assert.match(replay.stdout, /replayed exactly/);
});

// With this many, some return before the simulation attends to them again (seed 5), or before it
// notices that their timers were lost with a leader (seed 9).
test("neither a fault nor another closure changes whether a closure is in time", async () => {
  const lateOnesTake = (ms) =>
    simulated({ seeds: Math.max(seeds, 9) }, async (sim) => {
      const jobs = [{ ms: 400, timeout: 750 }, ...Array(12).fill({ ms, timeout: 150 })];
      const work = (job, key) => connect({ url: sim.ingressUrl }).objectClient(timed, `${key}`).work(job);
      assert.deepEqual(await Promise.all(jobs.map(work)), ["done", ...Array(12).fill("late")]);
    });
  try {
    await lateOnesTake(800);
  } catch (error) {
    // Only the time in which the service responds counts, which on an overloaded machine may be too little of 800 ms.
    if (loadavg()[0] <= availableParallelism()) throw error;
    await lateOnesTake(3200);
  }
});

test("timers that fire during a closure do not repeat it", () =>
  simulated({}, async (sim, object) => {
    outside.executions = 0;
    await object.heartbeats(2500);
    assert.equal(outside.executions, 1);
  }));

test("a one-way call that keeps failing is named", async () => {
  const notes = await simulated({}, async (sim, object, sender) => {
    await sender.broken({});
    await sim.advance("10m");
  });
  assert.match(notes, /Timed\/a\/broken #1 was still failing when the test ended, after \d\d attempts: .*toFixed/);
});

test("without retries an error reaches the caller, and the test can set state", async () => {
  const notes = await simulated({ disableRetries: true }, async (sim, object, sender) => {
    await assert.rejects(object.broken({}), /toFixed/);
    await sender.broken({});
    await sim.setState("Timed", "a", { status: { nested: "é" } });
    assert.deepEqual(await status(sim), { nested: "é" });
  });
  assert.match(notes, /Timed\/a\/broken #2 was killed after 1 attempt/);
});

test("the first seed repeats each closure, and the steps that it missed are named", async () => {
  const executions = [];
  const notes = await simulated({ seeds: 2 }, async (sim, object) => {
    outside.executions = 0;
    for (let i = 0; i < 3; i++) await object.work({ ms: 0, timeout: HOUR });
    executions.push(outside.executions);
    if (sim.seed === 2) await object.now();
  });
  assert.deepEqual(executions, [3, 6, 3]);
  assert.match(notes, /No seed has disturbed these steps.*\n {2}Timed\/now: run$/);
});

test("no seed starts after the test has been aborted", async () => {
  const controller = new AbortController();
  const seen = [];
  const aborted = simulated({ seeds: 5, signal: controller.signal }, (sim) => {
    seen.push(sim.seed);
    if (sim.seed === 1) controller.abort();
    return sim.seed === 1 && new Promise(() => {});
  });
  await assert.rejects(aborted, { name: "AbortError" });
  assert.deepEqual(seen, [0, 1]);
});

if (process.env.VITEST) {
  let runs = 0;
  test.fails("a test times out", { timeout: 1000 }, () => simulate({ handler, seeds: 1000 }, () => void runs++));
  test("its remaining seeds do not run", async () => {
    const before = runs;
    await simulate({ handler, seeds: 3 }, () => delay(100));
    assert.equal(runs, before);
  });
}

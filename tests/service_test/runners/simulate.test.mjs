// The npm package's simulate(), under node:test and under vitest. ../runners.py runs it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@restatedev/restate-sdk-clients";
import { simulate, simulatorPath } from "perdure";
import { counter, handler, mails, order, outside, tools } from "./services.mjs";

const { test } = await import(process.env.VITEST ? "vitest" : "node:test");
const seeds = Number(process.env.SEEDS);
const simulated = (options, body) => simulate(options, (sim) => body(sim, connect({ url: sim.ingressUrl })));
const failureOf = (promise) => promise.then(() => assert.fail("the simulation passed"), (error) => error);

test("each seed gets an empty cluster, and each call takes effect once", async () => {
  const seen = [];
  await simulated({ handler, seeds }, async (sim, ingress) => {
    seen.push(sim.seed);
    const totals = await Promise.all([1, 1, 1, 1].map((n) => ingress.objectClient(counter, "o'clock").add(n)));
    assert.deepEqual(totals.sort(), [1, 2, 3, 4]);
    assert.deepEqual(await sim.state("Counter", "o'clock"), { total: 4 });
  });
  assert.deepEqual(seen, [...Array(seeds + 1).keys()]);
});

test("the test resolves a promise and an awakeable before the timeout", () =>
  simulated({ handler, seeds }, async (sim, ingress) => {
    const workflow = ingress.workflowClient(order, "a");
    await workflow.workflowSubmit();
    await workflow.pay(12);
    await ingress.resolveAwakeable((await sim.state("Order", "a")).courier, "bike");
    assert.equal(await workflow.workflowAttach(), "12 by bike");
  }));

test("time skips while the test waits, and a cancellation arrives", () =>
  simulated({ handler, seeds }, async (sim, ingress) => {
    const [early, late] = ["early", "late"].map((key) => ingress.workflowClient(order, key));
    await late.workflowSubmit();
    await sim.cancel((await early.workflowSubmit()).invocationId);
    assert.equal((await sim.state("Order", "early")).status, "cancelled");
    assert.equal((await sim.state("Order", "late")).status, "open");
    assert.equal(await late.workflowAttach(), "nothing");
    assert.equal((await sim.state("Order", "late")).status, "expired");
  }));

test("manual time passes only when the test says so", () =>
  simulated({ handler, seeds, time: "manual" }, async (sim, ingress) => {
    await ingress.workflowClient(order, "a").workflowSubmit();
    const result = ingress.workflowClient(order, "a").workflowAttach();
    await sim.advance("6d 23h 59m");
    assert.equal((await sim.state("Order", "a")).status, "open");
    await sim.advance(60_000);
    assert.equal((await sim.state("Order", "a")).status, "expired");
    assert.equal(await result, "nothing");
    await assert.rejects(sim.advance("soon"), /cannot advance by 'soon'/);
  }));

test("a started service reaches the ingress, and its clock follows", () =>
  simulated({ run: "node services.mjs", seeds, args: ["--restart"] }, async (sim, ingress) => {
    assert.equal(await ingress.serviceClient(tools).webhook(), "called back");
    assert.equal(await ingress.serviceClient(tools).daysSlept(), 30);
  }));

test("a request of the test waits for a slow closure, and a request of that closure does not", () =>
  simulated({ handler, seeds }, async (sim, ingress) => {
    outside.work = async () => {
      await delay(40);
      await connect({ url: sim.serviceIngressUrl }).serviceClient(tools).echo(1);
    };
    await ingress.objectSendClient(counter, "a").work();
    assert.deepEqual(await sim.state("Counter", "a"), { status: "done" });
  }));

test("a closure may wait for the test, and may use the test's URL", () =>
  simulated({ handler }, async (sim, ingress) => {
    const { promise, resolve } = Promise.withResolvers();
    outside.work = () => promise;
    await ingress.objectSendClient(counter, "a").work();
    assert.deepEqual(await sim.state("Counter", "a"), { status: "working" });
    resolve();
    assert.equal(await ingress.objectClient(counter, "a").add(1), 1);
    outside.ingressUrl = sim.ingressUrl;
    assert.equal(await ingress.serviceClient(tools).webhook(), "called back");
  }));

test("requests have a size limit", () =>
  simulated({ handler }, async (sim, ingress) => {
    assert.equal((await ingress.serviceClient(tools).echo("x".repeat(2_000_000))).length, 2_000_000);
    await assert.rejects(ingress.serviceClient(tools).echo("x".repeat(2_200_000)), /up to 2 MiB/);
  }));

test("a failed assertion has a report, a recording and a seed that repeats it", async () => {
  const seen = [];
  const attempt = () => failureOf(simulated({ handler, seeds: 50 }, async (sim, ingress) => {
    seen.push(sim.seed);
    mails.length = 0;
    for (let i = 0; i < 3; i++) await ingress.serviceClient(tools).mail();
    assert.equal(mails.length, 3);
  }));
  const { message, cause } = await attempt();
  assert.match(message, /run "mail" executes again/);
  assert.equal(cause.code, "ERR_ASSERTION");
  const replay = spawnSync(simulatorPath, ["replay", message.match(/perdure-sim replay (\S+)/)[1]], { encoding: "utf8" });
  assert.match(replay.stdout, /executes again.*replayed exactly/s);
  const seed = (process.env.PERDURE_SIM_SEED = message.match(/PERDURE_SIM_SEED=(\d+)/)[1]);
  seen.length = 0;
  await attempt().finally(() => delete process.env.PERDURE_SIM_SEED);
  assert.deepEqual(seen, [0, Number(seed)]);
});

test("a call that cannot finish fails the test, even if the test ignores its error", async () => {
  const deadlock = simulated({ handler }, (sim, ingress) => ingress.objectClient(counter, "a").reenter().catch(() => {}));
  await assert.rejects(deadlock, /\(deadlock\).*Counter\/a → Counter\/a/s);
  const waiting = simulated({ handler, args: ["--timeout", "5s"] }, (sim, ingress) => ingress.serviceClient(tools).wait());
  await assert.rejects(waiting, /\(never-finishes\).*waits for an awakeable/s);
});

test("wrong options are named", async () => {
  for (const [options, message] of [
    [{}, /give either handler/],
    [{ handler, seed: 3 }, /no option 'seed'/],
    [{ handler, seeds: -1 }, /not a count/],
    [{ handler, time: "real" }, /'skip' or 'manual'/],
    [{ handler, args: ["--nonsense"] }, /--nonsense/],
    [{ run: "echo oops; exit 7" }, /exited with code 7.*oops/s],
  ]) {
    await assert.rejects(simulate(options, () => assert.fail("the test ran")), message);
  }
});

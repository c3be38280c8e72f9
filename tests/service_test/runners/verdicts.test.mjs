// Tests of correct services, which must pass on a real server and in each seed. ../runners.py runs it.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { createEndpointHandler } from "@restatedev/restate-sdk";
import { connect } from "@restatedev/restate-sdk-clients";
import { RestateTestEnvironment, simulate } from "perdure";
import { HOUR, options, outside, timed } from "./timed_services.mjs";

const { test } = await import(process.env.VITEST ? "vitest" : "node:test");

function onBoth(name, body) {
  const run = (url, adminUrl) => body({ object: connect({ url }).objectClient(timed, "a"), ingress: connect({ url }), adminUrl });
  test(`${name}, on a server`, async () => {
    const server = await RestateTestEnvironment.start(options);
    await run(server.baseUrl(), server.adminAPIBaseUrl()).finally(() => server.stop());
  });
  test(`${name}, simulated`, () =>
    simulate({ handler: createEndpointHandler(options), seeds: Number(process.env.SEEDS) }, (sim) => run(sim.ingressUrl, sim.adminUrl)));
}

onBoth("all readings are of one clock", async ({ object }) => {
  const { before, text, token, after } = await object.readings(250);
  assert.equal(text, outside.stored);
  assert.ok(before + 250 <= Date.parse(text) && Date.parse(text) <= after && after < token.expires);
  assert.ok((await object.until([37, 111, 149])) >= 149);
  assert.equal(await object.watchClock(), "done");
});

onBoth("a webhook answers long before the timeout", async ({ object, ingress }) => {
  const answers = [];
  outside.webhook = (id) => answers.push(delay(500).then(() => ingress.resolveAwakeable(id, "paid")));
  assert.equal(await object.callback(), "paid");
  await Promise.all(answers);
});

onBoth("only a closure that outlasts its timeout is late", async ({ object }) => {
  assert.equal(await object.work({ ms: 150, timeout: HOUR }), "done");
  assert.equal(await object.work({ ms: 6000, timeout: 200 }), "late");
});

onBoth("a closure that hangs can be cancelled or killed", async ({ object, ingress, adminUrl }) => {
  for (const action of ["cancel", "kill"]) {
    const started = new Promise((resolve) => (outside.started = resolve));
    const sent = await ingress.objectSendClient(timed, "a").work({ ms: null, timeout: HOUR });
    await started;
    assert.ok((await fetch(`${adminUrl}/invocations/${sent.invocationId}/${action}`, { method: "PATCH" })).ok);
    assert.ok((await object.now()) > 0, "the object is free again");
  }
});

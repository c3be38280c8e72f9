// Services for command_test.py: `Good` must never fail, and each handler of `Bad` has one bug.
//   node services.mjs [--http1 | --tls FOLDER] [--v2] [--own-port]
import { readFileSync } from "node:fs";
import { createServer as createHttp1 } from "node:http";
import { createSecureServer, createServer as createHttp2 } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const { RestatePromise, TerminalError } = restate;
const flag = (name) => process.argv.includes(name);
const DAY = 86_400_000;
const call = (ctx, service, method, parameter, key) =>
  ctx.genericCall({ service, method, parameter, key, inputSerde: restate.serde.json, outputSerde: restate.serde.json });
const expect = (actual, expected, what) => {
  if (actual !== expected) throw new TerminalError(`${what}: ${actual}, expected ${expected}`);
};

const store = restate.object({
  name: "Store",
  handlers: {
    add: async (ctx, amount) => ctx.set("total", ((await ctx.get("total")) ?? 0) + amount),
    put: async (ctx, value) => ctx.set("total", value),
    total: restate.handlers.object.shared(async (ctx) => (await ctx.get("total")) ?? 0),
    fill: async (ctx) => ctx.set("blob", "x".repeat(600_000)),
    size: restate.handlers.object.exclusive({ enableLazyState: true }, async (ctx) => (await ctx.get("blob")).length),
    tick: async (ctx) => {
      ctx.set("total", ((await ctx.get("total")) ?? 0) + 1);
      ctx.objectSendClient({ name: "Store" }, ctx.key).tick(restate.rpc.sendOpts({ delay: 60_000 }));
    },
    reenter: async (ctx) => ctx.objectClient({ name: "Store" }, ctx.key).add(1),
    // It would deadlock, but for the timeout.
    tryReenter: async (ctx) => {
      await RestatePromise.race([ctx.objectClient({ name: "Store" }, ctx.key).add(1), ctx.sleep(DAY)]);
    },
  },
});

const approval = restate.workflow({
  name: "Approval",
  handlers: {
    run: async (ctx) => {
      const answer = await RestatePromise.race([ctx.promise("answer").get(), ctx.sleep(7 * DAY).map(() => "expired")]);
      ctx.set("answer", answer);
      return answer;
    },
    answer: async (ctx, answer) => ctx.promise("answer").resolve(answer),
    status: async (ctx) => ctx.get("answer"),
  },
});

let latest = 0;
const failures = new Map();
const failFirst = (key, times) => {
  failures.set(key, (failures.get(key) ?? 0) + 1);
  if (failures.get(key) <= times) throw new Error("busy");
};
const failureOf = (promise) => promise.then(() => "no failure", (error) => error.message);

const good = restate.service({
  name: "Good",
  handlers: {
    time: async (ctx) => {
      const start = await ctx.date.now();
      await ctx.sleep(30 * DAY);
      expect(Math.floor(((await ctx.date.now()) - start) / DAY), 30, "days slept");
      expect(Math.floor((Date.parse(await ctx.date.toJSON()) - start) / DAY), 30, "days by the date");
      while ((await ctx.date.now()) < start + 33 * DAY) await ctx.sleep(DAY);
    },
    later: async (ctx) => {
      const readClock = () => {
        if (Date.now() < latest) throw new TerminalError("the clock has run backwards");
        latest = Date.now();
      };
      await ctx.run(readClock);
      await ctx.sleep(DAY);
      await ctx.run(readClock);
    },
    slow: async (ctx) => {
      const slow = ctx.run(() => new Promise((done) => setTimeout(done, 6000))).orTimeout(200);
      expect(await failureOf(slow), new restate.TimeoutError().message, "a slow closure");
      await ctx.sleep(DAY);
    },
    year: async (ctx) => {
      for (let day = 0; day < 50; day++) await ctx.sleep(7 * DAY);
    },
    steps: async (ctx, count) => {
      for (let step = 0; step < count; step++) await ctx.run(() => step);
    },
    workflows: async (ctx) => {
      ctx.workflowSendClient(approval, "early").answer("yes", restate.rpc.sendOpts({ delay: 6 * DAY }));
      ctx.workflowSendClient(approval, "late").answer("yes", restate.rpc.sendOpts({ delay: 8 * DAY }));
      const answers = await RestatePromise.all(["early", "late"].map((key) => ctx.workflowClient(approval, key).run()));
      expect(answers.join(), "yes,expired", "answers");
    },
    resolve: async (ctx, id) => ctx.resolveAwakeable(id, "done"),
    awakeables: async (ctx) => {
      const { id, promise } = ctx.awakeable();
      ctx.serviceSendClient(good).resolve(id, restate.rpc.sendOpts({ delay: 3_600_000 }));
      expect(await promise.orTimeout(DAY), "done", "awakeable");
      expect(await failureOf(ctx.awakeable().promise.orTimeout(DAY)), new restate.TimeoutError().message, "timeout");
    },
    wait: async (ctx) => ctx.awakeable().promise,
    cancel: async (ctx) => {
      const waiting = ctx.serviceClient(good).wait();
      await ctx.sleep(DAY);
      ctx.cancel(await waiting.invocationId);
      expect(await failureOf(waiting), "Cancelled", "cancellation");
      await ctx.objectClient(store, "reentered").tryReenter();
    },
    flaky: restate.handlers.handler(
      { retryPolicy: { maxAttempts: 3, initialInterval: 3_600_000, maxInterval: DAY, onMaxAttempts: "kill" } },
      async (ctx, times) => ctx.run("flaky", () => failFirst(ctx.request().id, times))),
    retries: async (ctx) => {
      await ctx.serviceClient(good).flaky(2);
      expect(await failureOf(ctx.serviceClient(good).flaky(1000)), "busy", "a policy that kills");
      await ctx.run("third time", () => failFirst(ctx.request().id, 2), { maxRetryAttempts: 3 });
      const fail = () => { throw new Error("down"); };
      expect(await failureOf(ctx.run("down", fail, { maxRetryDuration: DAY, initialRetryInterval: 3_600_000,
        maxRetryInterval: DAY })), "down", "a run that gives up");
    },
    large: async (ctx) => {
      await ctx.objectClient(store, "large").fill();
      expect(await ctx.objectClient(store, "large").size(), 600_000, "size");
    },
    parallel: async (ctx) => {
      const slow = (n) => ctx.run(`run ${n}`, () => new Promise((done) => setTimeout(done, 3 - n, n)));
      expect((await RestatePromise.all([0, 1, 2].map(slow))).join(), "0,1,2", "results");
    },
    timers: async (ctx) => {
      const race = RestatePromise.race([ctx.sleep(2 * DAY).map(() => "long"), ctx.sleep(DAY).map(() => "short")]);
      expect(await race, "short", "the first timer");
    },
    idempotent: async (ctx) => {
      const sends = [1, 2].map(() =>
        ctx.objectSendClient(store, "once").add(1, restate.rpc.sendOpts({ idempotencyKey: "key" })));
      await ctx.attach(await sends[1].invocationId);
      expect(await ctx.objectClient(store, "once").total(), 1, "calls with one key");
    },
    all: async (ctx) => {
      ctx.objectSendClient(store, "later").add(5, restate.rpc.sendOpts({ delay: 400 * DAY }));
      const parts = ["time", "workflows", "awakeables", "cancel", "retries", "large", "parallel", "timers",
        "idempotent"];
      await RestatePromise.all(parts.map((part) => call(ctx, "Good", part, null)));
    },
    check: async (ctx) => {
      expect(await ctx.objectClient(store, "later").total(), 5, "the delayed send");
      expect(await ctx.workflowClient(approval, "early").status(), "yes", "the workflow's state");
    },
    checkSum: async (ctx) => expect(await ctx.objectClient(store, "sum").total(), 1 + 10 + 11, "sum"),
  },
});

// State outside of Perdure, which outlives a seed.
let sent = 0;
const seen = new Set();
const outside = restate.service({
  name: "Outside",
  handlers: {
    reset: async (ctx) => ctx.run(() => { sent = 0; seen.clear(); }),
    send: async (ctx) => ctx.run("send mail", () => { sent++; }),
    sendOnce: async (ctx) => {
      const key = ctx.rand.uuidv4();
      await ctx.run("send mail", () => { sent = seen.add(key).size; });
    },
    check: async (ctx) => expect(await ctx.run(() => sent), 3, "mails"),
    sendLarge: async (ctx) => {
      await ctx.run("send mail", () => "x".repeat(2_000_000 + sent++));
      expect(await ctx.run(() => sent), 1, "mails");
    },
  },
});

let replays = 0;
const bad = restate.service({
  name: "Bad",
  handlers: {
    branch: async (ctx) => {
      await ctx.run("first", () => 1);
      await (replays++ % 2 ? ctx.sleep(1, "odd") : ctx.run("even", () => 2));
      await ctx.sleep(1);
    },
    wait: async (ctx) => ctx.serviceClient(good).wait(),
    forget: async (ctx) => { ctx.serviceSendClient(good).wait(); },
    loop: async (ctx) => { for (;;) await ctx.sleep(1000); },
    broken: async (ctx) => ctx.run("lookup", () => { throw new Error("no such table"); }),
    unknown: async (ctx) => call(ctx, "Nowhere", "go", null),
    race: async (ctx) => {
      const counter = ctx.objectClient(store, "race");
      await counter.put((await counter.total()) + 1);
    },
    checkRace: async (ctx) => expect(await ctx.objectClient(store, "race").total(), 3, "total"),
    refuse: async () => { throw new TerminalError("no <coffee>\u001b[2J"); },
    delegate: async (ctx) => ctx.serviceClient(bad).refuse(),
    hang: async (ctx) => ctx.run(() => new Promise(() => {})),
    exit: async () => {
      console.log("last words");
      process.exit(3);
    },
  },
});

// The second version adds a step to `reordered` that running invocations have not recorded.
const versioned = restate.service({
  name: "Versioned",
  handlers: {
    reordered: async (ctx) => {
      if (flag("--v2")) await ctx.run("check fraud", () => {});
      await ctx.run("reserve", () => {});
      await ctx.sleep(DAY);
    },
    compatible: async (ctx) => {
      await ctx.sleep(DAY);
      await ctx.run("reserve", () => (flag("--v2") ? "new" : "old"));
    },
    ...(flag("--v2") ? {} : { removed: async (ctx) => ctx.sleep(DAY) }),
  },
});

const handler = restate.createEndpointHandler({
  services: [store, approval, good, outside, bad, versioned],
  logger: () => {},
});
const pem = (name) => readFileSync(`${process.argv.at(-1)}/${name}.pem`);
const server = flag("--tls")
  ? createSecureServer({ key: pem("key"), cert: pem("cert") }, handler)
  : (flag("--http1") ? createHttp1 : createHttp2)(handler);
server.listen(flag("--own-port") ? 0 : Number(process.env.PORT), "127.0.0.1", () => console.log(server.address().port));

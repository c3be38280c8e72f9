// Correct services that depend on time, for verdicts.test.mjs and time.test.mjs.
import { setTimeout as delay } from "node:timers/promises";
import * as restate from "@restatedev/restate-sdk";

const { RestatePromise, TimeoutError } = restate;
export const HOUR = 3_600_000;
export const outside = { webhook: () => {}, executions: 0, started: () => {} };

const orLate = (promise, timeout) =>
  promise.orTimeout(timeout).catch((error) => (error instanceof TimeoutError ? "late" : Promise.reject(error)));
const work = (ctx, ms) => ctx.run("work", async () => {
  outside.executions++;
  outside.started();
  await (ms === null ? new Promise(() => {}) : delay(ms));
  return "done";
});

export const timed = restate.object({
  name: "Timed",
  handlers: {
    now: async (ctx) => ctx.date.now(),
    async readings(ctx, ms) {
      const before = await ctx.date.now();
      await ctx.sleep(ms);
      const text = await ctx.run(() => (outside.stored = new Date().toISOString()));
      const token = await ctx.run(() => ({ expires: Date.now() + HOUR }));
      return { before, text, token, after: await ctx.date.now() };
    },
    async until(ctx, offsets) {
      const start = await ctx.date.now();
      for (const offset of offsets) await ctx.sleep(Math.max(0, start + offset - (await ctx.date.now())));
      return (await ctx.date.now()) - start;
    },
    watchClock: async (ctx) => ctx.run(async () => {
      for (const end = Date.now() + 30; Date.now() < end;);
      for (const end = Date.now() + 50; Date.now() < end;) await delay(5);
      return "done";
    }),
    // Its process first stands still, as at a breakpoint.
    async stall(ctx, { stall, ms }) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stall);
      await ctx.sleep(ms);
      ctx.set("status", "awake");
    },
    stallInClosure: async (ctx) =>
      orLate(ctx.run(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600)), 200),
    async callback(ctx) {
      const { id, promise } = ctx.awakeable();
      await ctx.run("request", () => { outside.webhook(id); });
      return orLate(promise, 3 * HOUR);
    },
    async work(ctx, { ms, timeout, rest = 0 }) {
      try {
        const status = await orLate(work(ctx, ms), timeout);
        if (rest > 0) await ctx.sleep(rest);
        ctx.set("status", status);
        return status;
      } catch (error) {
        ctx.set("status", "cancelled");
        throw error;
      }
    },
    async heartbeats(ctx, ms) {
      const result = work(ctx, ms);
      for (let beats = 0; ; beats++) {
        if ((await RestatePromise.race([result, ctx.sleep(100)])) === "done") return beats;
      }
    },
    broken: async (ctx, order) => order.total.toFixed(),
  },
});

export const options = { services: [timed], logger: () => {} };

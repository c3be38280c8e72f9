// The mistakes that service authors make most often, for mistakes_test.py. With --fixed, each is corrected.
import { createServer } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import * as restate from "@restatedev/restate-sdk";

const { RestatePromise, TerminalError } = restate;
const FIXED = process.argv.includes("--fixed");
const HOUR = 3_600_000;
const STARTED = Math.random();

const worker = restate.service({
  name: "Worker",
  handlers: {
    take: async (ctx, ms) => ctx.sleep(ms).map(() => ms),
    note: async () => {},
  },
});

const seats = restate.object({
  name: "Seats",
  handlers: {
    add: async (ctx, count) => {
      const held = ((await ctx.get("held")) ?? 0) + count;
      ctx.set("held", held);
      return held;
    },
  },
});

// A fake database whose reads and writes are separate round trips.
let rows = [];
const insert = async (row) => {
  const read = rows;
  await delay(10);
  rows = [...new Set([...(FIXED ? rows : read), row])];
};

const take = (ctx, ms) => ctx.serviceClient(worker).take(ms);
const note = (ctx, value) => ctx.serviceClient(worker).note({ value });

const handlers = {
  race: async (ctx) => note(ctx, await (FIXED ? RestatePromise : Promise).race([take(ctx, 600), take(ctx, 100)])),
  gather: async (ctx) => {
    const calls = [take(ctx, 600), take(ctx, 100)];
    const order = [];
    if (FIXED) order.push(...(await RestatePromise.all(calls)));
    else await Promise.all(calls.map(async (call) => order.push(await call)));
    await note(ctx, order);
  },
  timeout: async (ctx) => {
    const call = take(ctx, 600);
    await note(ctx, await (FIXED ? RestatePromise.race([call, ctx.sleep(300)]) : Promise.race([call, delay(300)])));
    await call;
  },
  closure: async (ctx) => {
    let id = null;
    const returned = await ctx.run("create", () => (id = 7));
    await note(ctx, FIXED ? returned : id);
  },
  memory: async (ctx) => {
    await note(ctx, FIXED ? await ctx.run(() => STARTED) : STARTED);
    await ctx.sleep(HOUR);
  },
  clock: async (ctx) => {
    const deadline = (await ctx.date.now()) + HOUR;
    if ((FIXED ? await ctx.date.now() : Date.now()) < deadline) await ctx.run("accept", () => {});
    await ctx.sleep(2 * HOUR);
  },
  overlap: async (ctx, { client }) => ctx.run("insert", () => insert(client)),
  // This is correct, but needs the clock of the process to move.
  lease: async (ctx) => {
    const lease = await ctx.run("acquire", () => ({ until: Date.now() + HOUR }));
    await ctx.sleep(HOUR);
    if (await ctx.run("held", () => Date.now() <= lease.until)) throw new TerminalError("the lease has not expired");
  },
  book: async (ctx) => {
    ctx.objectSendClient(seats, "all").add(1);
    try {
      await take(ctx, HOUR);
    } catch (error) {
      if (FIXED) ctx.objectSendClient(seats, "all").add(-1);
      throw error;
    }
    ctx.objectSendClient(seats, "all").add(-1);
  },
};

const test = restate.service({
  name: "Test",
  handlers: {
    ...handlers,
    all: async (ctx, input) => {
      await RestatePromise.all(Object.keys(handlers).map((name) => ctx.serviceClient(test)[name](input)));
    },
    setup: async (ctx) => ctx.run(() => { rows = []; }),
    checkRows: async (ctx) => {
      if ((await ctx.run(() => rows.length)) !== 3) throw new TerminalError("a row is lost");
    },
    checkSeats: async (ctx) => {
      if (await ctx.objectClient(seats, "all").add(0)) throw new TerminalError("a seat is still held");
    },
  },
});

createServer(restate.createEndpointHandler({ services: [worker, seats, test], logger: () => {} }))
  .listen(Number(process.env.PORT), "127.0.0.1");

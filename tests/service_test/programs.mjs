// Serves generated programs, for upgrade_test.py: programs.mjs FILE PORT. The file has the steps of each handler.
import { readFileSync } from "node:fs";
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const { isNew, services } = JSON.parse(readFileSync(process.argv[2], "utf8"));

// The old version stops at the step named "stop".
const STEPS = {
  run: (ctx, name) => ctx.run(name, () => {}),
  set: (ctx, name) => ctx.set(name, 1),
  hang: (ctx, name) => ctx.run(name, () => (isNew ? null : new Promise(() => {}))),
  fail: (ctx, name) => ctx.run(name, () => (isNew ? null : Promise.reject(new Error("the database is down")))),
  bug: () => isNew || Promise.reject(new Error("an old bug")),
  throw: (ctx, name) => Promise.reject(new Error(`a bug at ${name}`)),
  awakeable: (ctx) => void ctx.awakeable(),
  async ask(ctx, name) {
    const { id, promise } = ctx.awakeable();
    await ctx.run(name, () => console.log(`asks ${name} ${id}`));
    if ((await promise) !== name) throw new Error("the answer is to another question");
  },
};

async function execute(ctx, steps) {
  try {
    for (const [kind, name] of steps) await STEPS[kind](ctx, name);
  } catch (error) {
    if (error instanceof restate.TerminalError && error.code < 570) console.log("a catch block executes");
    throw error;
  }
}

const retryPolicy = { maxAttempts: 2, initialInterval: 10, onMaxAttempts: "pause" };
const handler = restate.createEndpointHandler({
  services: Object.entries(services).map(([name, steps]) =>
    restate.object({ name, handlers: { go: (ctx) => execute(ctx, steps) }, options: { retryPolicy, inactivityTimeout: 1 } })),
  logger: () => {},
});
createServer(handler).listen(Number(process.argv.at(-1)), "127.0.0.1");

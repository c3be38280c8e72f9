// The services of upgrade_test.py: versions.mjs [CHANGE] PORT. CHANGE names how this version differs from the first.
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const change = process.argv[2];
const run = (ctx, name) => ctx.run(name, () => {
  console.log("the closure executes");
  return name;
});

async function place(ctx, { waits }) {
  if (change === "throws") throw new TypeError("the input has no <currency>");
  ctx.set("orders", ((await ctx.get("orders")) ?? 0) + 1);
  ctx.set("reference", `${ctx.key} ${ctx.request().id} ${ctx.rand.uuidv4()}`);
  for (const name of change === "reordered" ? ["charge", "reserve"] : ["reserve", "charge"]) await run(ctx, name);
  if (change === "waits") await ctx.awakeable().promise;
  if (change === "shortened") return;
  await ctx.serviceClient({ name: "Greeter" }).draw(change === "argument" ? 2 : 1);
  if (waits) await ctx.sleep({ days: 3 });
  if (change === "appended") await run(ctx, "thank");
}

const services = [
  restate.object({ name: "Order", handlers: change === "renamed" ? { put: place } : { place } }),
  restate.service({
    name: "Greeter",
    handlers: {
      draw: async (ctx) => run(ctx, `draw ${ctx.rand.random()}`),
      greet: async (ctx) => {
        await ctx.sleep(10);
        await restate.RestatePromise.all([run(ctx, "shout"), run(ctx, "wave")]);
        await ctx.sleep(10);
      },
    },
  }),
];
createServer(restate.createEndpointHandler({ services, logger: () => {} })).listen(Number(process.argv.at(-1)), "127.0.0.1");

// The services of the side-by-side benchmark, written with the stock SDK. They are here to share these tests' packages.
//   node bench_services.ts PORT bidirectional|request-response
import * as restate from "@restatedev/restate-sdk";
import * as http from "node:http";
import * as http2 from "node:http2";

type Context = restate.Context;
type ObjectContext = restate.ObjectContext;

function check(holds: boolean, what: string): void {
  if (!holds) throw new restate.TerminalError(`wrong ${what}`);
}

async function add(ctx: ObjectContext, amount: number): Promise<number> {
  const value = ((await ctx.get<number>("counter")) ?? 0) + amount;
  ctx.set("counter", value);
  return value;
}

const bench = restate.service({ name: "Bench", handlers: { echo: async (_: Context, input: unknown) => input } });

const steps = restate.service({
  name: "BenchSteps",
  handlers: {
    run: async (ctx: Context, count: number) => {
      for (let step = 0; step < count; step++) check((await ctx.run("step", () => step)) === step, "result of a step");
      return count;
    },
  },
});

const calls = restate.service({
  name: "BenchCall",
  handlers: {
    chain: async (ctx: Context, input: string) => await ctx.serviceClient(bench).echo(input),
    fanout: async (ctx: Context, count: number) => {
      const results = await restate.RestatePromise.all(Array.from({ length: count }, (_, index) => ctx.serviceClient(bench).echo(index)));
      check(results.every((result, index) => result === index), "result of a call");
      return results.length;
    },
  },
});

const sleeps = restate.service({
  name: "BenchSleep",
  handlers: {
    sleep: async (ctx: Context, ms: number) => {
      await ctx.sleep(ms);
      return ms;
    },
  },
});

const resolver = restate.service({
  name: "BenchResolver",
  handlers: { resolve: async (ctx: Context, { id, value }: { id: string; value: string }) => ctx.resolveAwakeable(id, value) },
});

const awakeables = restate.service({
  name: "BenchAwakeable",
  handlers: {
    run: async (ctx: Context, value: string) => {
      const { id, promise } = ctx.awakeable<string>();
      ctx.serviceSendClient(resolver).resolve({ id, value });
      return await promise;
    },
  },
});

const objects = restate.object({
  name: "BenchObject",
  handlers: {
    add,
    get: async (ctx: ObjectContext) => (await ctx.get<number>("counter")) ?? 0,
    // The text starts with the number of entries to divide it into.
    fill: async (ctx: ObjectContext, text: string) => {
      const entries = parseInt(text);
      const boundary = (entry: number) => Math.floor((text.length * entry) / entries);
      for (let entry = 0; entry < entries; entry++) ctx.set(`entry-${entry}`, text.slice(boundary(entry), boundary(entry + 1)));
      return entries;
    },
    touch: async (ctx: ObjectContext) => await add(ctx, 1),
    rewrite: async (ctx: ObjectContext, stateBytes: number) => {
      const text = (await ctx.get<string>("entry-0")) ?? "";
      check(text.length + '""'.length === stateBytes, "size of the state");
      ctx.set("entry-0", text);
      return await add(ctx, 1);
    },
  },
});

const workflows = restate.workflow({
  name: "BenchWorkflow",
  handlers: {
    run: async (ctx: restate.WorkflowContext, input: string) => {
      ctx.set("status", await ctx.run("step", () => "started"));
      await ctx.promise<string>("result").resolve(input);
      return await ctx.promise<string>("result");
    },
  },
});

const bidirectional = process.argv[3] === "bidirectional";
const services = [bench, steps, calls, sleeps, resolver, awakeables, objects, workflows];
const handler = restate.createEndpointHandler({ services, bidirectional });
(bidirectional ? http2.createServer(handler) : http.createServer(handler)).listen(Number(process.argv[2]), "127.0.0.1");

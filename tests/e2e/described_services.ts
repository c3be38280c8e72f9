// Services that a JSON file describes, for tests/migration. Arguments: the port and the file. Each handler runs the
// program that it gets as its input, and returns what each operation gave. One with a `serde` is an echo.
import { readFileSync } from "node:fs";
import * as http2 from "node:http2";
import * as restate from "@restatedev/restate-sdk";

type Operation = [string, ...never[]];
type Factories = Record<string, (...parts: unknown[]) => never>;
type Described = { name: string; type: string; options: object; handlers: Record<string, { shared?: boolean; serde?: "binary" | "empty" }> };

async function perform(ctx: restate.WorkflowContext, [kind, ...given]: Operation): Promise<unknown> {
  const json = restate.serde.json;
  const target = () => ({ ...(given[0] as { service: string; method: string }), parameter: given[1], inputSerde: json, outputSerde: json });
  switch (kind) {
    case "run":
      return await ctx.run("run", () => (console.log(`step ${given[0]} run -`), given[0]));
    case "slow":
      return await ctx.run("slow", async () => {
        console.log(`step ${given[0]} slow -`);
        await new Promise((wake) => setTimeout(wake, given[1]));
      });
    case "random":
      return ctx.rand.uuidv4();
    case "header":
      return ctx.request().headers.get("x-note");
    case "append": {
      const list = [...((await ctx.get<unknown[]>("list")) ?? []), given[0]];
      ctx.set("list", list);
      return list.length;
    }
    case "fill":
      return ctx.set(given[0], given[1]);
    case "get":
      return await ctx.get("list");
    case "sleep":
      return await ctx.sleep(given[0]);
    case "awakeable": {
      const awakeable = ctx.awakeable();
      console.log(`step ${given[0]} awakeable ${awakeable.id}`);
      return await awakeable.promise;
    }
    case "call":
      return await ctx.genericCall(target()).catch((error) => `failed: ${error.code} ${error.message}`);
    case "send":
      return void ctx.genericSend({ ...target(), delay: given[2] });
    default:
      throw new restate.TerminalError("refused", { errorCode: given[0], metadata: { reason: "the program says so" } });
  }
}

async function interpret(ctx: restate.WorkflowContext, program: Operation[] = []) {
  const results = [];
  for (const operation of program) results.push(await perform(ctx, operation));
  return results;
}

function define({ name, type, options, handlers }: Described) {
  const { object, workflow, handler } = restate.handlers;
  const { exclusive, shared, other } = { ...object, other: type === "workflow" ? workflow.workflow : handler } as unknown as Factories;
  const kinds = type === "object" ? [exclusive, shared] : [other];
  const made = Object.entries(handlers).map(([each, { shared, serde, ...own }]) => [
    each,
    serde
      ? kinds[0]({ ...own, input: restate.serde[serde], output: restate.serde[serde] }, async (_: unknown, bytes: unknown) => bytes)
      : kinds[shared ? 1 : 0](own, (ctx: restate.WorkflowContext, program: Operation[]) => interpret(ctx, program)),
  ]);
  return (restate as unknown as Factories)[type]({ name, options, handlers: Object.fromEntries(made) });
}

const services = JSON.parse(readFileSync(process.argv[3], "utf8")).map(define);
http2.createServer(restate.createEndpointHandler({ services })).listen(Number(process.argv[2]), "127.0.0.1");

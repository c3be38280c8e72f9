// The services of one team. Every name and value contains the team's name.
//   TEAM=Orders node team_services.ts PORT
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const team = process.env.TEAM!;

const api = restate.service({
  name: `${team}Api`,
  handlers: {
    echo: async (ctx: restate.Context, input: string) => ctx.run("echo", () => input),
    headers: async (ctx: restate.Context) => Object.fromEntries(ctx.request().headers),
    relay: async (ctx: restate.Context, credential: string) =>
      ctx.genericSend({ service: `${team}Api`, method: "echo", parameter: "", inputSerde: restate.serde.json,
        headers: { "x-api-key": credential.toUpperCase() } }).invocationId,
    fail: async () => { throw new restate.TerminalError(`${team} has failed`); },
    flaky: restate.handlers.handler({ retryPolicy: { initialInterval: { hours: 1 }, maxInterval: { hours: 1 } } },
      async () => { throw new Error(`${team} is flaky`); }),
  },
});

const cart = restate.object({
  name: `${team}Cart`,
  handlers: {
    put: async (ctx: restate.ObjectContext, input: string) => ctx.set("item", input),
    wait: async (ctx: restate.ObjectContext) => {
      const { id, promise } = ctx.awakeable<string>();
      ctx.set("awakeable", id);
      return promise;
    },
  },
});

const flow = restate.workflow({
  name: `${team}Flow`,
  handlers: {
    run: async (ctx: restate.WorkflowContext, input: string) => {
      await ctx.promise<string>("done").resolve(input);
      return input;
    },
  },
});

const server = createServer(restate.createEndpointHandler({ services: [api, cart, flow] }));
server.listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));

// Services that report their scope, and call into scopes.
import http2 from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const who = async (ctx: restate.Context) => {
  const { id, scope, limitKey } = ctx.request();
  return { id, scope, limitKey };
};

const service = restate.service({
  name: "S",
  handlers: {
    who,
    via: (ctx: restate.Context, options: { scope?: string; limitKey?: string; idempotencyKey?: string }) =>
      ctx.genericCall({ service: "S", method: "who", parameter: new Uint8Array(), outputSerde: restate.serde.json, ...options }),
    addLater: async (ctx: restate.Context, scope: string) => {
      ctx.scope(scope).objectSendClient(object, "sent").add(1, restate.rpc.sendOpts({ delay: 50 }));
    },
    fail: async () => { throw new Error("again"); },
  },
  options: { retryPolicy: { initialInterval: 60_000 } },
});

const object = restate.object({
  name: "O",
  handlers: {
    who,
    add: async (ctx: restate.ObjectContext, amount: number) => {
      const sum = ((await ctx.get<number>("sum")) ?? 0) + amount;
      ctx.set("sum", sum);
      return sum;
    },
    hold: (ctx: restate.ObjectContext) => ctx.sleep({ hours: 1 }),
    sum: restate.handlers.object.shared((ctx: restate.ObjectSharedContext) => ctx.get<number>("sum")),
  },
});

const workflow = restate.workflow({
  name: "W",
  handlers: {
    run: (ctx: restate.WorkflowContext) => ctx.promise<string>("answer").get(),
    answer: (ctx: restate.WorkflowSharedContext, text: string) => ctx.promise<string>("answer").resolve(text),
  },
});

http2
  .createServer(restate.createEndpointHandler({ services: [service, object, workflow] }))
  .listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));

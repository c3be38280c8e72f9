// The services of the repair tests, here and in tests/ui. Release 1 has a bug, which release 2 fixes.
//   RELEASE=1 node order_services.ts PORT MARKS_FILE
import { appendFileSync } from "node:fs";
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const release = process.env.RELEASE ?? "1";
const mark = (tag: string, value: object) => appendFileSync(process.argv[3], `${tag} ${JSON.stringify(value)}\n`);

function findCarrier() {
  if (release === "1") throw new restate.TerminalError("unknown carrier");
}

function reachBank() {
  if (release === "1") throw new Error("the bank does not answer");
}

const order = restate.workflow({
  name: "Order",
  metadata: { "perdure.label.order": "$.orderId" },
  handlers: {
    run: async (ctx: restate.WorkflowContext, { orderId }: { orderId: string }) => {
      const drawn = { orderId, payment: ctx.rand.uuidv4(), random: ctx.rand.random() };
      await ctx.run("charge", () => mark("charge", drawn));
      await ctx.run("ship", () => {
        findCarrier();
        mark("ship", drawn);
      });
      return drawn;
    },
  },
});

const invoice = restate.service({
  name: "Invoice",
  handlers: {
    pay: async (ctx: restate.Context) => {
      await ctx.run("check", findCarrier);
      await ctx.run("charge", () => mark("charge", {}));
    },
    forward: async (ctx: restate.Context) => {
      await ctx.genericCall({ service: "Invoice", method: "pay", parameter: new Uint8Array() });
    },
    place: async (ctx: restate.Context) => {
      const parameter = new TextEncoder().encode('{"orderId": "A"}');
      await ctx.genericCall({ service: "Order", key: ctx.rand.uuidv4(), method: "run", parameter,
        headers: { "content-type": "application/json" } });
    },
    nest: async (ctx: restate.Context) => {
      await ctx.genericCall({ service: "Invoice", method: "book", parameter: new Uint8Array() });
    },
    book: async (ctx: restate.Context) => {
      await ctx.run("charge", () => mark("charge", {}));
      try {
        await ctx.run("ship", findCarrier);
      } catch (error) {
        await ctx.run("refund", () => mark("refund", {}));
        throw error;
      }
    },
    settle: restate.handlers.handler(
      { retryPolicy: { maxAttempts: 2, initialInterval: 10, onMaxAttempts: "pause" } },
      async (ctx: restate.Context) => ctx.run("upload", reachBank),
    ),
    abandon: restate.handlers.handler(
      { retryPolicy: { maxAttempts: 2, initialInterval: 10, onMaxAttempts: "kill" } },
      async (ctx: restate.Context) => ctx.run("upload", reachBank),
    ),
  },
});

const cart = restate.object({
  name: "Cart",
  handlers: {
    add: async (ctx: restate.ObjectContext) => ctx.set("items", ((await ctx.get<number>("items")) ?? 0) + 1),
    checkout: async (ctx: restate.ObjectContext) => {
      const items = await ctx.get<number>("items");
      await ctx.run("ship", findCarrier);
      return items;
    },
    leave: async (ctx: restate.ObjectContext) => {
      await ctx.signal("go");
      return ctx.genericCall({ service: "Cart", key: "other", method: "expire", parameter: new Uint8Array(),
        outputSerde: restate.serde.json });
    },
    hold: async (ctx: restate.ObjectContext) => ctx.signal("go"),
    stall: restate.handlers.object.exclusive(
      { retryPolicy: { initialInterval: { seconds: 300 }, maxInterval: { seconds: 300 } } },
      async (ctx: restate.ObjectContext) => ctx.run("upload", reachBank),
    ),
    [release === "1" ? "expire" : "expireItems"]: async () => release,
  },
});

// They do not suspend during a test, so only the SDK's hint tells what they await.
const approval = restate.service({
  name: "Approval",
  handlers: {
    bySignal: async (ctx: restate.Context) => ctx.signal("approved").orTimeout({ days: 2 }),
    byAwakeable: async (ctx: restate.Context) => {
      const { id, promise } = ctx.awakeable();
      mark("awakeable", { id });
      return promise.orTimeout({ days: 2 });
    },
  },
  options: { inactivityTimeout: { hours: 1 } },
});

const ops = restate.service({
  name: "Ops",
  handlers: {
    alert: async (ctx: restate.Context, report: object) =>
      ctx.run("page", () => mark("alert", { ...report, call: ctx.request().id })),
    refuse: async () => {
      throw new restate.TerminalError("nobody is on call");
    },
  },
});

createServer(
  restate.createEndpointHandler({ services: [order, invoice, cart, approval, ops], logger: () => {} }),
).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));

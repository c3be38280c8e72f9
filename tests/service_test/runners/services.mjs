// The services of simulate.test.mjs. As a program, it serves them on PORT.
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";
import { connect } from "@restatedev/restate-sdk-clients";

export const mails = [];
export const outside = { ingressUrl: process.env.RESTATE_INGRESS_URL, work: () => {} };

export const counter = restate.object({
  name: "Counter",
  handlers: {
    add: async (ctx, amount) => {
      const total = ((await ctx.get("total")) ?? 0) + amount;
      ctx.set("total", total);
      return total;
    },
    work: async (ctx) => {
      ctx.set("status", "working");
      await ctx.run(() => outside.work());
      ctx.set("status", "done");
    },
    reenter: async (ctx) => ctx.objectClient(counter, ctx.key).add(1),
  },
});

export const order = restate.workflow({
  name: "Order",
  handlers: {
    run: async (ctx) => {
      const courier = ctx.awakeable();
      ctx.set("courier", courier.id);
      ctx.set("status", "open");
      try {
        const amount = await ctx.promise("paid").get().orTimeout({ days: 7 });
        return `${amount} by ${await courier.promise}`;
      } catch (error) {
        ctx.set("status", error instanceof restate.TimeoutError ? "expired" : "cancelled");
        return "nothing";
      }
    },
    pay: async (ctx, amount) => ctx.promise("paid").resolve(amount),
  },
});

export const tools = restate.service({
  name: "Tools",
  handlers: {
    echo: async (ctx, value) => value,
    mail: async (ctx) => ctx.run("mail", () => { mails.push("hello"); }),
    wait: async (ctx) => ctx.awakeable().promise,
    daysSlept: async (ctx) => {
      const { from } = await ctx.run(() => ({ from: Date.now() }));
      await ctx.sleep({ days: 30 });
      return ctx.run(() => Math.round((Date.now() - from) / 86_400_000));
    },
    webhook: async (ctx) => {
      const { id, promise } = ctx.awakeable();
      await ctx.run(() => connect({ url: outside.ingressUrl }).resolveAwakeable(id, "called back"));
      return promise;
    },
  },
});

export const handler = restate.createEndpointHandler({ services: [counter, order, tools], logger: () => {} });
if (process.argv[1] === import.meta.filename) createServer(handler).listen(Number(process.env.PORT), "127.0.0.1");

// A small shop, written with the stock TypeScript SDK, whose handlers reach every state that the console shows.
// Usage: node shop.ts PORT
import { createServer } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import * as restate from "@restatedev/restate-sdk";

type Item = { sku: string; quantity: number; cents: number };
type Order = { customer: string; items: Item[]; declines?: number };

const attempts = new Map<string, number>();
function failFirst(count: number, key: string, message: string) {
  attempts.set(key, (attempts.get(key) ?? 0) + 1);
  if (attempts.get(key)! <= count) throw new Error(message);
}

const suspendsSoon = { inactivityTimeout: 1500 };

const inventory = restate.object({
  name: "Inventory",
  handlers: {
    reserve: async (ctx: restate.ObjectContext, quantity: number) => {
      const left = ((await ctx.get<number>("stock")) ?? 5000) - quantity;
      await ctx.run("update warehouse", () => delay(60 + Math.random() * 120));
      ctx.set("stock", left);
      return { reserved: quantity, left };
    },
    recount: async (ctx: restate.ObjectContext) => {
      await ctx.sleep({ hours: 2 }, "wait for the night shift");
    },
  },
  options: suspendsSoon,
});

const payments = restate.service({
  name: "Payments",
  description: "Charges and refunds cards.",
  handlers: {
    authorize: async (ctx: restate.Context, { cents }: { cents: number }) => {
      await ctx.run("check fraud score", () => delay(100 + Math.random() * 200, 0.02));
      if (cents > 500_000) throw new restate.TerminalError("the card's limit is exceeded", { errorCode: 402 });
      return { authorization: `auth_${ctx.rand.uuidv4().slice(0, 8)}` };
    },
    refund: restate.handlers.handler(
      { retryPolicy: { initialInterval: { minutes: 5 }, maxInterval: { minutes: 5 } } },
      async (ctx: restate.Context) => {
        await ctx.run("post refund", () => {
          throw new Error("gateway answered 503 Service Unavailable");
        });
      },
    ),
    settle: restate.handlers.handler(
      { retryPolicy: { maxAttempts: 3, initialInterval: 50, onMaxAttempts: "pause" } },
      async (ctx: restate.Context) =>
        ctx.run("upload batch", () => {
          failFirst(3, ctx.request().id, "the bank's certificate has expired");
          return "settled";
        }),
    ),
  },
});

const mail = restate.service({
  name: "Mail",
  handlers: {
    send: restate.handlers.handler(
      {
        input: restate.serde.json.schema<{ to: string; template: string }>({
          type: "object",
          properties: { to: { type: "string" }, template: { enum: ["receipt", "reminder"] } },
        }),
      },
      async (ctx: restate.Context, { to }) => ctx.run("deliver", () => delay(20 + Math.random() * 60, `sent to ${to}`)),
    ),
    confirm: async (ctx: restate.Context) => {
      const { id, promise } = ctx.awakeable<unknown>();
      await ctx.run("send link", () => id);
      return promise;
    },
  },
  options: suspendsSoon,
});

const checkout = restate.workflow({
  name: "Checkout",
  description: "Takes an order from the cart to the customer.",
  handlers: {
    run: async (ctx: restate.WorkflowContext, order: Order) => {
      const cents = order.items.reduce((sum, item) => sum + item.cents * item.quantity, 0);
      await restate.RestatePromise.all(
        order.items.map(({ sku, quantity }) => ctx.objectClient(inventory, sku).reserve(quantity)),
      );
      await ctx.serviceClient(payments).authorize({ cents });
      const receipt = await ctx.run("charge card", async () => {
        await delay(150);
        failFirst(order.declines ?? 0, ctx.key, "gateway timed out after 150 ms");
        return { receipt: `rcpt_${ctx.key.slice(-4)}`, cents };
      });
      ctx.set("status", "paid");
      ctx.serviceSendClient(mail).send({ to: order.customer, template: "receipt" });
      if (cents > 100_000) await ctx.promise("approval").get().orTimeout({ days: 2 });
      ctx.set("status", "shipped");
      return receipt;
    },
    approve: async (ctx: restate.WorkflowSharedContext) => ctx.promise("approval").resolve(true),
  },
  options: { ...suspendsSoon, retryPolicy: { initialInterval: 250 } },
});

const cart = restate.object({
  name: "Cart",
  handlers: {
    add: async (ctx: restate.ObjectContext, item: unknown) => {
      const items = [...((await ctx.get<unknown[]>("items")) ?? []), item];
      ctx.set("items", items);
      ctx.set("currency", "EUR");
      return items.length;
    },
    items: restate.handlers.object.shared(async (ctx: restate.ObjectSharedContext) => ctx.get("items")),
    attach: async (ctx: restate.ObjectContext, size: number) => {
      ctx.set("photo", new Uint8Array(size).fill(0xff), restate.serde.binary);
    },
  },
});

// Two transfers in opposite directions deadlock, once both hold their own account.
const holding = new Set<string>();
const account = restate.object({
  name: "Account",
  handlers: {
    transfer: async (ctx: restate.ObjectContext, { to, timeout }: { to: string; timeout?: number }) => {
      await ctx.run("check balance", async () => {
        holding.add(ctx.key);
        while (!holding.has(to)) await delay(10);
      });
      const deposit = ctx.genericCall({ service: "Account", key: to, method: "deposit", parameter: new Uint8Array() });
      await (timeout ? deposit.orTimeout(timeout) : deposit);
    },
    deposit: async () => {},
  },
  options: suspendsSoon,
});

const binary = { input: restate.serde.binary, output: restate.serde.binary };
const tools = restate.service({
  name: "Tools",
  handlers: {
    echo: async (ctx: restate.Context, value: unknown) =>
      ctx.run(typeof value === "string" ? value.slice(0, 100) : "echo", () => value),
    bytes: restate.handlers.handler(binary, async (_: restate.Context, bytes: Uint8Array) => bytes),
    fail: async (_: restate.Context, message: string) => {
      throw new restate.TerminalError(message);
    },
    sleep: async (ctx: restate.Context) => ctx.sleep({ hours: 1 }),
    // Unlike a sleep, it cannot suspend to free its slot.
    hang: async (ctx: restate.Context) => ctx.run(() => new Promise<void>(() => {})),
    // Each attempt gives its step another name, so the replay does not match the journal.
    drift: restate.handlers.handler(
      { retryPolicy: { initialInterval: 50, exponentiationFactor: 10_000, maxInterval: { minutes: 5 } } },
      async (ctx: restate.Context) => {
        await ctx.run(`step ${attempts.get(ctx.request().id) ?? 0}`, () => 1);
        failFirst(1, ctx.request().id, "once more");
      },
    ),
    broadcast: async (ctx: restate.Context, count: number) => {
      for (let i = 0; i < count; i++) ctx.serviceSendClient(mail).send({ to: `reader ${i}`, template: "reminder" });
    },
  },
});

const ledger = restate.object({
  name: "Ledger",
  handlers: {
    fill: async (ctx: restate.ObjectContext, count: number) => {
      for (let i = 1; i <= count; i++) ctx.set(`row ${i}`, i);
    },
  },
});

createServer(
  restate.createEndpointHandler({
    services: [checkout, cart, inventory, payments, mail, account, tools, ledger],
    logger: () => {},
  }),
).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));

// The bank of tests/migration. It prints a line for each step that it executes. Arguments: the port, and "broken" to
// make the step "audit" fail.
import * as http2 from "node:http2";
import * as restate from "@restatedev/restate-sdk";

type Booking = { id: string; amount: number };
type Order = Booking & { from: string; to: string; wait?: "awakeable" | "audit"; wake_at?: number };

const step = (ctx: restate.Context, id: string, name: string, detail = "") =>
  ctx.run(name, () => {
    if (name === "audit" && process.argv[3] === "broken") throw new Error(`cannot audit ${detail}`);
    console.log(`step ${id} ${name} ${detail}`);
  });

async function approval(ctx: restate.Context, id: string) {
  const awakeable = ctx.awakeable<string>();
  await step(ctx, id, "awakeable", awakeable.id);
  await awakeable.promise;
}

const options = { inactivityTimeout: 200, retryPolicy: { maxAttempts: 2, initialInterval: 100 } };

const account = restate.object({
  name: "Account",
  options,
  handlers: {
    book: async (ctx: restate.ObjectContext, booking: Booking) => {
      ctx.set("bookings", [...((await ctx.get<Booking[]>("bookings")) ?? []), booking]);
    },
    freeze: async (ctx: restate.ObjectContext, id: string) => await approval(ctx, id),
    bookings: restate.handlers.object.shared(
      async (ctx: restate.ObjectSharedContext) => (await ctx.get<Booking[]>("bookings")) ?? [],
    ),
  },
});

async function transfer(ctx: restate.Context, order: Order) {
  const receipt = ctx.rand.uuidv4();
  await step(ctx, order.id, "receipt", receipt);
  await ctx.objectClient(account, order.from).book({ id: order.id, amount: -order.amount });
  if (order.wait === "awakeable") await approval(ctx, order.id);
  if (order.wait === "audit") await step(ctx, order.id, "audit", receipt);
  if (order.wake_at) await ctx.sleep(Math.max(order.wake_at - Date.now(), 1));
  await ctx.objectClient(account, order.to).book({ id: order.id, amount: order.amount });
  return receipt;
}

const bank = restate.service({
  name: "Bank",
  options,
  handlers: {
    transfer,
    transferWithoutJournal: restate.handlers.handler({ journalRetention: 0 }, (ctx: restate.Context, order: Order) =>
      transfer(ctx, order),
    ),
    follow: async (ctx: restate.Context, id: string) => await ctx.attach<string>(restate.InvocationIdParser.fromString(id)),
    refuse: () => Promise.reject(new restate.TerminalError("no credit", { errorCode: 402 })),
  },
});

const loan = restate.workflow({
  name: "Loan",
  options,
  handlers: {
    run: async (ctx: restate.WorkflowContext, order: Order) => {
      const receipt = await transfer(ctx, order);
      await ctx.promise<string>("signed");
      return receipt;
    },
    sign: async (ctx: restate.WorkflowSharedContext, name: string) => {
      const signed = ctx.promise<string>("signed");
      await (name ? signed.resolve(name) : signed.reject("not signed"));
    },
  },
});

http2.createServer(restate.createEndpointHandler({ services: [account, bank, loan] })).listen(Number(process.argv[2]), "127.0.0.1");

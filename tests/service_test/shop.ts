// The TypeScript half of endpoints_test.py: shop.ts [--http1] [--v2]. It calls bank.py, which calls back.
import { createServer as createHttp1 } from "node:http";
import { createServer as createHttp2 } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const DAY = 86_400_000;
const flag = (name: string): boolean => process.argv.includes(name);
const bank = (ctx: restate.Context, method: string, parameter: string): Promise<unknown> =>
  ctx.genericCall({ service: "Bank", method, parameter, inputSerde: restate.serde.json, outputSerde: restate.serde.json });

const shop = restate.object({
  name: "Shop",
  handlers: {
    buy: async (ctx: restate.ObjectContext): Promise<void> => {
      if (flag("--v2")) await ctx.run("check fraud", () => {});
      const start = await ctx.date.now();
      const paidAt = Number(await bank(ctx, "charge", ctx.key));
      if (Math.floor((paidAt - start) / DAY) !== 3) throw new restate.TerminalError("the clocks differ");
    },
    price: restate.handlers.object.shared(async (): Promise<number> => 7),
    refund: async (ctx: restate.ObjectContext): Promise<unknown> => bank(ctx, "refund", ctx.key),
    restock: async (): Promise<void> => {},
  },
});

const handler = restate.createEndpointHandler({ services: [shop], logger: () => {} });
(flag("--http1") ? createHttp1(handler) : createHttp2(handler)).listen(Number(process.env.PORT), "127.0.0.1");

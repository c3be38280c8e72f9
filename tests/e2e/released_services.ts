// The services of rollout.test.ts:  RELEASE=1 node released_services.ts PORT
import * as restate from "@restatedev/restate-sdk";
import * as http2 from "node:http2";

const release = process.env.RELEASE ?? "1";
const version = async () => release;

const cart = restate.object({
  name: "Cart",
  handlers: {
    version,
    [`only${release}`]: version,
    fill: async (ctx: restate.ObjectContext) => {
      ctx.set("items", 1);
      ctx.set("total", 2);
    },
    // Holds the lock until the awakeable that it stores is resolved.
    hold: async (ctx: restate.ObjectContext) => {
      const { id, promise } = ctx.awakeable();
      ctx.set("waits", id);
      await promise;
      return release;
    },
    keys: restate.handlers.object.shared((ctx: restate.ObjectSharedContext) => ctx.stateKeys()),
    waits: restate.handlers.object.shared((ctx: restate.ObjectSharedContext) => ctx.get<string>("waits")),
  },
});
const price = restate.service({ name: "Price", handlers: { version } });

http2
  .createServer(restate.createEndpointHandler({ services: [cart, price] }))
  .listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));

// The service that dev_test.py edits. It ignores PORT, and has a new port after each reload.
import { createServer as createWebServer } from "node:http";
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const mood = "buggy";

async function work() {
  if (mood === "buggy") throw new Error("a bug\nin two lines");
}

const service = restate.object({
  name: "Node",
  handlers: {
    hello: async () => mood,
    retries: work,
    pauses: restate.handlers.object.exclusive({ retryPolicy: { maxAttempts: 1, onMaxAttempts: "pause" } }, work),
    refuses: async () => {
      throw new restate.TerminalError("out of stock");
    },
    waits: restate.handlers.object.exclusive({ inactivityTimeout: 100 }, async (ctx) => {
      await ctx.run("first step", () => 1);
      await ctx.sleep(86_400_000);
    }),
  },
});

createWebServer((_, response) => response.end("no SDK here")).listen(0, "127.0.0.1");
const endpoint = restate.createEndpointHandler({ services: [service] });
(process.env.HTTP_1 ? createWebServer(endpoint) : createServer(endpoint)).listen(0, "127.0.0.1");

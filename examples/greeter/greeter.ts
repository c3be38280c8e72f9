// A handler that performs a side effect, waits three seconds and replies. If the server or this
// process is killed meanwhile, the call continues after the last step that it has finished.
import { appendFileSync } from "node:fs";
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const greeter = restate.service({
  name: "Greeter",
  handlers: {
    greet: async (ctx: restate.Context, name: string): Promise<string> => {
      await ctx.run("send mail", () => appendFileSync("mail.txt", `mail to ${name}\n`));
      await ctx.sleep(3000);
      return `Hello ${name}!`;
    },
  },
});

createServer(restate.createEndpointHandler({ services: [greeter] }))
  .listen(Number(process.env.PORT ?? 9080), "127.0.0.1");

// Targets of schedules. Each invocation appends "NAME {…}" to the marks file, once.
//   node scheduled_services.ts PORT MARKS
import { appendFileSync } from "node:fs";
import * as restate from "@restatedev/restate-sdk";

const [port, marksFile] = process.argv.slice(2);

async function mark(context: restate.Context, key?: string) {
  const { id, headers, body } = context.request();
  const seen = { id, key, headers: Object.fromEntries(headers), body: Buffer.from(body).toString() };
  await context.run(() => appendFileSync(marksFile, `${headers.get("x-perdure-schedule")} ${JSON.stringify(seen)}\n`));
}

const ticks = restate.service({
  name: "Ticks",
  handlers: {
    note: (context: restate.Context) => mark(context),
    hang: async (context: restate.Context) => {
      await mark(context);
      await context.awakeable().promise;
    },
    bytes: restate.handlers.handler({ input: restate.serde.binary }, (context: restate.Context) => mark(context)),
  },
});
const keyed = restate.object({
  name: "Keyed",
  handlers: { note: (context: restate.ObjectContext) => mark(context, context.key) },
});
const report = restate.workflow({
  name: "Report",
  handlers: { run: (context: restate.WorkflowContext) => mark(context, context.key) },
});

await restate.serve({ services: [ticks, keyed, report], port: Number(port) });
console.log("listening");

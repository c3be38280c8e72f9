import { Card } from "../../components/layout.tsx";
import { CodeBlock } from "../../components/Payload.tsx";
import { RegisterButton } from "../deployments/RegisterDialog.tsx";

const GREETER = `import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const greeter = restate.service({
  name: "Greeter",
  handlers: {
    greet: async (ctx, name) => {
      await ctx.run("send mail", () => console.log("mail to", name));
      await ctx.sleep(3000);
      return \`Hello \${name}!\`;
    },
  },
});

createServer(restate.createEndpointHandler({ services: [greeter] }))
  .listen(9080, "127.0.0.1", () => console.log("listening"));`;

export function GettingStarted() {
  return (
    <Card title="Run your first durable function" note="The server is ready, and has no services yet.">
      <ol className="getting-started">
        <li>
          <h3>Write a service</h3>
          <p className="muted">
            Any Restate SDK works. Save this as <code>greeter.mjs</code>, and start it with Node.js 26 or later.
          </p>
          <CodeBlock label="the service" code={GREETER} />
          <CodeBlock label="the command" code="npm install @restatedev/restate-sdk@1.18 && node greeter.mjs" />
        </li>
        <li>
          <h3>Register its address</h3>
          <p className="muted">Perdure asks the address for its services and handlers.</p>
          <RegisterButton />
        </li>
        <li>
          <h3>Call it</h3>
          <p className="muted">
            The service's page has a form for that. Each call appears under Invocations, with every step that it takes.
          </p>
        </li>
      </ol>
    </Card>
  );
}

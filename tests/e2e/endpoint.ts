// SDK services that run inside the test, so that the test sees every request and connection.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import type { Server, Socket } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import * as restate from "@restatedev/restate-sdk";
import { World } from "./harness.ts";
import { freePort } from "./ports.ts";

process.env.RESTATE_LOGGING = "ERROR";

type Options = { bidirectional?: boolean; identityKeys?: string[]; defaultServiceOptions?: restate.DefaultServiceOptions };

/** A request handler for node's servers, with the service `Echo`. */
export function echo(options: Options = {}) {
  const service = restate.service({
    name: "Echo",
    handlers: { call: async (_: restate.Context, text: string) => text },
  });
  return restate.createEndpointHandler({ services: [service], logger: () => {}, ...options });
}

/** Listens on loopback until the test ends, and returns the port. No earlier test had it, so the URI is not yet registered. */
export async function listen(t: TestContext, server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket.on("error", () => {})));
  const port = await freePort();
  await new Promise<void>((listening) => server.listen(port, "127.0.0.1", listening));
  t.after(() => {
    sockets.forEach((socket) => socket.destroy());
    server.close();
  });
  return port;
}

/** A world that ends with the test. Its server is not started yet. */
export async function worldOf(t: TestContext): Promise<World> {
  const world = await World.make();
  t.after(() => world.end());
  return world;
}

/** A self-signed certificate for 127.0.0.1. */
export function certificate(world: World) {
  const [key, file] = ["key.pem", "certificate.pem"].map((name) => join(world.folder, name));
  execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
    "-days", "1", "-subj", "/CN=echo", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", file],
  { stdio: "ignore" });
  return { file, tls: { key: readFileSync(key), cert: readFileSync(file) } };
}

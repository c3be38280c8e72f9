// Gives this process ports of its own. tests/cluster/ports.py explains how, and has the same blocks.
import { createServer, type Server } from "node:net";

const FIRST = 10_000, END = 32_768, BLOCK = 32;

function listening(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer().on("error", () => resolve(undefined));
    server.listen(port, "127.0.0.1", () => resolve(server.unref()));
  });
}

async function* ownPorts(): AsyncGenerator<number, never> {
  const blocks = Math.floor((END - FIRST) / BLOCK), offset = Math.floor(Math.random() * blocks);
  for (let block = 0; block < blocks; block++) {
    const first = FIRST + ((offset + block) % blocks) * BLOCK;
    if (!(await listening(first))) continue;
    for (let port = first + 1; port < first + BLOCK; port++) {
      const probe = await listening(port);
      if (!probe) continue;
      await new Promise((closed) => probe.close(closed));
      yield port;
    }
  }
  throw new Error(`all ports from ${FIRST} to ${END} are taken`);
}

const ports = ownPorts();

export async function freePort(): Promise<number> {
  return (await ports.next()).value;
}

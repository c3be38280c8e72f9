// Serves a service's handler in this process.
"use strict";
const { once } = require("node:events");
const http2 = require("node:http2");

/**
 * @param {(request: never, response: never) => unknown} handler
 * @returns {Promise<{ server: http2.Http2Server, url: string }>}
 */
async function listen(handler) {
  const server = http2.createServer(/** @type {() => void} */ (handler)).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}` };
}

module.exports = { listen };

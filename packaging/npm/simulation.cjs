// Runs a test against simulated clusters, with one `perdure-sim serve` for each seed. index.d.cts documents it.
"use strict";
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const http2 = require("node:http2");
const { checkPlatform, simulatorPath } = require("./program.cjs");

/** @typedef {import("./index.cjs").Simulation} Simulation */
/** @typedef {import("./index.cjs").SimulationOptions} Options */
/** @typedef {(simulation: Simulation) => unknown} Body */

/** @param {string} url @param {string} type @param {string} body @returns {Promise<string>} */
async function post(url, type, body) {
  const response = await fetch(url, { method: "POST", headers: { "content-type": type, accept: type }, body });
  const text = await response.text();
  if (!response.ok) throw new Error(`${new URL(url).pathname}: status ${response.status}: ${text}`);
  return text;
}

/** @param {number} seed @param {string[]} urls @returns {Simulation} */
function simulationAt(seed, [ingressUrl, adminUrl, serviceIngressUrl]) {
  /** @param {string} text */
  const quoted = (text) => `'${text.replaceAll("'", "''")}'`;
  return {
    seed,
    ingressUrl,
    adminUrl,
    serviceIngressUrl,
    async advance(duration) {
      const text = typeof duration === "number" ? `${Math.ceil(duration)}ms` : duration;
      await post(`${adminUrl}/simulation/advance`, "text/plain", text);
    },
    async cancel(id) {
      const response = await fetch(`${adminUrl}/invocations/${encodeURIComponent(id)}/cancel`, { method: "PATCH" });
      const text = await response.text();
      if (!response.ok) throw new Error(`cannot cancel ${id}: status ${response.status}: ${text}`);
    },
    async state(service, key) {
      const query = `SELECT key, value FROM state
        WHERE service_name = ${quoted(service)} AND service_key = ${quoted(key)} AND scope IS NULL`;
      /** @type {{ rows: { key: string, value: string }[] }} */
      const { rows } = JSON.parse(await post(`${adminUrl}/query`, "application/json", JSON.stringify({ query })));
      return Object.fromEntries(rows.map((row) => [row.key, decoded(Buffer.from(row.value, "hex"))]));
    },
  };
}

/** @param {Buffer} bytes @returns {unknown} */
function decoded(bytes) {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return bytes;
  }
}

/** @param {string[]} args @param {number} seed @param {Body} body @returns {Promise<string>} the number of steps */
async function runSeed(args, seed, body) {
  const child = spawn(simulatorPath, ["serve", "--seed", String(seed), ...args]);
  const closed = once(child, "close");
  let output = "";
  let errors = "";
  child.stdin.on("error", () => {}); // Its exit code and output say why it has gone.
  child.stderr.setEncoding("utf8").on("data", (text) => (errors += text));
  const firstLine = new Promise((resolve) =>
    child.stdout.setEncoding("utf8").on("data", (text) => (output += text).includes("\n") && resolve(null)));
  await Promise.race([firstLine, closed]);
  const ready = output.match(/^ready ingress=(\S+) admin=(\S+) service-ingress=(\S+)\n/);
  let cause;
  try {
    if (ready) await body(simulationAt(seed, ready.slice(1)));
    child.stdin.end();
  } catch (error) {
    cause = error;
    child.stdin.end(`the test threw ${String(error).replace(/\s+/g, " ").slice(0, 1000)}`);
  }
  const [code, signal] = await closed;
  const passed = output.match(/^passed steps=(\d+)$/m);
  if (code === 0 && passed) return passed[1];
  const report = `${output.slice(ready?.[0].length)}${errors}` || `perdure-sim ended with ${code ?? signal}\n`;
  throw new Error(ready ? `${report}To repeat this seed, set PERDURE_SIM_SEED=${seed}.` : report, { cause });
}

/** @param {number} count @returns {number[]} the seeds with faults */
function seedsToRun(count) {
  const chosen = process.env.PERDURE_SIM_SEED?.trim();
  if (chosen && !/^\d{1,15}$/.test(chosen)) throw new Error(`PERDURE_SIM_SEED is '${chosen}', which is not a seed`);
  if (!Number.isInteger(count) || count < 0) throw new TypeError(`seeds is ${count}, which is not a count`);
  if (chosen && count > 0) return [Number(chosen)].filter(Boolean);
  return Array.from({ length: count }, (_, index) => index + 1);
}

/** @param {Options} options @param {Body} body @returns {Promise<void>} */
async function simulate(options, body) {
  checkPlatform();
  const { handler, run, endpoint, seeds = 0, time = "skip", args = [], ...unknown } = options;
  for (const name of Object.keys(unknown)) throw new TypeError(`simulate() has no option '${name}'`);
  if (time !== "skip" && time !== "manual") throw new TypeError(`time is '${time}'; give 'skip' or 'manual'`);
  if (Boolean(handler) === Boolean(run ?? endpoint)) throw new TypeError("give either handler, or run or endpoint");
  const faulty = seedsToRun(seeds);
  const common = [...(time === "manual" ? ["--manual-time"] : []), ...args];
  if (run) common.push("--run", run);
  if (endpoint) common.push("--endpoint", endpoint);
  const server = handler && http2.createServer(/** @type {() => void} */ (handler)).listen(0, "127.0.0.1");
  try {
    if (server) {
      await once(server, "listening");
      common.push("--endpoint", String(/** @type {import("node:net").AddressInfo} */ (server.address()).port));
    }
    const steps = await runSeed(common, 0, body);
    for (const seed of faulty) await runSeed([...common, "--steps", steps], seed, body);
  } finally {
    server?.close();
  }
}

module.exports = { simulate };

// Runs a test against simulated clusters, with one `perdure-sim serve` for each seed. index.d.cts documents it.
"use strict";
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { readState, replaceState, request } = require("./admin.cjs");
const { ServiceClock } = require("./clock.cjs");
const { listen } = require("./listen.cjs");
const { checkPlatform, simulatorPath } = require("./program.cjs");

/** @typedef {import("./index.cjs").Simulation} Simulation */
/** @typedef {import("./index.cjs").SimulationOptions} Options */
/** @typedef {(simulation: Simulation) => unknown} Body */

/** @param {number} seed @param {string[]} urls @returns {Simulation} */
function simulationAt(seed, [ingressUrl, adminUrl, serviceIngressUrl]) {
  return {
    seed,
    ingressUrl,
    adminUrl,
    serviceIngressUrl,
    async now() {
      return Number(await request("GET", `${adminUrl}/simulation/time`));
    },
    async advance(duration) {
      const text = typeof duration === "number" ? `${Math.ceil(duration)}ms` : duration;
      await request("POST", `${adminUrl}/simulation/advance`, text);
    },
    async cancel(id) {
      const response = await fetch(`${adminUrl}/invocations/${encodeURIComponent(id)}/cancel`, { method: "PATCH" });
      const text = await response.text();
      if (!response.ok) throw new Error(`cannot cancel ${id}: status ${response.status}: ${text}`);
    },
    async state(service, key) {
      const entries = await readState(adminUrl, service, key);
      return Object.fromEntries(Array.from(entries, ([name, bytes]) => [name, decoded(bytes)]));
    },
    setState: (service, key, state) =>
      replaceState(adminUrl, service, key, Object.entries(state).map(([name, value]) => [name, encoded(value)])),
  };
}

/** @param {Uint8Array} bytes @returns {unknown} */
function decoded(bytes) {
  try {
    return JSON.parse(Buffer.from(bytes).toString());
  } catch {
    return bytes;
  }
}

/** @param {unknown} value @returns {Uint8Array} */
function encoded(value) {
  return value instanceof Uint8Array ? value : Buffer.from(JSON.stringify(value) ?? "");
}

/**
 * @param {string[]} args @param {number} seed @param {Body} body @param {AbortSignal | undefined} signal
 * @returns {Promise<{ steps: string, notes: string }>}
 */
async function runSeed(args, seed, body, signal) {
  signal?.throwIfAborted();
  const child = spawn(simulatorPath, ["serve", "--seed", String(seed), ...args], { signal });
  const closed = once(child, "close"); // It rejects when the signal aborts.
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
    if (ready) await Promise.race([body(simulationAt(seed, ready.slice(1))), closed]);
    child.stdin.end();
  } catch (error) {
    cause = error;
    child.stdin.end(`the test threw ${String(error).replace(/\s+/g, " ").slice(0, 1000)}`);
  }
  const [code, ending] = await closed;
  const passed = output.match(/^passed steps=(\d+)\n([^]*)/m);
  if (code === 0 && passed) return { steps: passed[1], notes: passed[2] };
  const report = `${output.slice(ready?.[0].length)}${errors}` || `perdure-sim ended with ${code ?? ending}\n`;
  throw new Error(ready ? `${report}To repeat this seed, set PERDURE_SIM_SEED=${seed}.` : report, { cause });
}

/** The signal that aborts when the current test times out, if vitest runs it alone. @returns {AbortSignal | undefined} */
function signalOfVitest() {
  const task = Reflect.get(globalThis, "__vitest_worker__")?.current;
  return task?.concurrent ? undefined : task?.context?.signal;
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
  const { handler, run, endpoint, seeds = 0, time = "skip", disableRetries = false, signal = signalOfVitest(),
    args = [], ...unknown } = options;
  for (const name of Object.keys(unknown)) throw new TypeError(`simulate() has no option '${name}'`);
  if (time !== "skip" && time !== "manual") throw new TypeError(`time is '${time}'; give 'skip' or 'manual'`);
  if (Boolean(handler) === Boolean(run ?? endpoint)) throw new TypeError("give either handler, or run or endpoint");
  const faulty = seedsToRun(seeds);
  const common = [...(time === "manual" ? ["--manual-time"] : []), ...args];
  if (run) common.push("--run", run);
  if (endpoint) common.push("--endpoint", endpoint);
  if (disableRetries) common.push("--no-retries");
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "perdure-sim-"));
  common.push("--history", path.join(folder, "history"));
  let clock, service;
  try {
    if (handler) {
      clock = new ServiceClock(path.join(folder, "clock"));
      service = await listen(clock.around(handler));
      common.push("--endpoint", service.url, "--clock-file", path.join(folder, "clock"));
    }
    let result = await runSeed(common, 0, body, signal);
    common.push("--steps", result.steps);
    for (const seed of faulty) result = await runSeed(common, seed, body, signal);
    if (result.notes) console.warn(`perdure: ${result.notes.trimEnd()}`);
  } finally {
    service?.server.close();
    clock?.close();
    fs.rmSync(folder, { recursive: true, force: true });
  }
}

module.exports = { simulate };

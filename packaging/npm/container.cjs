// What a suite uses of Restate's test container, on a throw-away Perdure server. index.d.cts documents it.
"use strict";
const { execFileSync } = require("node:child_process");
const { Readable } = require("node:stream");
const { checkPlatform, serverPath } = require("./program.cjs");
const { startServer } = require("./server.cjs");

// A container has its own ports and files. Here, startServer() chooses them.
const ISOLATED = /^RESTATE_(BASE_DIR|METADATA_CLIENT__ADDRESSES|((INGRESS|ADMIN)__)?(BIND|ADVERTISED)_\w+)$/;

/**
 * Returns the flags for Restate's variables, and warns of those that have none.
 * @param {[string, string][]} variables @returns {[string, string][]}
 */
function translate(variables) {
  checkPlatform();
  const env = Object.fromEntries(variables.filter(([name]) => !ISOLATED.test(name)));
  const toml = execFileSync(serverPath, ["config", "translate"], { env, encoding: "utf8" });
  // A filter that names no level for Restate, such as "off", changes no test's result.
  const refusal = toml.match(/^# (\w+ is our (?!log-level).*)$/m);
  if (refusal) throw new Error(refusal[1]);
  const applied = Array.from(toml.matchAll(/^# (\w+)(?:[:,]|$)/gm), ([, name]) => name);
  const others = variables.map(([name]) => name).filter((name) => !applied.includes(name));
  if (others.length > 0) process.emitWarning(`no effect on Perdure's test server: ${others.join(", ")}`, "PerdureWarning");
  return Array.from(toml.matchAll(/^([\w-]+) = (.*)$/gm), ([, name, value]) => [`--${name}`, JSON.parse(value)]);
}

class RestateContainer {
  /** @type {Map<string, string>} */
  flags = new Map();
  /** @type {Record<string, string>} */
  #env = {};
  /** @type {number | undefined} */
  #timeoutMs;

  /** @param {Record<string, string>} variables @returns {this} */
  withEnvironment(variables) {
    /** @type {[string, string][]} */
    const ofRestate = [];
    for (const [name, value] of Object.entries(variables)) {
      if (/^(RESTATE_.*|RUST_LOG|MEMORY_LIMIT|AWS_EXTERNAL_ID)$/.test(name)) ofRestate.push([name, value]);
      else this.#env[name] = value;
    }
    for (const [flag, value] of translate(ofRestate)) this.flags.set(flag, value);
    return this;
  }

  /** @param {number[]} ports @returns {this} */
  withExposedPorts(...ports) {
    ports.forEach(urlField);
    return this;
  }

  /** @param {number} timeoutMs @returns {this} */
  withStartupTimeout(timeoutMs) {
    this.#timeoutMs = timeoutMs;
    return this;
  }

  /** @returns {this} */
  alwaysReplay() {
    this.flags.set("--inactivity-timeout", "0ms");
    return this;
  }

  /** @returns {this} */
  disableRetries() {
    this.flags.set("--retry-max-attempts", "1").set("--retry-on-max-attempts", "kill");
    return this;
  }

  /** @param {readonly string[]} args @returns {Promise<StartedRestateContainer>} */
  async start(args = []) {
    const flags = Array.from(this.flags).filter(([flag]) => !args.some((word) => word.split("=")[0] === flag));
    return new StartedRestateContainer(await startServer({ args: [...flags.flat(), ...args], env: this.#env, timeoutMs: this.#timeoutMs }));
  }
}

/** @param {number} port @returns {"ingressUrl" | "adminUrl"} */
function urlField(port) {
  if (port !== 8080 && port !== 9070) throw new Error(`port ${port} is not mapped; use 8080 for the ingress or 9070 for the admin API`);
  return port === 8080 ? "ingressUrl" : "adminUrl";
}

class StartedRestateContainer {
  /** @param {import("./index.cjs").Server} server */
  constructor(server) {
    this.server = server;
  }

  /** @returns {string} */
  getHost() {
    return new URL(this.server.ingressUrl).hostname;
  }

  /** @param {number} port @returns {number} */
  getMappedPort(port) {
    return Number(new URL(this.server[urlField(port)]).port);
  }

  /** @returns {Promise<Readable>} */
  logs() {
    return Promise.resolve(Readable.from(this.server.log().split(/(?<=\n)/)));
  }

  /** @returns {Promise<void>} */
  restart() {
    return this.server.restart();
  }

  /** @returns {Promise<void>} */
  stop() {
    return this.server.stop();
  }
}

module.exports = { RestateContainer, StartedRestateContainer };

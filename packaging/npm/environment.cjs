// The interface of @restatedev/restate-sdk-testcontainers, on a throw-away Perdure server. index.d.cts documents it.
"use strict";
const { readState, replaceState } = require("./admin.cjs");
const { RestateContainer } = require("./container.cjs");
const { listen } = require("./listen.cjs");
const { warnOfUnknownOptions } = require("./options.cjs");

/** @typedef {import("./index.cjs").Serde<unknown>} Serde */
/** @typedef {InstanceType<typeof RestateContainer>} Container */
/** @typedef {Awaited<ReturnType<Container["start"]>>} StartedContainer */

const SDK = "@restatedev/restate-sdk";
const OPTIONS = ["services", "alwaysReplay", "disableRetries", "container", "args", "storage", "serviceEndpointAccess",
  "identityKeys", "defaultServiceOptions", "logger", "journalValueCodecProvider", "bidirectional"];

/** @type {Serde} */
const JSON_SERDE = {
  serialize: (value) => Buffer.from(JSON.stringify(value) ?? ""),
  deserialize: (bytes) => (bytes.length > 0 ? JSON.parse(Buffer.from(bytes).toString()) : undefined),
};

/**
 * The SDK has a CommonJS and an ESM copy, and only the one that has defined the services can serve them.
 * @returns {Promise<{ createEndpointHandler(options: object): (request: never, response: never) => unknown }>}
 */
async function loadSdk() {
  return require.cache[require.resolve(SDK)] ? require(SDK) : import(SDK);
}

class StateProxy {
  /** @type {[string, string, string]} */
  #owner;

  /** @param {string} adminUrl @param {string} service @param {string} key */
  constructor(adminUrl, service, key) {
    this.#owner = [adminUrl, service, key];
  }

  /** @param {string} name @param {Serde} serde @returns {Promise<unknown>} */
  async get(name, serde = JSON_SERDE) {
    const bytes = (await readState(...this.#owner)).get(name);
    return bytes ? serde.deserialize(new Uint8Array(bytes)) : null;
  }

  /** @param {Serde} serde @returns {Promise<Record<string, unknown>>} */
  async getAll(serde = JSON_SERDE) {
    const entries = await readState(...this.#owner);
    return Object.fromEntries(Array.from(entries, ([name, bytes]) => [name, serde.deserialize(new Uint8Array(bytes))]));
  }

  /** @param {string} name @param {unknown} value @param {Serde} serde @returns {Promise<void>} */
  async set(name, value, serde = JSON_SERDE) {
    await replaceState(...this.#owner, (await readState(...this.#owner)).set(name, serde.serialize(value)));
  }

  /** @param {Record<string, unknown>} values @param {Serde} serde @returns {Promise<void>} */
  async setAll(values, serde = JSON_SERDE) {
    await replaceState(...this.#owner, Object.entries(values).map(([name, value]) => [name, serde.serialize(value)]));
  }
}

class RestateTestEnvironment {
  #server;

  /** @param {import("node:http2").Http2Server} services @param {StartedContainer} container */
  constructor(services, container) {
    this.startedRestateHttpServer = services;
    this.startedRestateContainer = container;
    this.#server = container.server;
  }

  /**
   * @param {import("./index.cjs").TestEnvironmentOptions} options
   * @param {() => Container} [factory]
   * @returns {Promise<RestateTestEnvironment>}
   */
  static async start(options, factory) {
    warnOfUnknownOptions("RestateTestEnvironment.start()", options, OPTIONS);
    const settings = /** @type {Container} */ ((factory ?? options.container)?.() ?? new RestateContainer());
    if (!(settings instanceof RestateContainer)) throw new TypeError("the container must be perdure's RestateContainer");
    if (options.alwaysReplay) settings.alwaysReplay();
    if (options.disableRetries) settings.disableRetries();
    const { server: services, url } = await listen((await loadSdk()).createEndpointHandler(options));
    let container;
    try {
      container = await settings.start(options.args);
      await container.server.register(url);
      return new RestateTestEnvironment(services, container);
    } catch (error) {
      await container?.stop();
      services.close();
      throw error;
    }
  }

  /** @returns {string} */
  baseUrl() {
    return this.#server.ingressUrl;
  }

  /** @returns {string} */
  adminAPIBaseUrl() {
    return this.#server.adminUrl;
  }

  /** @param {{ name: string }} service @param {string} key @returns {StateProxy} */
  stateOf(service, key) {
    return new StateProxy(this.#server.adminUrl, service.name, key);
  }

  /** @returns {Promise<void>} */
  async stop() {
    await this.#server.stop();
    this.startedRestateHttpServer.close();
  }
}

module.exports = { RestateTestEnvironment, StateProxy };

// Gives the code of a service in this process the simulated clock. All other code keeps the real one.
// sim/tools/service_test/clock_file.h describes the file that the simulator writes.
"use strict";
const { AsyncLocalStorage } = require("node:async_hooks");
const fs = require("node:fs");

const [STANDING, SHIFT, AHEAD] = [0, 1, 2];
const realNow = Date.now;
/** @type {AsyncLocalStorage<ServiceClock>} */
const current = new AsyncLocalStorage();
/** @type {WeakSet<DateConstructor>} */
const patched = new WeakSet();
let lead = 0; // of the clocks so far, in milliseconds. The next one starts there.

/** A library of fake timers may replace or restore `Date` between simulations. @returns {void} */
function patchDate() {
  if (patched.has(Date)) return;
  const outer = Date.now;
  Date.now = () => current.getStore()?.now() ?? outer();
  const proxy = new Proxy(Date, {
    construct: (date, args, target) =>
      Reflect.construct(date, args.length === 0 && current.getStore() ? [date.now()] : args, target),
    apply: (date) => (current.getStore() ? String(new date(date.now())) : date()),
  });
  Date.prototype.constructor = globalThis.Date = proxy;
  patched.add(proxy);
}

class ServiceClock {
  #fields = new BigInt64Array([0n, BigInt(lead), 0n]);
  /** @type {number | undefined} */
  #file;
  #last = 0;
  #equalReadings = 0;

  /** @param {string} path */
  constructor(path) {
    fs.writeFileSync(path, this.#fields);
    this.#file = fs.openSync(path, "r+");
    patchDate();
  }

  /** @returns {number} */
  now() {
    if (this.#file === undefined) return (this.#last = Math.max(this.#last, realNow() + lead));
    fs.readSync(this.#file, this.#fields, 0, this.#fields.byteLength, 0);
    const base = Number(this.#fields[STANDING]) || realNow() + Number(this.#fields[SHIFT]);
    if (base > this.#last) [this.#last, this.#equalReadings] = [base, 0];
    if (++this.#equalReadings > 10_000 && this.#equalReadings % 1000 === 0) this.#last += 1;
    if (this.#last > base && this.#last > this.#fields[AHEAD]) {
      fs.writeSync(this.#file, BigInt64Array.of(BigInt(this.#last)), 0, 8, 8 * AHEAD);
    }
    return this.#last;
  }

  /**
   * @param {(request: never, response: never) => unknown} handler
   * @returns {(request: unknown, response: unknown) => void} the same, with this clock for all that it starts
   */
  around(handler) {
    return (request, response) => current.run(this, () => Reflect.apply(handler, null, [request, response]));
  }

  /** From here the clock runs at real speed. @returns {void} */
  close() {
    lead = Math.max(lead, this.now() - realNow());
    if (this.#file !== undefined) fs.closeSync(this.#file);
    this.#file = undefined;
  }
}

module.exports = { ServiceClock };

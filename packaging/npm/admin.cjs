// Requests to the admin API of a real or simulated cluster.
"use strict";

/** @param {string} method @param {string} url @param {string} [body] @returns {Promise<string>} */
async function request(method, url, body) {
  const headers = { "content-type": "application/json", accept: "application/json" };
  const response = await fetch(url, { method, headers, body });
  const text = await response.text();
  if (!response.ok) throw new Error(`${new URL(url).pathname}: status ${response.status}: ${text}`);
  return text;
}

/** @param {string} adminUrl @param {string} service @param {string} key @returns {Promise<Map<string, Uint8Array>>} */
async function readState(adminUrl, service, key) {
  /** @param {string} text */
  const quoted = (text) => `'${text.replaceAll("'", "''")}'`;
  const query = `SELECT key, value FROM state
    WHERE service_name = ${quoted(service)} AND service_key = ${quoted(key)} AND scope IS NULL`;
  /** @type {{ rows: { key: string, value: string }[] }} */
  const { rows } = JSON.parse(await request("POST", `${adminUrl}/query`, JSON.stringify({ query })));
  return new Map(rows.map((row) => [row.key, Buffer.from(row.value, "hex")]));
}

/**
 * @param {string} adminUrl @param {string} service @param {string} key @param {Iterable<[string, Uint8Array]>} entries
 * @returns {Promise<void>}
 */
async function replaceState(adminUrl, service, key, entries) {
  const state = Object.fromEntries(Array.from(entries, ([name, bytes]) => [name, Array.from(bytes)]));
  await request("POST", `${adminUrl}/services/${encodeURIComponent(service)}/state`,
    JSON.stringify({ object_key: key, new_state: state }));
}

module.exports = { readState, replaceState, request };

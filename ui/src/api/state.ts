// The state of virtual objects and workflows.
import { formatBytes } from "../model/format.ts";
import { SHOWN_BYTES_MAX, textOf } from "../model/payload.ts";
import { sqlText, urlPath } from "../model/quote.ts";
import { compareBytes, type State, stateVersion } from "../model/stateVersion.ts";
import { request } from "./http.ts";
import { select, selectExact } from "./sql.ts";

export const STATE_PAGE_SIZE = 50;
export const SORTED_KEYS_MAX = 10_000;
/** A change replaces the object's whole state, which the browser must read and send. */
const EDITABLE_BYTES_MAX = 1024 * 1024;
const APPLY_POLLS = 20;
const APPLY_POLL_MS = 150;

export interface ObjectName {
  service: string;
  key: string;
  scope?: string;
}

export const ofObject = ({ service, key, scope }: ObjectName) =>
  `service_name = ${sqlText(service)} AND service_key = ${sqlText(key)} AND scope ${scope ? `= ${sqlText(scope)}` : "IS NULL"}`;

export const objectText = ({ service, key, scope }: ObjectName) => `${service}/${key}${scope ? ` in ${scope}` : ""}`;

export async function lockHolder(object: ObjectName, signal?: AbortSignal): Promise<string | undefined> {
  const rows = await select<{ invocation_id: string }>(
    `SELECT invocation_id FROM sys_keyed_service_status WHERE ${ofObject(object)}`,
    signal,
  );
  return rows.at(0)?.invocation_id;
}

/** An unscoped key, a whole scope, or a key in the chosen scope. `cursor` continues after it. */
export interface KeyRow {
  cursor: string;
  scope: string | null;
  service_key: string | null;
  /** The service has too many keys to sort them all at once. */
  isInRuns?: boolean;
}

/** Scopes come before keys. */
const labelOf = (row: Omit<KeyRow, "cursor">) => (row.service_key === null ? `0${row.scope ?? ""}` : `1${row.service_key}`);

/**
 * Lists unscoped keys and scopes. The server can stop early only in the order of their hashes, so this reads `runSize` of
 * them in that order, and sorts each such run. A cursor has the run's first hash and the last label that was listed.
 */
export async function listKeys(
  service: string,
  after: string | undefined,
  signal?: AbortSignal,
  runSize = SORTED_KEYS_MAX,
): Promise<KeyRow[]> {
  const [, from = "0", lastLabel = ""] = /^(\d+):(.*)$/s.exec(after ?? "") ?? [];
  const table = await selectExact(
    `SELECT DISTINCT partition_key, scope, CASE WHEN scope IS NULL THEN service_key END AS unscoped_key FROM state
     WHERE service_name = ${sqlText(service)} AND partition_key >= ${from} ORDER BY partition_key LIMIT ${runSize + 1}`,
    signal,
  );
  const read = table.toArray() as { partition_key: bigint; scope: string | null; unscoped_key: string | null }[];
  const nextRun = read.at(runSize)?.partition_key;
  const isInRuns = from !== "0" || nextRun !== undefined;
  const rows: KeyRow[] = read
    .filter((row) => row.partition_key !== nextRun) // A scope has the same hash as the key of its name.
    .map(({ scope, unscoped_key }) => ({ scope, service_key: unscoped_key, isInRuns }))
    .filter((row) => labelOf(row) > lastLabel)
    .map((row) => ({ ...row, cursor: `${from}:${labelOf(row)}` }))
    .sort((one, other) => (one.cursor < other.cursor ? -1 : 1));
  if (rows.length <= STATE_PAGE_SIZE && nextRun !== undefined)
    rows.push(...(await listKeys(service, `${nextRun}:`, signal, runSize)));
  return rows.slice(0, STATE_PAGE_SIZE + 1);
}

export async function listKeysInScope(
  service: string,
  scope: string,
  after: string | undefined,
  signal?: AbortSignal,
): Promise<KeyRow[]> {
  const rows = await select<{ service_key: string }>(
    `SELECT DISTINCT service_key FROM state WHERE service_name = ${sqlText(service)} AND scope = ${sqlText(scope)}
     ${after === undefined ? "" : `AND service_key > ${sqlText(after)}`} ORDER BY service_key LIMIT ${STATE_PAGE_SIZE + 1}`,
    signal,
  );
  return rows.map(({ service_key }) => ({ cursor: service_key, scope, service_key }));
}

export interface StateEntry {
  key: string;
  value_length: number;
  /** Null if the value is large. */
  value: Uint8Array | null;
}

export const listEntries = (object: ObjectName, after: string | undefined, signal?: AbortSignal) =>
  select<StateEntry>(
    `SELECT key, value_length, CASE WHEN value_length <= ${SHOWN_BYTES_MAX} THEN value END AS value FROM state
     WHERE ${ofObject(object)}${after === undefined ? "" : ` AND key > ${sqlText(after)}`} ORDER BY key LIMIT ${STATE_PAGE_SIZE + 1}`,
    signal,
  );

export async function loadValue(object: ObjectName, key: string, signal?: AbortSignal): Promise<Uint8Array> {
  const [row] = await select<{ value: Uint8Array }>(
    `SELECT value FROM state WHERE ${ofObject(object)} AND key = ${sqlText(key)}`,
    signal,
  );
  if (!row) throw new Error("The entry has been deleted.");
  return row.value;
}

export const listPromises = (object: ObjectName, signal?: AbortSignal) =>
  select<{ key: string; completed: boolean; value: string | null; failure: string | null }>(
    `SELECT key, completed, left(completion_success_value_utf8, 300) AS value, left(completion_failure, 300) AS failure
     FROM sys_promise WHERE ${ofObject(object)} ORDER BY key LIMIT ${STATE_PAGE_SIZE}`,
    signal,
  );

async function stateSize(object: ObjectName): Promise<number> {
  const [{ size }] = await select<{ size: number | null }>(
    `SELECT sum(key_length + value_length) AS size FROM state WHERE ${ofObject(object)}`,
  );
  return size ?? 0;
}

async function loadState(object: ObjectName): Promise<State> {
  const size = await stateSize(object);
  if (size > EDITABLE_BYTES_MAX) {
    throw new Error(
      `The object has ${formatBytes(size)} of state, and the console changes at most ${formatBytes(EDITABLE_BYTES_MAX)}. Use a handler instead.`,
    );
  }
  const rows = await select<{ key: string; value: Uint8Array }>(
    `SELECT key, value FROM state WHERE ${ofObject(object)}`,
  );
  return new Map(rows.map((row) => [row.key, row.value]));
}

/** `queued` means that the change waits for the invocation that holds the key. */
export type ChangeOutcome = "applied" | "queued";

/** The server accepts a change before it applies or drops it, so only the state tells what happened. */
async function replaceState(
  object: ObjectName,
  state: State,
  version: string | undefined,
  isApplied: () => Promise<boolean>,
): Promise<ChangeOutcome> {
  const values = [...state].map(([key, value]) => [key, textOf(value) ?? [...value]]);
  await request("POST", urlPath("services", object.service, "state"), {
    json: { object_key: object.key, scope: object.scope, version, new_state: Object.fromEntries(values) },
  });
  for (let poll = 0; poll < APPLY_POLLS; poll++) {
    if (await isApplied()) return "applied";
    await new Promise((wake) => setTimeout(wake, APPLY_POLL_MS));
  }
  if (await lockHolder(object)) return "queued";
  if (await isApplied()) return "applied";
  throw new Error("A handler changed the state at the same time. Check the current value and try again.");
}

/** Sets an entry, or deletes it if `value` is null. `seen` is the entry as the user saw it, or null for a new one. */
export async function changeEntry(
  object: ObjectName,
  key: string,
  seen: StateEntry | null,
  value: Uint8Array | null,
): Promise<ChangeOutcome> {
  const before = await loadState(object);
  const current = before.get(key);
  if (!seen && current) throw new Error("An entry with this name exists already.");
  if (seen && (current?.length !== seen.value_length || (seen.value && compareBytes(seen.value, current) !== 0))) {
    throw new Error("The entry has changed since you opened it. Close this dialog to see its current value.");
  }
  const after = new Map(before);
  if (value) after.set(key, value);
  else after.delete(key);
  return replaceState(object, after, stateVersion(before), async () => {
    const now = (await loadState(object)).get(key);
    return value && now ? compareBytes(value, now) === 0 : !value && !now;
  });
}

export const clearState = (object: ObjectName): Promise<ChangeOutcome> =>
  replaceState(object, new Map(), undefined, async () => (await stateSize(object)) === 0);

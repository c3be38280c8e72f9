// Reads journals. The list of steps has no payloads; those are fetched for the steps on screen.
import { contentOf, type EntryContent, summaryOf, wholePayload } from "../model/entryContent.ts";
import { formatBytes } from "../model/format.ts";
import { type Invocation, journalKey } from "../model/invocation.ts";
import { type Entry, eventOf, type JournalEvent, type Step, stepsOf } from "../model/journal.ts";
import { SHOWN_BYTES_MAX } from "../model/payload.ts";
import { sqlText } from "../model/quote.ts";
import { select } from "./sql.ts";

export const ENTRIES_MAX = 100_000;
const ENTRIES_PER_QUERY = 20_000;
const JOURNALS_CACHED_MAX = 64;
const PREVIEW_BYTES_MAX = 2048;

/** A journal only grows, so a refresh asks for the new entries alone. The least recently used comes first. */
const journals = new Map<string, { entries: Entry[]; steps: Step[] }>();

export const forgetJournals = (): void => journals.clear();

export async function loadSteps(invocation: Invocation, signal?: AbortSignal): Promise<Step[]> {
  const key = journalKey(invocation);
  const size = Math.min(invocation.journal_size ?? 0, ENTRIES_MAX);
  let journal = (size > 0 && journals.get(key)) || { entries: [], steps: [] };
  while (journal.entries.length < size) {
    const from = journal.entries.length;
    const more = await select<Entry>(
      `SELECT index, appended_at, entry_lite_json FROM sys_journal WHERE id = ${sqlText(invocation.id)}
       AND index >= ${from} AND index < ${Math.min(from + ENTRIES_PER_QUERY, ENTRIES_MAX)} ORDER BY index`,
      signal,
    );
    // The journal has been deleted.
    if (more.length === 0) return [];
    const entries = journal.entries.concat(more);
    journal = { entries, steps: stepsOf(entries) };
  }
  journals.delete(key);
  journals.set(key, journal);
  if (journals.size > JOURNALS_CACHED_MAX) journals.delete(journals.keys().next().value!);
  return journal.steps;
}

export async function loadEvents(id: string, signal?: AbortSignal): Promise<JournalEvent[]> {
  const rows = await select<Parameters<typeof eventOf>[0]>(
    `SELECT after_journal_entry_index, appended_at, event_json FROM sys_journal_events WHERE id = ${sqlText(id)} ORDER BY appended_at`,
    signal,
  );
  return rows.map(eventOf);
}

/** Returns one line of text for each entry, by index: its content if it is small, and otherwise its size. */
export async function loadPreviews(
  id: string,
  indexes: readonly number[],
  signal?: AbortSignal,
): Promise<Map<number, string>> {
  if (indexes.length === 0) return new Map();
  const rows = await select<{ index: number; raw_length: number; json: string | null }>(
    `SELECT index, raw_length, CASE WHEN raw_length <= ${PREVIEW_BYTES_MAX} THEN entry_json END AS json
     FROM sys_journal WHERE id = ${sqlText(id)} AND index IN (${indexes.join(", ")})`,
    signal,
  );
  return new Map(
    rows.map((row) => [row.index, row.json ? summaryOf(contentOf(row.json)) : formatBytes(row.raw_length)]),
  );
}

/** Returns an entry with its whole payload, or null if the journal has been deleted. */
export async function loadEntry(id: string, index: number, signal?: AbortSignal): Promise<EntryContent | null> {
  const [row] = await select<{ entry_type: string; entry_json: string | null; raw: Uint8Array }>(
    `SELECT entry_type, entry_json, raw FROM sys_journal WHERE id = ${sqlText(id)} AND index = ${index}`,
    signal,
  );
  if (!row) return null;
  if (row.entry_json === null) throw new Error("Payloads need the role read.");
  const content = contentOf(row.entry_json);
  return content.bytes?.length === SHOWN_BYTES_MAX
    ? { ...content, bytes: wholePayload(row.entry_type, row.raw) }
    : content;
}

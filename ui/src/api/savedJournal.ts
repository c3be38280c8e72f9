// One invocation in the format that `perdure-sim check-upgrade` reads (docs/user/check_upgrade.md).
import { sqlText } from "../model/quote.ts";
import { select } from "./sql.ts";

export async function savedJournal(id: string): Promise<string> {
  const where = `WHERE id = ${sqlText(id)}`;
  const entries = await select<{ raw: string | null }>(
    `SELECT entry_type, encode(raw, 'hex') AS raw FROM sys_journal ${where} ORDER BY index`,
  );
  const rows = await select<object>(
    `SELECT id, status, target_service_name, target_handler_name, target_service_key, scope, limit_key,
       idempotency_key, pinned_service_protocol_version, random_seed, journal_size, suspended_waiting_for_signals
     FROM sys_invocation_status ${where}`,
  );
  if (rows.length === 0 || entries.length === 0) throw new Error("The journal is no longer kept.");
  if (entries[0].raw === null) throw new Error("A journal needs the role read.");
  return `${JSON.stringify({ journal_format: 1, invocation: rows[0], entries }, null, 1)}\n`;
}

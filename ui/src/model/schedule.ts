// Converts between a schedule's JSON and the fields of its form.
import { parseHeaders } from "./registration.ts";

export const EMPTY_FORM = {
  name: "",
  target: "",
  when: "",
  timezone: "UTC",
  overlap: "allow",
  catch_up: "all",
  input: "",
  headers: "",
  scope: "",
  limit_key: "",
};
export type ScheduleForm = typeof EMPTY_FORM;

/** Keeps the digits of long numbers, in browsers that can. */
function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };
  return typeof value === "number" && rawJSON && context?.source ? rawJSON(context.source) : value;
}

export function formOf(json: string): ScheduleForm {
  const { name, target, cron, every, timezone, overlap, catch_up, ...rest } = JSON.parse(json, keepDigits);
  return {
    ...{ name, target, timezone, overlap, catch_up },
    when: cron ?? every,
    input: "input" in rest ? JSON.stringify(rest.input, null, 2) : "",
    headers: Object.entries(rest.headers ?? {})
      .map(([header, value]) => `${header}: ${value}`)
      .join("\n"),
    scope: rest.scope ?? "",
    limit_key: rest.limit_key ?? "",
  };
}

/** A cron expression has a `*` or `?`, begins with `@`, or has a number in each of its first two fields. */
const isCron = (when: string): boolean => /[*?@]|^[\d,/-]+\s+[\d,/-]+\s/.test(when);

/** The input goes into the body as it was typed. */
export function scheduleBody({ when, input, headers, ...fields }: ScheduleForm): string {
  const timing = { [isCron(when.trim()) ? "cron" : "every"]: when.trim() };
  const body = JSON.stringify({ ...fields, ...timing, target: fields.target.trim(), headers: parseHeaders(headers) });
  if (!input.trim()) return body;
  try {
    JSON.parse(input);
  } catch (error) {
    throw new Error(`The input is not JSON: ${(error as Error).message}`, { cause: error });
  }
  return `${body.slice(0, -1)},"input":${input}}`;
}

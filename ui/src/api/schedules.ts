// Schedules: invocations that the server starts at given times.
import { urlPath } from "../model/quote.ts";
import { formOf, type ScheduleForm, scheduleBody } from "../model/schedule.ts";
import { request, requestJson, send } from "./http.ts";
import { useLive } from "./live.ts";

export interface ScheduleRun {
  invocation_id: string;
  time: string;
}

export interface Schedule {
  name: string;
  target: string;
  cron?: string;
  every?: string;
  timezone: string;
  overlap: string;
  catch_up: string;
  paused: boolean;
  next_runs: string[];
  last_run?: ScheduleRun;
  /** The unfinished runs that later ticks wait for, or are skipped for. */
  running: ScheduleRun[];
  queued: number;
  started: number;
  skipped: number;
  missed: number;
  error?: string;
}

const pathOf = (name: string, ...rest: string[]) => urlPath("schedules", name, ...rest);

export const useSchedules = () =>
  useLive(
    ["schedules"],
    async (signal) => (await requestJson<{ schedules: Schedule[] }>("GET", "/schedules", { signal })).schedules,
  );

export const loadScheduleForm = async (name: string): Promise<ScheduleForm> =>
  formOf(await (await request("GET", pathOf(name))).text());

export const putSchedule = async (form: ScheduleForm, dryRun: boolean) =>
  requestJson<Schedule>("PUT", `${pathOf(form.name)}?dry_run=${dryRun}`, {
    body: scheduleBody(form),
    headers: { "content-type": "application/json" },
  });

export const scheduleExists = async (name: string): Promise<boolean> => (await send("GET", pathOf(name))).ok;

export const deleteSchedule = (name: string) => request("DELETE", pathOf(name));

export const setSchedulePaused = (name: string, paused: boolean) =>
  request("POST", pathOf(name, paused ? "pause" : "resume"));

export const triggerSchedule = (name: string) => request("POST", pathOf(name, "trigger"));

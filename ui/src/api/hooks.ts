// Hooks: calls that report failed, paused, killed and overdue invocations.
import { urlPath } from "../model/quote.ts";
import { request, requestJson } from "./http.ts";
import { useLive } from "./live.ts";

export interface Hook {
  name: string;
  source: string;
  on: string[];
  after?: string;
  target: string;
  info?: { message: string }[];
}

export const useHooks = () =>
  useLive(["hooks"], async (signal) => (await requestJson<{ hooks: Hook[] }>("GET", "/hooks", { signal })).hooks, {
    every: 5000,
  });

export const putHook = (hook: Hook) => request("PUT", urlPath("hooks", hook.name), { json: hook });

export const deleteHook = (name: string) => request("DELETE", urlPath("hooks", name));

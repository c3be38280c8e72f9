// The share of new invocations that a deployment receives.
import { urlPath } from "../model/quote.ts";
import { request } from "./http.ts";

export const setTraffic = (id: string, percent: string) =>
  request("PUT", urlPath("deployments", id, "traffic"), { json: { percent } });

export const rollBack = (id: string) => request("POST", urlPath("deployments", id, "rollback"));

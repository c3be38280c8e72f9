// Requests that the admin port forwards to the ingress.
import type { Target } from "../model/invocation.ts";
import { urlPath, urlQuery } from "../model/quote.ts";
import { request, send } from "./http.ts";

export interface Call {
  target: Target;
  body: string;
  contentType: string;
  idempotencyKey: string;
  scope?: string;
  limitKey?: string;
  /** Absent: wait for the result. Empty: send at once. */
  delay?: string;
}

export interface CallResult {
  status: number;
  invocationId: string | null;
  body: Uint8Array;
  took: number;
}

export async function callHandler(
  { target, body, contentType, idempotencyKey, scope, limitKey, delay }: Call,
  signal: AbortSignal,
): Promise<CallResult> {
  if (/[^ -~]/.test(idempotencyKey + contentType))
    throw new Error("The idempotency key and the content type may contain only ASCII characters.");
  const names = [target.service, ...(target.key === null ? [] : [target.key]), target.handler];
  const isSend = delay !== undefined;
  const path = scope
    ? urlPath("console", "call", "restate", "scope", scope, isSend ? "send" : "call", ...names)
    : urlPath("console", "call", ...names, ...(isSend ? ["send"] : []));
  const start = performance.now();
  const response = await send(
    "POST",
    path + urlQuery({ delay: delay || undefined, "limit-key": limitKey || undefined }),
    {
      body: body || undefined,
      headers: {
        ...(body && { "content-type": contentType }),
        ...(idempotencyKey && { "idempotency-key": idempotencyKey }),
      },
      signal,
    },
  );
  const bytes = new Uint8Array(await response.arrayBuffer());
  return {
    status: response.status,
    invocationId: response.headers.get("x-restate-id"),
    body: bytes,
    took: performance.now() - start,
  };
}

export const completeAwakeable = (id: string, how: "resolve" | "reject", body: string) =>
  request("POST", urlPath("console", "call", "restate", "awakeables", id, how), {
    body,
    headers: { "content-type": how === "resolve" ? "application/json" : "text/plain" },
  });

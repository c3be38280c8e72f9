// Requests to the admin port that serves the console.
import { QueryClient } from "@tanstack/react-query";
import { ROOT } from "./root.ts";

export class ApiError extends Error {
  /** 0 if there was no response. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export const queryClient = new QueryClient({
  defaultOptions: {
    // The server is often reachable when the browser believes that it is offline.
    queries: {
      networkMode: "always",
      retry: (failures, error) => error instanceof ApiError && error.status === 429 && failures < 4,
    },
    mutations: { networkMode: "always" },
  },
});

const TOKEN = `perdure.token${ROOT}`;

export const storedToken = (): string | null => sessionStorage.getItem(TOKEN) ?? localStorage.getItem(TOKEN);

export function storeToken(token: string | null, keepAfterClose = false): void {
  sessionStorage.removeItem(TOKEN);
  localStorage.removeItem(TOKEN);
  if (token !== null) (keepAfterClose ? localStorage : sessionStorage).setItem(TOKEN, token);
}

export interface Options {
  json?: unknown;
  body?: string;
  headers?: Record<string, string>;
  signal?: AbortSignal;
}

/** Returns the response, whatever its status. */
export async function send(
  method: string,
  path: string,
  { json, body, headers, signal }: Options = {},
): Promise<Response> {
  const token = storedToken();
  const request = new Request(ROOT + path, {
    method,
    signal,
    cache: "no-store",
    body: json === undefined ? body : JSON.stringify(json),
    headers: {
      // Behind a proxy, it shows the server that the request is not from another origin.
      "x-perdure-console": "1",
      ...(token && { authorization: `Bearer ${token}` }),
      ...(json !== undefined && { "content-type": "application/json" }),
      ...headers,
    },
  });
  try {
    return await fetch(request);
  } catch (error) {
    throw signal?.aborted ? error : new ApiError(0, "The server does not answer.");
  }
}

function messageIn(body: string): string {
  try {
    return String(JSON.parse(body).message ?? body);
  } catch {
    return body;
  }
}

/** Throws an ApiError unless the status is 2xx. */
export async function request(method: string, path: string, options?: Options): Promise<Response> {
  const response = await send(method, path, options);
  if (response.ok) return response;
  // The token may have been revoked. The session then shows the sign-in form.
  if (response.status === 401 && path !== "/console/session")
    void queryClient.invalidateQueries({ queryKey: ["session"] }, { cancelRefetch: false });
  throw new ApiError(
    response.status,
    messageIn(await response.text()) || `The server answered with status ${response.status}.`,
  );
}

export const requestJson = async <T>(method: string, path: string, options?: Options): Promise<T> =>
  (await request(method, path, options)).json() as Promise<T>;

/** `crypto.randomUUID` exists only on HTTPS and localhost. */
export const randomKey = (): string => crypto.getRandomValues(new BigUint64Array(2)).join("-");

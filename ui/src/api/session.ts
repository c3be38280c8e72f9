import { createContext, useContext } from "react";
import { ApiError, requestJson, storeToken } from "./http.ts";

export type Role = "invoke" | "observe" | "read" | "operate" | "deploy" | "admin";

export interface Session {
  /** Whether the server requires tokens. */
  tokens: boolean;
  name: string;
  can_change: boolean;
  /** The patterns of the services for which it has each role. Absent without tokens. */
  roles?: Record<Role, string[]>;
}

export const SessionContext = createContext<Session>({ tokens: false, name: "", can_change: false });
export const useSession = (): Session => useContext(SessionContext);

/** For some service. The server checks the service of each request. */
export const hasRole = (session: Session, role: Role): boolean =>
  session.roles ? session.roles[role].length > 0 : session.can_change;

/** Whether the token may see the cluster's status and load, which concern all services. */
export const useSeesCluster = (): boolean => useSession().roles?.observe.includes("*") ?? true;

/** Returns null if the user must sign in. */
export async function loadSession(): Promise<Session | null> {
  try {
    return await requestJson<Session>("GET", "/console/session");
  } catch (error) {
    if (error instanceof ApiError && (error.status === 401 || error.status === 403)) return null;
    throw error;
  }
}

/** Accepts a bare token, an Authorization header, or a line of the tokens file: the token is the last word. */
export async function signIn(typed: string, keepAfterClose: boolean): Promise<Session> {
  const token = typed.replaceAll(/["']/g, " ").trim().split(/\s+/).at(-1) ?? "";
  if (!/^[!-~]+$/.test(token)) throw new Error("A token consists of printable ASCII characters.");
  try {
    const session = await requestJson<Session>("GET", "/console/session", {
      headers: { authorization: `Bearer ${token}` },
    });
    storeToken(token, keepAfterClose);
    return session;
  } catch (error) {
    // The server says what is wrong with a JWT after a colon.
    const isUnknown = error instanceof ApiError && error.status === 401 && !error.message.includes(":");
    throw isUnknown ? new Error("The server does not know this token.") : error;
  }
}

/** The reload drops everything that the page has read. */
export function signOut(): void {
  storeToken(null);
  location.reload();
}

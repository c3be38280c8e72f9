// Signs in at an OpenID Connect issuer, with the code flow and PKCE. The ID token is then the console's token.
import * as oauth from "oauth4webapi";
import { requestJson } from "./http.ts";
import { ROOT } from "./root.ts";
import { signIn } from "./session.ts";

export interface Issuer {
  issuer: string;
  client_id: string;
  scopes: string[];
  /** Both are empty until the server has reached the issuer. */
  authorization_endpoint: string;
  token_endpoint: string;
}

export interface SignInWays {
  tokens_file: boolean;
  oidc: Issuer | null;
}

/** What must survive the visit to the issuer. */
interface Attempt {
  issuer: Issuer;
  verifier: string;
  state: string;
  nonce: string;
  page: string;
}

const ATTEMPT = `perdure.sign-in${ROOT}`;
const redirectUri = () => `${location.origin}${ROOT}/ui/`;

export const loadSignInWays = (): Promise<SignInWays> => requestJson<SignInWays>("GET", "/console/sign-in");

export async function visitIssuer(): Promise<void> {
  if (!isSecureContext) throw new Error("Signing in needs the console to be served over HTTPS.");
  const { oidc: issuer } = await loadSignInWays();
  if (!issuer?.authorization_endpoint) throw new Error("The server cannot reach the issuer. Its log says why.");
  const attempt: Attempt = {
    issuer,
    verifier: oauth.generateRandomCodeVerifier(),
    state: oauth.generateRandomState(),
    nonce: oauth.generateRandomNonce(),
    page: location.pathname + location.search,
  };
  const url = new URL(issuer.authorization_endpoint);
  const parameters = {
    response_type: "code",
    client_id: issuer.client_id,
    redirect_uri: redirectUri(),
    scope: [...new Set(["openid", ...issuer.scopes])].join(" "),
    state: attempt.state,
    nonce: attempt.nonce,
    code_challenge: await oauth.calculatePKCECodeChallenge(attempt.verifier),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  location.assign(url);
}

async function redeem({ issuer, verifier, state, nonce }: Attempt, response: URL): Promise<void> {
  const server = { issuer: issuer.issuer, token_endpoint: issuer.token_endpoint };
  const client = { client_id: issuer.client_id };
  const code = oauth.validateAuthResponse(server, client, response, state);
  // The server offers an endpoint without TLS only if it is on the local machine.
  const options = { [oauth.allowInsecureRequests]: true };
  const tokens = await oauth.processAuthorizationCodeResponse(
    server,
    client,
    await oauth.authorizationCodeGrantRequest(server, client, oauth.None(), code, redirectUri(), verifier, options),
    { expectedNonce: nonce, requireIdToken: true },
  );
  await signIn(tokens.id_token!, false);
}

function explained(error: unknown): Error {
  if (error instanceof oauth.AuthorizationResponseError || error instanceof oauth.ResponseBodyError)
    return new Error(`The issuer refused: ${error.error_description ?? error.error}`);
  if (error instanceof TypeError)
    return new Error(`The issuer's token endpoint does not respond, or does not allow the origin ${location.origin}.`);
  return error instanceof Error ? error : new Error(String(error));
}

let failure: Error | null = null;
/** Why the last return from the issuer did not sign the user in. */
export const signInFailure = (): Error | null => failure;

/** Completes a sign-in if the issuer has just sent the browser back. Call it before the router reads the address. */
export async function returnFromIssuer(): Promise<void> {
  const saved = sessionStorage.getItem(ATTEMPT);
  const response = new URL(location.href);
  if (saved === null || !response.searchParams.has("state")) return;
  sessionStorage.removeItem(ATTEMPT);
  const attempt = JSON.parse(saved) as Attempt;
  history.replaceState(null, "", attempt.page);
  try {
    await redeem(attempt, response);
  } catch (error) {
    failure = explained(error);
  }
}

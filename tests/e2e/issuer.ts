// A real OpenID Connect issuer, npm's oidc-provider. A client or user named "X" is in the group "X".
import { generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import Provider from "oidc-provider";
import { freePort } from "./ports.ts";

export const AUDIENCE = "https://perdure.test";
export const CONSOLE_CLIENT = "perdure-console";
const SECRET = "the-secret-of-every-client";
const CLIENTS = ["orders", "billing", "ops", "strangers"];

const base64url = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");

export class Issuer {
  readonly url: string;
  keyRequests = 0;
  private readonly port: number;
  private readonly consoleUrl: string;
  private keys: { id: string; key: KeyObject }[] = []; // The first one signs.
  private keysMade = 0;
  private provider!: Provider;
  private handle!: RequestListener;
  private readonly server = createServer((request, response) => {
    if (request.url === "/jwks") this.keyRequests += 1;
    if (request.url!.startsWith("/interaction/")) void this.interact(request, response);
    else this.handle(request, response);
  });

  private constructor(port: number, consoleUrl: string) {
    this.port = port;
    this.consoleUrl = consoleUrl;
    this.url = `http://127.0.0.1:${port}`;
  }

  static async start(consoleUrl = "http://127.0.0.1:1"): Promise<Issuer> {
    const issuer = new Issuer(await freePort(), consoleUrl);
    issuer.rotateKey();
    await issuer.resume();
    return issuer;
  }

  /** The settings of a server that trusts it. */
  environment(rolesFile: string): Record<string, string> {
    return { PERDURE_OIDC_ISSUER: this.url, PERDURE_OIDC_AUDIENCE: AUDIENCE, PERDURE_OIDC_ROLES_FILE: rolesFile };
  }

  /** Signs with a new key from now on. */
  rotateKey({ keepsOld = true } = {}) {
    const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
    this.keys = [{ id: `key-${++this.keysMade}`, key }, ...(keepsOld ? this.keys : [])];
    const machine = { client_secret: SECRET, grant_types: ["client_credentials"], response_types: [], redirect_uris: [] };
    this.provider = new Provider(this.url, {
      jwks: { keys: this.keys.map(({ id, key }) => ({ ...key.export({ format: "jwk" }), kid: id })) },
      clients: [
        ...CLIENTS.map((name) => ({ client_id: name, ...machine })),
        { client_id: CONSOLE_CLIENT, token_endpoint_auth_method: "none", redirect_uris: [`${this.consoleUrl}/ui/`] },
      ],
      claims: { openid: ["sub"], profile: ["preferred_username", "groups"], email: ["email"] },
      conformIdTokenClaims: false,
      cookies: { keys: [SECRET] },
      clientBasedCORS: (_: unknown, origin: string) => origin === this.consoleUrl,
      pkce: { required: () => true },
      findAccount: (_: unknown, id: string) => ({
        accountId: id,
        claims: () => ({ sub: id, preferred_username: `user of ${id}`, groups: [id] }),
      }),
      extraTokenClaims: (_: unknown, token: { clientId: string }) => ({ groups: [token.clientId] }),
      features: {
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        resourceIndicators: {
          enabled: true,
          getResourceServerInfo: (_: unknown, audience: string) => ({ audience, scope: "", accessTokenFormat: "jwt" }),
        },
      },
      ttl: { AccessToken: 600, ClientCredentials: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    });
    this.handle = this.provider.callback();
  }

  /** The login form. The user "nobody" declines. */
  private async interact(request: IncomingMessage, response: ServerResponse) {
    const { params } = await this.provider.interactionDetails(request, response);
    const accountId = new URL(request.url!, this.url).searchParams.get("user");
    if (accountId === null) {
      response.setHeader("content-type", "text/html");
      response.end('<link rel=icon href="data:,"><form><label>User <input name=user></label></form>');
      return;
    }
    const grant = new this.provider.Grant({ accountId, clientId: params.client_id });
    grant.addOIDCScope(params.scope);
    const result = accountId === "nobody"
      ? { error: "access_denied", error_description: "the user has declined" }
      : { login: { accountId }, consent: { grantId: await grant.save() } };
    await this.provider.interactionFinished(request, response, result);
  }

  /** An access token from the grant for client credentials. */
  async token(client: string, resource = AUDIENCE): Promise<string> {
    const response = await fetch(`${this.url}/token`, {
      method: "POST",
      headers: { authorization: `Basic ${btoa(`${client}:${SECRET}`)}`, connection: "close" },
      body: new URLSearchParams({ grant_type: "client_credentials", resource }),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()).access_token;
  }

  /** A token with its signature, but with claims that it would not issue. */
  signed(claims: object, header: object = {}): string {
    const [{ id, key }] = this.keys;
    const usual = { iss: this.url, aud: AUDIENCE, sub: "ops", groups: ["ops"], exp: Date.now() / 1000 + 600 };
    const input = `${base64url({ alg: "RS256", kid: id, ...header })}.${base64url({ ...usual, ...claims })}`;
    return `${input}.${sign("sha256", Buffer.from(input), key).toString("base64url")}`;
  }

  async resume() {
    await once(this.server.listen(this.port, "127.0.0.1"), "listening");
  }

  async stop() {
    if (!this.server.listening) return;
    const closed = once(this.server.close(), "close");
    this.server.closeAllConnections();
    await closed;
  }
}

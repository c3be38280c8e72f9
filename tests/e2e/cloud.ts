// A loopback stand-in for Lambda, STS and Google's token services. The package aws4 checks AWS
// signatures, and node:crypto those of Google's assertions.
import assert from "node:assert/strict";
import { createHash, createVerify, generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import aws4 from "aws4";

export const REGION = "eu-west-1";
export const ROLE = "arn:aws:iam::222222222222:role/path/invoker";
export const ACCOUNT = "invoker@project.iam.example";
export const arnOf = (name: string) => `arn:aws:lambda:${REGION}:111111111111:function:${name}:$LATEST`;

const PAYLOAD_BYTES_MAX = 6 * 1024 * 1024;
const KEYS = generateKeyPairSync("rsa", { modulusLength: 2048 });

export interface Reply { status?: number; headers?: Record<string, string>; body: unknown }
export interface Event { path: string; headers: Record<string, string>; body: string }

export const lambdaError = (status: number, type: string, message: string): Reply =>
  ({ status, headers: { "x-amzn-errortype": `${type}:http://internal.example/` }, body: { message } });

export class Cloud {
  readonly functions = new Map<string, (event: Event) => Promise<Reply>>();
  readonly invocations: { identity: string; event: Event }[] = [];
  /** Secrets that are valid, each with the identity that it proves. */
  readonly valid = new Map([["SECRET-own", "own"]]);
  issued = 0;
  /** What the server sent wrongly. */
  readonly mistakes: unknown[] = [];
  url = "";
  private server?: Server;

  async start() {
    this.server = createServer(async (request, response) => {
      const body = Buffer.concat(await request.toArray().catch(() => []));
      const reply = await this.answer(request, body).catch((error): Reply => {
        this.mistakes.push(error);
        return { status: 400, body: String(error) };
      });
      response.writeHead(reply.status ?? 200, reply.headers);
      response.end(typeof reply.body === "string" ? reply.body : JSON.stringify(reply.body));
    });
    await new Promise<void>((listening) => this.server!.listen(0, "127.0.0.1", listening));
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  stop() {
    this.server!.close().closeAllConnections();
  }

  /** Points every cloud address of the server here, and hides this machine's own credentials. */
  variables(folder: string): Record<string, string> {
    const inherited = Object.keys(process.env).filter((name) => /^(AWS_|GOOGLE_|CLOUDSDK_|GCE_)|_proxy$/i.test(name));
    return {
      ...Object.fromEntries(inherited.map((name) => [name, ""])),
      HOME: folder,
      AWS_ACCESS_KEY_ID: "own", AWS_SECRET_ACCESS_KEY: "SECRET-own", AWS_EC2_METADATA_DISABLED: "true",
      AWS_EC2_METADATA_SERVICE_ENDPOINT: this.url,
      AWS_ENDPOINT_URL_LAMBDA: this.url, AWS_ENDPOINT_URL_STS: `${this.url}/sts`,
      GCE_METADATA_HOST: new URL(this.url).host, CLOUDSDK_API_ENDPOINT_OVERRIDES_IAMCREDENTIALS: `${this.url}/iam/`,
      PERDURE_AWS_ASSUME_ROLE_EXTERNAL_ID: "tenant 7",
    };
  }

  writeGoogleFile(folder: string, type: "service_account" | "authorized_user"): string {
    const file = join(folder, "google.json");
    const own = type === "authorized_user" ? { client_id: "id", client_secret: "SECRET-client", refresh_token: "SECRET-refresh" }
      : { client_email: "key@project.iam.example", private_key_id: "k1", private_key: KEYS.privateKey.export({ type: "pkcs8", format: "pem" }) };
    writeFileSync(file, JSON.stringify({ type, token_uri: `${this.url}/oauth`, ...own }));
    return file;
  }

  revokeIssued() {
    for (const secret of this.valid.keys()) if (secret !== "SECRET-own") this.valid.delete(secret);
  }

  private issue(identity: string, prefix = ""): string {
    const secret = `${prefix}SECRET-${++this.issued}`;
    this.valid.set(secret, identity);
    return secret;
  }

  private idToken(account: string, audience: string): string {
    const claims = Buffer.from(JSON.stringify({ exp: Math.floor(Date.now() / 1000) + 3600 })).toString("base64url");
    return this.issue(`${account} for ${audience}`, `e30.${claims}.`);
  }

  /** The identity that signed the request; undefined if its credentials were revoked. */
  private signer(request: IncomingMessage, body: Buffer, service: string): string | undefined {
    const [, accessKeyId, names] = request.headers.authorization!.match(/Credential=([^/]+).*SignedHeaders=([^,]+)/)!;
    const signed = names.split(";");
    assert.ok(signed.includes("host") && signed.includes("x-amz-date"));
    // aws4 takes the body's hash from this header.
    const hash = createHash("sha256").update(body).digest("hex");
    assert.equal(request.headers["x-amz-content-sha256"] ?? hash, hash);
    const secretAccessKey = `SECRET-${accessKeyId}`;
    const sessionToken = accessKeyId === "own" ? undefined : `SECRET-session-${accessKeyId}`;
    const headers = Object.fromEntries(signed.map((name) => [name, request.headers[name]]));
    const expected = new aws4.RequestSigner(
      { service, region: REGION, method: request.method, path: request.url, headers, body, doNotModifyHeaders: true },
      { accessKeyId, secretAccessKey, sessionToken });
    expected.datetime = request.headers["x-amz-date"];
    assert.equal(request.headers.authorization, expected.sign().headers.Authorization);
    assert.equal(request.headers["x-amz-security-token"], sessionToken);
    return this.valid.get(secretAccessKey);
  }

  private async answer(request: IncomingMessage, body: Buffer): Promise<Reply> {
    const url = new URL(request.url!, this.url);
    const form = new URLSearchParams(url.pathname.startsWith("/2015") ? "" : body.toString());
    const [, arn] = url.pathname.match(/^\/2015-03-31\/functions\/([^/]+)\/invocations$/) ?? [];
    if (arn) return this.invoke(request, body, decodeURIComponent(arn));
    if (url.pathname === "/sts/") return this.assumeRole(request, body, form);
    if (url.pathname === "/oauth") return this.grant(form);
    const [, what] = url.pathname.split("/computeMetadata/v1/instance/service-accounts/default/");
    if (what) {
      assert.equal(request.headers["metadata-flavor"], "Google");
      return { body: what === "token" ? { access_token: this.issue("IAM") } : this.idToken("machine", url.searchParams.get("audience")!) };
    }
    const [, account] = decodeURIComponent(url.pathname).match(/^\/iam\/v1\/projects\/-\/serviceAccounts\/(.+):generateIdToken$/)!;
    const access = request.headers.authorization!.replace("Bearer ", "");
    assert.equal(this.valid.get(access), "IAM");
    if (account !== ACCOUNT) return { status: 403, body: { error: { message: `Permission denied to ${access}` } } };
    return { body: { token: this.idToken(account, JSON.parse(body.toString()).audience) } };
  }

  private async invoke(request: IncomingMessage, body: Buffer, arn: string): Promise<Reply> {
    const identity = this.signer(request, body, "lambda");
    if (!identity) return lambdaError(403, "ExpiredTokenException", `Expired: ${request.headers["x-amz-security-token"]}`);
    assert.ok(body.length <= PAYLOAD_BYTES_MAX);
    const run = this.functions.get(arn);
    if (!run) return lambdaError(404, "ResourceNotFoundException", `Function not found: ${arn}`);
    const event = JSON.parse(body.toString());
    this.invocations.push({ identity, event });
    return run(event);
  }

  private assumeRole(request: IncomingMessage, body: Buffer, form: URLSearchParams): Reply {
    assert.equal(this.signer(request, body, "sts"), "own");
    assert.deepEqual([form.get("Action"), form.get("ExternalId")], ["AssumeRole", "tenant 7"]);
    if (form.get("RoleArn") !== ROLE) {
      return { status: 403, body: "<ErrorResponse><Error><Code>AccessDenied</Code><Message>no</Message></Error></ErrorResponse>" };
    }
    const secret = this.issue(ROLE);
    return { body: `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>${this.issued}</AccessKeyId>
      <SecretAccessKey>${secret}</SecretAccessKey><SessionToken>SECRET-session-${this.issued}</SessionToken>
      <Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>` };
  }

  private grant(form: URLSearchParams): Reply {
    if (form.get("grant_type") === "refresh_token") {
      assert.deepEqual([form.get("client_secret"), form.get("refresh_token")], ["SECRET-client", "SECRET-refresh"]);
      return { body: { access_token: this.issue("IAM") } };
    }
    assert.equal(form.get("grant_type"), "urn:ietf:params:oauth:grant-type:jwt-bearer");
    const [header, payload, signature] = form.get("assertion")!.split(".");
    assert.ok(createVerify("RSA-SHA256").update(`${header}.${payload}`).verify(KEYS.publicKey, signature, "base64url"));
    const decoded = (part: string) => JSON.parse(Buffer.from(part, "base64url").toString());
    const claims = decoded(payload);
    assert.deepEqual(decoded(header), { alg: "RS256", typ: "JWT", kid: "k1" });
    assert.equal(claims.aud, `${this.url}/oauth`);
    assert.ok(Math.abs(claims.iat - Date.now() / 1000) < 60 && claims.exp - claims.iat <= 3600);
    if (claims.target_audience) return { body: { id_token: this.idToken(claims.iss, claims.target_audience) } };
    assert.equal(claims.scope, "https://www.googleapis.com/auth/cloud-platform");
    return { body: { access_token: this.issue("IAM") } };
  }
}

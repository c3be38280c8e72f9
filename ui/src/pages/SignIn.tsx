import { Button, Checkbox, PasswordInput } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient, storedToken } from "../api/http.ts";
import { useLive } from "../api/live.ts";
import { loadSignInWays, signInFailure, visitIssuer } from "../api/oidc.ts";
import { signIn } from "../api/session.ts";
import { Loaded, Notice, Problem } from "../components/layout.tsx";
import { Brand } from "../components/Shell.tsx";

function IssuerButton({ issuer }: { issuer: string }) {
  const visit = useMutation({ mutationFn: visitIssuer });
  return (
    <>
      <Problem error={visit.isIdle ? signInFailure() : visit.error} />
      <Button loading={visit.isPending} onClick={() => visit.mutate()}>
        Sign in with {new URL(issuer).host}
      </Button>
    </>
  );
}

function TokenForm({ hasFile }: { hasFile: boolean }) {
  const [token, setToken] = useState("");
  const [keep, setKeep] = useState(false);
  const attempt = useMutation({
    mutationFn: () => signIn(token, keep),
    onSuccess: (session) => {
      // What an earlier token has read must not be shown to this one.
      queryClient.removeQueries({ predicate: ({ queryKey }) => queryKey[0] !== "session" });
      queryClient.setQueryData(["session"], session);
    },
  });
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        attempt.mutate();
      }}
    >
      <p className="muted">
        Enter a token from the server's{" "}
        <code className="nowrap">{hasFile ? "--admin-tokens-file" : "--oidc-issuer"}</code>.
      </p>
      <PasswordInput
        label="Token"
        autoComplete="current-password"
        autoFocus
        required
        withAsterisk={false}
        value={token}
        onChange={(event) => setToken(event.currentTarget.value)}
      />
      <Checkbox
        label="Stay signed in on this browser"
        checked={keep}
        onChange={(event) => setKeep(event.currentTarget.checked)}
      />
      <Problem error={attempt.error} />
      <Button type="submit" loading={attempt.isPending}>
        Sign in
      </Button>
    </form>
  );
}

export function SignIn() {
  useDocumentTitle("Sign in · Perdure");
  const ways = useLive(["sign-in"], loadSignInWays, { every: false });
  return (
    <main className="centered">
      <div className="card sign-in stack">
        <Brand />
        <h1>Sign in</h1>
        {storedToken() && <Notice>The server no longer accepts the token that you signed in with.</Notice>}
        <Loaded query={ways}>
          {({ oidc, tokens_file: hasFile }) => (
            <>
              {oidc && <IssuerButton issuer={oidc.issuer} />}
              {(hasFile || !oidc) && <TokenForm hasFile={hasFile} />}
            </>
          )}
        </Loaded>
      </div>
    </main>
  );
}

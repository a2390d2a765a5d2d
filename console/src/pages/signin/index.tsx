import { useEffect, useState } from "preact/hooks";
import { errorMessage, useAction } from "../../api";
import { session } from "../../api/session";
import { Button, Card, CodeBlock, Field, Input, Logo, Notice } from "../../ui";
import { signIn } from "./signIn";
import "./signin.css";

interface Props {
  onSignedIn: () => void;
}

/** Replaces the console while a node in strict mode has no session for this browser. */
export function SignIn({ onSignedIn }: Props) {
  useEffect(() => {
    document.title = "Sign in · Runnel";
  }, []);
  // The response to signing out has a warning if the node could not revoke the session.
  const { warning } = (session.value ?? {}) as { warning?: string };
  return (
    <main class="signin stack">
      <header>
        <Logo />
        <h1>Sign in</h1>
        <p class="muted">You get the permissions of your access key.</p>
      </header>
      {warning ? (
        <Notice tone="warn" title="Your session was not revoked">
          {warning}
        </Notice>
      ) : null}
      {isSecureContext ? (
        <KeyForm onSignedIn={onSignedIn} />
      ) : (
        <Notice tone="warn" title="Signing in needs HTTPS">
          On this connection, anyone on the network could take over your session. Start the node with{" "}
          <code>--http-tls-cert</code> and <code>--http-tls-key</code>, or forward its port and open it as localhost.
        </Notice>
      )}
      <footer>
        <p class="muted">No key yet? Create one on a node's machine:</p>
        <CodeBlock text="runnel key create --user NAME" />
      </footer>
    </main>
  );
}

function KeyForm({ onSignedIn }: Props) {
  const [id, setId] = useState("");
  const [secret, setSecret] = useState("");
  const [token, setToken] = useState("");
  const action = useAction(async () => {
    await signIn({ id: id.trim(), secret: secret.trim(), token: token.trim() });
    onSignedIn();
  });
  const submit = (event: Event) => {
    event.preventDefault();
    void action.run();
  };
  // The inputs have no names, so that no form submission could put them in a URL.
  return (
    <Card>
      <form class="stack" onSubmit={submit}>
        <Field label="Access key ID">
          <Input mono required autoFocus autoComplete="username" value={id} onValue={setId} />
        </Field>
        <Field label="Secret access key" hint="The secret signs one request. It is never sent or stored.">
          <Input mono required type="password" autoComplete="current-password" value={secret} onValue={setSecret} />
        </Field>
        <details>
          <summary class="muted">My key has a session token</summary>
          <Field label="Session token">
            <Input mono type="password" autoComplete="off" value={token} onValue={setToken} />
          </Field>
        </details>
        {action.error ? <Notice tone="bad">{errorMessage(action.error)}</Notice> : null}
        <Button variant="primary" type="submit" busy={action.busy}>
          Sign in
        </Button>
      </form>
    </Card>
  );
}

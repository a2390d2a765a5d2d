const sessionPath = "/_console/session";
const consoleHeader = { "X-Runnel-Console": "1" };

export interface Credentials {
  id: string;
  secret: string;
  /** Empty unless the key was created with a session token. */
  token: string;
}

interface SessionState {
  signedIn: boolean;
  region: string;
  now: number;
}

const explanations: Record<string, string> = {
  UnrecognizedClientException: "This access key is unknown or disabled, or its session token is wrong.",
  InvalidSignatureException:
    "The secret does not match this access key. If it is correct, check that no proxy changes the Host header.",
  ExpiredTokenException: "This access key has expired. Ask an operator for a new one.",
};

const utf8 = (text: string) => new TextEncoder().encode(text);
const hex = (bytes: ArrayBuffer) => Array.from(new Uint8Array(bytes), (b) => b.toString(16).padStart(2, "0")).join("");
const sha256 = async (text: string) => hex(await crypto.subtle.digest("SHA-256", utf8(text)));

async function hmac(secret: BufferSource, text: string): Promise<ArrayBuffer> {
  const key = await crypto.subtle.importKey("raw", secret, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return crypto.subtle.sign("HMAC", key, utf8(text));
}

/** Returns the SigV4 headers of the sign-in request. It uses the node's time, so the browser's clock may be wrong. */
async function sign({ id, secret, token }: Credentials, { region, now }: SessionState) {
  const algorithm = "AWS4-HMAC-SHA256";
  const time = new Date(now).toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [time.slice(0, 8), region, "runnel-console", "aws4_request"];
  const headers: Record<string, string> = { "x-amz-date": time };
  if (token) headers["x-amz-security-token"] = token;

  const signed = Object.entries({ host: location.host, ...headers });
  const names = signed.map(([name]) => name).join(";");
  const lines = signed.map(([name, value]) => `${name}:${value}\n`).join("");
  const canonical = ["POST", sessionPath, "", lines, names, await sha256("")].join("\n");

  let key: BufferSource = utf8(`AWS4${secret}`);
  for (const part of scope) key = await hmac(key, part);
  const signature = hex(await hmac(key, [algorithm, time, scope.join("/"), await sha256(canonical)].join("\n")));
  const credential = [id, ...scope].join("/");
  headers.authorization = `${algorithm} Credential=${credential}, SignedHeaders=${names}, Signature=${signature}`;
  return headers;
}

async function call(method: string, headers: Record<string, string> = {}): Promise<SessionState> {
  const response = await fetch(sessionPath, { method, headers: { ...consoleHeader, ...headers } });
  if (response.ok) return (await response.json()) as SessionState;
  const failure = (await response.json().catch(() => ({}))) as { __type?: string; message?: string };
  throw new Error(explanations[failure.__type ?? ""] ?? failure.message ?? `The node returned ${response.status}.`);
}

/** Exchanges a signature for the session cookie. The secret is neither sent nor stored. */
export async function signIn(credentials: Credentials): Promise<void> {
  if (!/^[\w.-]+$/.test(credentials.id)) throw new Error("This is not an access key ID. Check what you pasted.");
  if (!/^[!-~]*$/.test(credentials.token)) throw new Error("This is not a session token. Check what you pasted.");
  await call("POST", await sign(credentials, await call("GET")));
  if (!(await call("GET")).signedIn) throw new Error("The browser dropped the session. Allow cookies for this site.");
}

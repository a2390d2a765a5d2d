import { Code, ConnectError } from "@connectrpc/connect";
import { base } from "../app/router";
import { Store } from "../app/store";
import { AwsError, isDenied, responseError } from "./errors";
import { request } from "./http";

export interface Session {
  auth: "off" | "form" | "strict";
  /** Always true outside strict mode. */
  signedIn: boolean;
  account: string;
  /** The account and region of resources that have plain names. */
  homeAccount: string;
  region: string;
  nodeId: string;
  user?: string;
  accessKeyId?: string;
  /** The services that the node's --services omits. */
  disabledServices?: string[];
}

/** Loaded before any page is shown. */
export const session = new Store<Session | undefined>(undefined);

async function call(method: string) {
  const response = await request(`${base}/session`, { method });
  if (!response.ok) throw await responseError(response);
  session.set((await response.json()) as Session);
}

export const loadSession = () => call("GET");

export async function signOut() {
  await call("DELETE");
  sessionStorage.clear(); // Pages keep the user's drafts there.
}

/** Shows the sign-in page if a call failed because the session has ended. */
export function recheckSession(error: unknown) {
  const unauthenticated =
    error instanceof AwsError ? error.status === 401 : ConnectError.from(error).code === Code.Unauthenticated;
  // A call is denied when its key is disabled while it runs.
  if (unauthenticated || (isDenied(error) && session.value?.auth === "strict")) {
    loadSession().catch(() => {}); // The next rejected call repeats the check.
  }
}

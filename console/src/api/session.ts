import { base } from "../app/router";
import { Store } from "../app/store";
import { responseError } from "./errors";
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
}

/** Loaded before any page is shown. */
export const session = new Store<Session | undefined>(undefined);

async function call(method: string) {
  const response = await request(`${base}/session`, { method });
  if (!response.ok) throw await responseError(response);
  session.set((await response.json()) as Session);
}

export const loadSession = () => call("GET");
export const signOut = () => call("DELETE");

/** Shows the sign-in page if the session has ended. If the check fails, the next rejected call repeats it. */
export const recheckSession = () => void loadSession().catch(() => {});

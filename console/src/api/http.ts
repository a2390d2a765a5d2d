import { Code, ConnectError } from "@connectrpc/connect";
import { Store } from "../app/store";

/** Whether the latest request reached the node. */
export const reachable = new Store(true);

/** Calls fetch with the header that the node requires as protection against cross-site requests. */
export async function request(input: RequestInfo | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set("X-Runnel-Console", "1");
  try {
    const response = await fetch(input, { ...init, headers });
    reachable.set(true);
    return response;
  } catch (error) {
    if (init.signal?.aborted) throw error;
    reachable.set(false);
    throw new ConnectError("The node does not respond. Check that it is running.", Code.Unavailable);
  }
}

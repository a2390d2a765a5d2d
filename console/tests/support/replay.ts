import type { Page, Request } from "@playwright/test";
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

/** An API call that a page made. */
export interface Call {
  atMs: number;
  path: string;
  headers: Record<string, string>;
  body: BodyInit;
}

/** Opens a view, and returns the streams that it holds and the calls that it makes in one period after loading. */
export async function recordCalls(page: Page, url: string, periodMs: number): Promise<Call[]> {
  const began = new Map<Request, number>();
  const ended = new Set<Request>();
  page.on("request", (request) => request.method() === "POST" && began.set(request, Date.now()));
  page.on("requestfinished", (request) => ended.add(request));
  page.on("requestfailed", (request) => ended.add(request));
  await page.goto(url);
  await page.getByRole("heading", { level: 1 }).waitFor();
  await sleep(3000);
  const start = Date.now();
  await sleep(periodMs);
  return [...began]
    .filter(([request, at]) => at >= start || !ended.has(request))
    .map(([request, at]) => ({
      atMs: Math.max(0, at - start),
      path: new URL(request.url()).pathname,
      headers: request.headers(),
      body: new Uint8Array(request.postDataBuffer() ?? []),
    }));
}

/** Repeats calls at their recorded times until the signal aborts, and returns the size of their responses. */
export async function replayCalls(origin: string, calls: Call[], signal: AbortSignal): Promise<number> {
  setMaxListeners(2 * calls.length, signal);
  let bytes = 0;
  const replay = async ({ atMs, path, headers, body }: Call) => {
    await sleep(atMs, undefined, { signal });
    const response = await fetch(origin + path, { method: "POST", headers: { ...headers, origin }, body, signal });
    let end = Buffer.alloc(0);
    for await (const chunk of response.body ?? []) {
      bytes += chunk.length;
      end = Buffer.concat([end, chunk]).subarray(-1000);
    }
    // A rejected call is cheap for the node, and would flatter the result.
    if (!response.ok || Number(response.headers.get("grpc-status")) || /grpc-status: ?[1-9]/i.test(String(end))) {
      throw new Error(`${path} failed with ${response.status}: ${end}`);
    }
  };
  await Promise.all(calls.map((call) => replay(call).catch((error) => signal.aborted || Promise.reject(error))));
  return bytes;
}

import { useCallback, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Store, useStore } from "../app/store";
import { isDenied, isTransient } from "./errors";
import { recheckSession } from "./session";

const visible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => visible.set(!document.hidden));

const overdueMs = 20_000;

const toError = (thrown: unknown) => (thrown instanceof Error ? thrown : new Error(String(thrown)));
const backoff = (failures: number) => Math.min(250 * 2 ** failures, 5000) * (0.75 + Math.random() / 4);

function useLatest<T>(value: T) {
  const ref = useRef(value);
  ref.current = value;
  return ref;
}

/** State that is reset in the same render in which deps change, so that no stale value is ever shown. */
function useScoped<T>(initial: T, deps: readonly unknown[]) {
  const store = useMemo(() => new Store(initial), deps);
  useStore(store);
  return store;
}

export interface Query<T> {
  data: T | undefined;
  error: Error | undefined;
  /** True until the first result or error for the current dependencies. */
  loading: boolean;
  /** Loads again now. The data stays meanwhile. */
  refresh: () => void;
}

/**
 * Loads data when deps change, and again `every` milliseconds after each response while the tab is
 * visible. Transient failures are retried, so load must only read.
 */
export function useQuery<T>(
  load: (signal: AbortSignal) => Promise<T>,
  deps: readonly unknown[],
  { every = 0, enabled = true }: { every?: number; enabled?: boolean } = {},
): Query<T> {
  const state = useScoped<{ data?: T; error?: Error; settled?: boolean }>({}, deps);
  const latest = useLatest(load);
  const [round, setRound] = useState(0);

  useLayoutEffect(() => {
    if (!enabled) return;
    const abort = new AbortController();
    let timer: number | undefined;
    let failures = 0;
    let due = false;

    function runIfDue() {
      if (due && visible.value) void run();
    }
    async function run() {
      due = false;
      let delay = every;
      // A node that hangs must not leave old figures looking live.
      if (every && state.value.data !== undefined) {
        timer = window.setTimeout(
          () => state.set({ ...state.value, error: new Error("The node is slow to respond.") }),
          overdueMs,
        );
      }
      try {
        const data = await latest.current(abort.signal);
        if (abort.signal.aborted) return;
        failures = 0;
        state.set({ data, settled: true });
      } catch (error) {
        if (abort.signal.aborted) return;
        if (isTransient(error)) delay = backoff(++failures);
        // Denied calls are audited, and rights seldom change.
        else if (every && isDenied(error)) delay = Math.max(every, 60_000);
        state.set({ data: state.value.data, error: toError(error), settled: true });
      }
      clearTimeout(timer);
      if (!delay) return;
      timer = window.setTimeout(() => {
        due = true;
        runIfDue();
      }, delay);
    }

    void run();
    const unsubscribe = visible.subscribe(runIfDue);
    return () => {
      abort.abort();
      clearTimeout(timer);
      unsubscribe();
    };
  }, [state, enabled, every, round]);

  const refresh = useCallback(() => setRound((n) => n + 1), []);
  const { data, error, settled } = state.value;
  return { data, error, loading: enabled && !settled, refresh };
}

export type StreamStatus = "idle" | "connecting" | "live" | "reconnecting" | "paused" | "ended" | "failed";

/**
 * Consumes a server stream. A hidden tab closes it, because browsers share six connections to a
 * host among all tabs. open is called again when the tab is shown and, unless reconnect is false,
 * after a transient failure.
 */
export function useStream<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  onMessage: (message: T) => void,
  deps: readonly unknown[],
  { enabled = true, reconnect = true }: { enabled?: boolean; reconnect?: boolean } = {},
) {
  const [round, setRound] = useState(0);
  const state = useScoped<{ status: StreamStatus; error?: Error }>({ status: enabled ? "connecting" : "idle" }, [
    ...deps,
    enabled,
    round,
  ]);
  const latest = useLatest({ open, onMessage, reconnect });
  const shown = useStore(visible);

  useLayoutEffect(() => {
    if (["idle", "ended", "failed"].includes(state.value.status)) return;
    state.set({ status: shown ? "connecting" : "paused" });
    if (!shown) return;
    const abort = new AbortController();
    let timer: number | undefined;
    let failures = 0;

    async function run() {
      const started = performance.now();
      try {
        for await (const message of latest.current.open(abort.signal)) {
          if (abort.signal.aborted) return;
          if (state.value.status !== "live") state.set({ status: "live" });
          latest.current.onMessage(message);
        }
        if (!abort.signal.aborted) state.set({ status: "ended" });
      } catch (error) {
        if (abort.signal.aborted) return;
        recheckSession(error);
        if (performance.now() - started > 5000) failures = 0;
        const retry = latest.current.reconnect && isTransient(error);
        state.set({ status: retry ? "reconnecting" : "failed", error: toError(error) });
        if (retry) timer = window.setTimeout(run, backoff(failures++));
        else abort.abort();
      }
    }

    void run();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [state, shown]);

  const restart = useCallback(() => setRound((n) => n + 1), []);
  return { status: state.value.status, error: state.value.error, restart };
}

/** Tracks a change. run never rejects: it returns undefined after a failure, or if a run is in progress. */
export function useAction<A extends unknown[], R>(action: (...args: A) => R | Promise<R>) {
  const state = useScoped<{ busy: boolean; error?: Error }>({ busy: false }, []);
  const latest = useLatest(action);
  async function run(...args: A): Promise<R | undefined> {
    if (state.value.busy) return;
    state.set({ busy: true });
    try {
      const result = await latest.current(...args);
      state.set({ busy: false });
      return result;
    } catch (error) {
      state.set({ busy: false, error: toError(error) });
    }
  }
  return { run, busy: state.value.busy, error: state.value.error, reset: () => state.set({ busy: state.value.busy }) };
}

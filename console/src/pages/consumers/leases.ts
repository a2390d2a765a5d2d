export interface Lag {
  records: number;
  ms: number;
}

/** One shard of a consumer group or a KCL application. */
export interface Lease {
  key: string;
  shard: string;
  /** The holder's display name; empty if nobody holds the lease. */
  owner: string;
  state: "Leased" | "Unassigned" | "Waiting" | "Finished" | "Not renewed";
  checkpoint: string;
  /** Absent if unknown; problem then says why. */
  lag?: Lag;
  problem?: string;
}

/** Returns the total records and the highest age of the leases whose lag is known, and counts the others. */
export function summarize(leases: Lease[]) {
  const active = leases.filter((lease) => lease.state !== "Finished");
  const lags = active.flatMap((lease) => lease.lag ?? []);
  const lag = lags.reduce((a, b) => ({ records: a.records + b.records, ms: Math.max(a.ms, b.ms) }), {
    records: 0,
    ms: 0,
  });
  return {
    lag: lags.length || !active.length ? lag : undefined,
    unknown: active.length - lags.length,
    active: active.length,
    leased: active.filter((lease) => lease.state === "Leased").length,
  };
}

/** Maps items three at a time, which leaves the browser's other connections free. */
export async function mapLimited<T, R>(items: T[], fn: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const queue = items.entries();
  const work = async () => {
    for (const [i, item] of queue) results[i] = await fn(item);
  };
  await Promise.all([work(), work(), work()]);
  return results;
}

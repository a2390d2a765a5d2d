import type { HashKey, Shard } from "../../gen/runnel/v1/stream_pb";
import type { GetTrafficResponse, TrafficRates } from "../../gen/runnel/v1/traffic_pb";

const keySpace = 2 ** 128;

/** The write load from which a shard is about to be throttled. */
export const nearQuota = 0.8;
// A shard is also hot if it takes several times the average of the others, unless it is nearly idle.
const skewFactor = 3;
const skewFloor = 0.1;

export type ShardState = "Closed" | "Open" | "Hot" | "Throttled";

export interface ShardRow {
  shard: Shard;
  state: ShardState;
  load: number;
  iteratorAgeMs: number;
  rates?: TrafficRates;
}

const fromKey = (key?: HashKey) => (key ? (key.hi << 64n) | key.lo : 0n);
export const toKey = (n: bigint) => ({ hi: n >> 64n, lo: BigInt.asUintN(64, n) });
export const firstKey = (shard: Shard) => fromKey(shard.startHash);
export const lastKey = (shard: Shard) => fromKey(shard.endHash);
export const parentsOf = (shard: Shard) => [shard.parent, shard.adjacentParent].filter((id) => id !== undefined);
export const isHot = (row: ShardRow) => row.state === "Hot" || row.state === "Throttled";

/** Returns where a shard's hash keys start and how many it has, as fractions of all keys. */
export function span(shard: Shard) {
  const first = firstKey(shard);
  return { start: Number(first) / keySpace, share: Number(lastKey(shard) - first + 1n) / keySpace };
}

export const formatShare = (share: number) => `${Number((100 * share).toPrecision(3))}%`;

/** Joins shards with their traffic. */
export function shardRows(shards: Shard[], traffic?: GetTrafficResponse): ShardRow[] {
  const byIndex = new Map(traffic?.shards.map((t) => [t.shard, t]));
  const open = shards.filter((shard) => !shard.closed).length;
  const totalLoad = traffic?.shards.reduce((sum, t) => sum + t.writeLoad, 0) ?? 0;
  return shards.map((shard) => {
    const { rates, writeLoad: load = 0, iteratorAgeMs = 0n } = byIndex.get(shard.index) ?? {};
    const skewed = open > 1 && load >= skewFloor && load >= (skewFactor * (totalLoad - load)) / (open - 1);
    let state: ShardState = "Open";
    if (shard.closed) state = "Closed";
    else if (rates?.writeThrottled || rates?.readThrottled) state = "Throttled";
    else if (skewed || (traffic?.quotas && load >= nearQuota)) state = "Hot";
    return { shard, state, load, rates, iteratorAgeMs: Number(iteratorAgeMs) };
  });
}

/** Orders hot shards first, and otherwise by write load. */
export const byHeat = (a: ShardRow, b: ShardRow) => Number(isHot(b)) - Number(isHot(a)) || b.load - a.load;

import type { Shard } from "../../gen/runnel/v1/stream_pb";
import { firstKey, lastKey, parentsOf } from "./shards";

export interface LineageNode {
  shard: Shard;
  parents: LineageNode[];
  /** The generation: one more than that of the youngest parent. */
  column: number;
  /** The middle of the rows that the shard's hash keys cover. */
  row: number;
}

/** Returns a shard with its ancestors and descendants. Shards must be in index order, so parents come first. */
export function familyOf(shards: Shard[], id: string): Shard[] {
  const [ancestors, descendants] = [new Set([id]), new Set([id])];
  for (const shard of shards) {
    if (parentsOf(shard).some((parent) => descendants.has(parent))) descendants.add(shard.id);
  }
  for (const shard of shards.toReversed()) {
    if (ancestors.has(shard.id)) parentsOf(shard).forEach((parent) => ancestors.add(parent));
  }
  return shards.filter((shard) => ancestors.has(shard.id) || descendants.has(shard.id));
}

/**
 * Places shards, given in index order, on a grid. Each distinct first hash key starts a row, so even
 * the narrowest shard has room. Shards with a key in common descend from one another and are in
 * different columns; therefore no two nodes overlap.
 */
export function layOut(shards: Shard[]) {
  // The keys are padded hexadecimal text: a Map of BigInts that differ only in their high bits is slow.
  const text = (key: bigint) => key.toString(16).padStart(33, "0");
  const starts = new Set(shards.map((shard) => text(firstKey(shard))));
  const ends = shards.map((shard) => text(lastKey(shard) + 1n));
  const rowAt = new Map<string, number>();
  let rows = 0;
  for (const key of [...new Set([...starts, ...ends])].sort()) {
    rowAt.set(key, rows);
    if (starts.has(key)) rows++;
  }
  const rowOf = (key: bigint) => rowAt.get(text(key)) ?? 0;

  const nodes = new Map<string, LineageNode>();
  let columns = 0;
  for (const shard of shards) {
    const parents = parentsOf(shard).flatMap((id) => nodes.get(id) ?? []);
    const column = Math.max(-1, ...parents.map((parent) => parent.column)) + 1;
    nodes.set(shard.id, { shard, parents, column, row: (rowOf(firstKey(shard)) + rowOf(lastKey(shard) + 1n)) / 2 });
    columns = Math.max(columns, column + 1);
  }
  return { nodes: [...nodes.values()], rows, columns };
}

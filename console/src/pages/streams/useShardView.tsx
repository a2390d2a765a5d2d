import { useMemo } from "preact/hooks";
import { useParam } from "../../app/router";
import { useShards, useTraffic, type TabProps } from "./data";
import { ShardDialog } from "./ShardDialog";
import { shardRows } from "./shards";

/** Loads a stream's shards with their traffic, and provides the dialog of the shard that the URL selects. */
export function useShardView({ stream, onChange }: TabProps) {
  const shards = useShards(stream);
  const live = useTraffic(stream);
  const [selected, select] = useParam("shard", "");
  const rows = useMemo(() => shardRows(shards.data ?? [], live.data), [shards.data, live.data]);
  const row = rows.find((r) => r.shard.id === selected);
  const changed = () => {
    onChange();
    shards.refresh(); // evening out the key ranges leaves the stream's description as it was
  };
  const dialog = row && (
    <ShardDialog stream={stream} shards={shards.data ?? []} row={row} onChange={changed} onSelect={select} />
  );
  return { shards, live, rows, select, changed, dialog };
}

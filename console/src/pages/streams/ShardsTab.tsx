import { useState } from "preact/hooks";
import { plainName } from "../../api";
import { useParam } from "../../app/router";
import { Button, Card, downloadCsv, Loaded, SearchInput, Segmented } from "../../ui";
import { isActive, isOnDemand, type TabProps } from "./data";
import { TrafficGaps } from "./parts";
import { byHeat, firstKey, isHot, lastKey, type ShardRow } from "./shards";
import { ShardTable } from "./ShardTable";
import { ReshardDialog } from "./streamDialogs";
import { useShardView } from "./useShardView";

const rateFields = ["inRecords", "inBytes", "outRecords", "outBytes", "writeThrottled", "readThrottled"] as const;

function toCsv(rows: ShardRow[]) {
  return [
    ["shard", "state", "firstHashKey", "lastHashKey", ...rateFields.map((field) => `${field}PerSecond`)],
    ...rows.map(({ shard, state, rates }) =>
      [shard.id, state, firstKey(shard), lastKey(shard), ...rateFields.map((field) => rates?.[field] ?? 0)].map(String),
    ),
  ];
}

export function ShardsTab(props: TabProps) {
  const { stream } = props;
  const { shards, live, rows, select, changed, dialog } = useShardView(props);
  const [show, setShow] = useParam("show", "open");
  const [search, setSearch] = useParam("q", "");
  const [resharding, setResharding] = useState(false);
  const views = [
    { id: "open", label: "Open", rows: rows.filter((r) => !r.shard.closed) },
    { id: "hot", label: "Hot", rows: rows.filter(isHot).sort(byHeat) },
    { id: "closed", label: "Closed", rows: rows.filter((r) => r.shard.closed) },
    { id: "all", label: "All", rows },
  ];
  const shown = (views.find((view) => view.id === show)?.rows ?? rows).filter((r) =>
    r.shard.id.includes(search.trim()),
  );

  return (
    <>
      <TrafficGaps query={live} />
      <div class="toolbar">
        <Segmented
          label="Shards to show"
          value={show}
          onChange={setShow}
          items={views.map(({ id, label, rows }) => ({ id, label, count: rows.length }))}
        />
        <SearchInput label="Find a shard" value={search} onValue={setSearch} />
        <span class="grow" />
        <Button icon="download" onClick={() => downloadCsv(`${plainName(stream.name)}-shards.csv`, toCsv(shown))}>
          Download CSV
        </Button>
        {!isOnDemand(stream) && (
          <Button variant="primary" disabled={!isActive(stream)} onClick={() => setResharding(true)}>
            Reshard
          </Button>
        )}
      </div>
      <Loaded query={shards}>
        {() => (
          <Card flush>
            <ShardTable
              label="Shards"
              rows={shown}
              onSelect={select}
              empty="No shard matches. Choose All, or clear the search."
            />
          </Card>
        )}
      </Loaded>
      {dialog}
      {resharding && <ReshardDialog stream={stream} onChange={changed} onClose={() => setResharding(false)} />}
    </>
  );
}

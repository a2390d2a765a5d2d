import { useMemo } from "preact/hooks";
import { plainName } from "../../api";
import { path } from "../../app/router";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { Button, Card, fmt, Loaded, Notice, Stat, Stats } from "../../ui";
import { isOnDemand, type TabProps } from "./data";
import { KeySpace } from "./KeySpace";
import { TrafficGaps } from "./parts";
import { byHeat, isHot, type ShardRow } from "./shards";
import { ShardTable } from "./ShardTable";
import { TrafficCharts } from "./TrafficCharts";
import { useShardView } from "./useShardView";

const busiestShown = 5;

function advice(stream: Stream, hot: ShardRow[]): string {
  if (hot.every((r) => r.rates?.readThrottled && !r.rates.writeThrottled)) {
    return "Readers exceed a shard's 5 calls or 2 MiB per second. Poll less often, or use enhanced fan-out.";
  }
  if (isOnDemand(stream))
    return "Runnel splits the busy shards of an on-demand stream. If one stays hot, use more varied partition keys.";
  if (hot.length > stream.openShards / 2)
    return "The stream is near its capacity. Add shards, or switch to on-demand mode.";
  return "Writes are uneven. Split the busiest shards, or use more varied partition keys.";
}

export function TrafficTab(props: TabProps) {
  const { stream } = props;
  const { shards, live, rows, select, dialog } = useShardView(props);
  const busy = useMemo(() => rows.filter((row) => row.rates && !row.shard.closed).sort(byHeat), [rows]);
  const hot = busy.filter(isHot);
  const total = live.data?.stream;
  const rates = total?.rates;
  const show = (value: number | undefined, format: (n: number) => string) =>
    value === undefined ? "–" : format(value);
  const quota = (hint: string) => (live.data?.quotas === false ? "Quotas are off" : hint);

  return (
    <>
      <TrafficGaps query={live} />
      <Stats>
        <Stat label="Records in" value={show(rates?.inRecords, fmt.rate)} hint={show(rates?.inBytes, fmt.byteRate)} />
        <Stat
          label="Records out"
          value={show(rates?.outRecords, fmt.rate)}
          hint={show(rates?.outBytes, fmt.byteRate)}
        />
        <Stat
          label="Throttled writes"
          value={show(rates?.writeThrottled, fmt.rate)}
          hint={quota("Rejected records")}
          tone={rates?.writeThrottled ? "bad" : undefined}
        />
        <Stat
          label="Throttled reads"
          value={show(rates?.readThrottled, fmt.rate)}
          hint={quota("Rejected calls")}
          tone={rates?.readThrottled ? "bad" : undefined}
        />
        <Stat
          label="Iterator age"
          value={show(total && Number(total.iteratorAgeMs), fmt.duration)}
          hint="Highest of any shard"
        />
      </Stats>
      {hot.length > 0 && (
        <Notice
          tone="warn"
          title={fmt.plural(hot.length, "hot shard")}
          action={
            <Button small to={path(["streams", plainName(stream.name), "shards"], { show: "hot" })}>
              View hot shards
            </Button>
          }
        >
          {advice(stream, hot)}
        </Notice>
      )}
      <TrafficCharts stream={stream} latest={live.data} />
      <Card
        flush
        title="Write load by shard"
        description="In hash key order. 100% is a shard's quota of 1,000 records or 1 MiB per second."
      >
        <Loaded query={shards}>
          {() => (
            <>
              <KeySpace rows={rows} onSelect={select} />
              <ShardTable
                label="Busiest shards"
                rows={busy.slice(0, busiestShown)}
                onSelect={select}
                empty={live.data ? "No traffic right now. You can put a test record on the Records tab." : "Measuring…"}
              />
            </>
          )}
        </Loaded>
      </Card>
      {dialog}
    </>
  );
}

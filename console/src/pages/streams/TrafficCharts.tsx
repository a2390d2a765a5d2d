import { useEffect, useState } from "preact/hooks";
import { plainName, useQuery } from "../../api";
import { useParam } from "../../app/router";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import type { GetTrafficResponse } from "../../gen/runnel/v1/traffic_pb";
import { Card, fmt, Loaded, Segmented } from "../../ui";
import { Chart } from "../../ui/chart";
import { loadHistory, type Metric, type Point } from "./history";

const liveMs = 5 * 60_000;
const ranges = [
  { id: "live", label: "Live", hours: 0 },
  { id: "1h", label: "1 h", hours: 1 },
  { id: "6h", label: "6 h", hours: 6 },
  { id: "24h", label: "24 h", hours: 24 },
];

export function TrafficCharts({ stream, latest }: { stream: Stream; latest?: GetTrafficResponse }) {
  const [range, setRange] = useParam("range", "live");
  const hours = ranges.find(({ id }) => id === range)?.hours ?? 0;
  const history = useQuery((signal) => loadHistory(plainName(stream.name), hours, signal), [hours], {
    every: 60_000,
    enabled: hours > 0,
  });
  const [live, setLive] = useState<Point[]>([]);
  useEffect(() => {
    if (!latest) return;
    const time = Number(latest.timeMs);
    setLive((points) => [
      ...points.filter((p) => time - liveMs < p.time && p.time < time),
      { ...latest.stream?.rates, time },
    ]);
  }, [latest]);

  const gaps = history.data?.partial ? " Some samples are missing, for example from before a restart." : "";
  return (
    <Card
      title="Throughput"
      description={
        hours
          ? `From CloudWatch metrics; reads count only GetRecords.${gaps}`
          : "Up to five minutes, since you opened this view."
      }
      actions={<Segmented label="Time range" value={range} onChange={setRange} items={ranges} />}
    >
      {hours ? <Loaded query={history}>{({ points }) => <Charts points={points} />}</Loaded> : <Charts points={live} />}
    </Card>
  );
}

function Charts({ points }: { points: Point[] }) {
  const times = points.map((point) => point.time);
  const line = (label: string, metric: Metric) => ({ label, values: points.map((point) => point[metric] ?? 0) });
  const throttled = { ...line("Throttled", "writeThrottled"), tone: "bad" as const };
  return (
    <div class="columns">
      <Chart
        label="Records per second"
        times={times}
        format={fmt.rate}
        height={170}
        series={[
          line("Records in", "inRecords"),
          line("Records out", "outRecords"),
          ...(points.some((point) => point.writeThrottled) ? [throttled] : []),
        ]}
      />
      <Chart
        label="Bytes per second"
        times={times}
        format={fmt.byteRate}
        height={170}
        series={[line("Data in", "inBytes"), line("Data out", "outBytes")]}
      />
    </div>
  );
}

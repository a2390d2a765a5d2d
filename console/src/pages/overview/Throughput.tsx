import { useEffect, useState } from "preact/hooks";
import { useParam } from "../../app/router";
import type { ListTrafficResponse } from "../../gen/runnel/v1/traffic_pb";
import { Card, fmt, Segmented } from "../../ui";
import { Chart } from "../../ui/chart";

const HISTORY_MS = 5 * 60_000;
/** A longer pause, as in a hidden tab, restarts the chart, so that no line spans unmeasured time. */
const GAP_MS = 30_000;

export function totals({ streams, deliveries, timeMs }: ListTrafficResponse) {
  const sum = (field: "inRecords" | "inBytes" | "outRecords" | "outBytes") =>
    [...streams, ...deliveries].reduce((total, { rates }) => total + (rates?.[field] ?? 0), 0);
  return {
    time: Number(timeMs),
    written: { records: sum("inRecords"), bytes: sum("inBytes") },
    read: { records: sum("outRecords"), bytes: sum("outBytes") },
  };
}

export function Throughput({ traffic }: { traffic: ListTrafficResponse | undefined }) {
  const [param, setUnit] = useParam("unit", "records");
  const unit = param === "bytes" ? "bytes" : "records";
  const [history, setHistory] = useState<ReturnType<typeof totals>[]>([]);
  useEffect(() => {
    if (!traffic) return;
    const now = totals(traffic);
    setHistory((points) => {
      if (now.time - (points.at(-1)?.time ?? 0) > GAP_MS) return [now];
      return [...points.filter(({ time }) => time < now.time && time > now.time - HISTORY_MS), now];
    });
  }, [traffic]);
  const units = [
    { id: "records", label: "Records" },
    { id: "bytes", label: "Bytes" },
  ];
  return (
    <Card title="Throughput" actions={<Segmented label="Unit" value={unit} items={units} onChange={setUnit} />}>
      <Chart
        label="Throughput of the region"
        height={170}
        times={history.map(({ time }) => time)}
        series={[
          { label: "In", values: history.map(({ written }) => written[unit]) },
          { label: "Out", values: history.map(({ read }) => read[unit]) },
        ]}
        format={unit === "bytes" ? fmt.byteRate : fmt.rate}
      />
    </Card>
  );
}

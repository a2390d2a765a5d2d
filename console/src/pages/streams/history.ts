import { aws } from "../../api";

const metrics = {
  inRecords: "IncomingRecords",
  inBytes: "IncomingBytes",
  outRecords: "GetRecords.Records",
  outBytes: "GetRecords.Bytes",
  writeThrottled: "WriteProvisionedThroughputExceeded",
};

export type Metric = keyof typeof metrics;
export type Point = { time: number } & Partial<Record<Metric, number>>;

interface MetricData {
  MetricDataResults: { Id: Metric; Timestamps?: number[]; Values?: number[]; StatusCode: string }[];
}

/** Loads a stream's rates from CloudWatch. It leaves out the current period, which is incomplete. */
export async function loadHistory(name: string, hours: number, signal: AbortSignal) {
  const period = hours > 6 ? 300 : 60;
  const end = Math.floor(Date.now() / 1000 / period) * period;
  const start = end - hours * 3600;
  const queries = Object.entries(metrics).map(([Id, MetricName]) => ({
    Id,
    MetricStat: {
      Metric: { Namespace: "AWS/Kinesis", MetricName, Dimensions: [{ Name: "StreamName", Value: name }] },
      Period: period,
      Stat: "Sum",
    },
  }));
  const { MetricDataResults: results } = await aws<MetricData>(
    "monitoring",
    "GetMetricData",
    { StartTime: start, EndTime: end, MetricDataQueries: queries },
    signal,
  );
  const points = Array.from({ length: (end - start) / period }, (_, i): Point => ({
    time: 1000 * (start + i * period),
  }));
  for (const { Id, Timestamps = [], Values = [] } of results) {
    Timestamps.forEach((second, i) => {
      const point = points[(second - start) / period];
      if (point) point[Id] = (Values[i] ?? 0) / period;
    });
  }
  return { points, partial: results.some((result) => result.StatusCode !== "Complete") };
}

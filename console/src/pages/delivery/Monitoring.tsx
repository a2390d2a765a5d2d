import { aws, plainName, useQuery } from "../../api";
import type { Delivery, DeliveryShard } from "../../gen/runnel/v1/delivery_pb";
import { Card, ErrorNotice, fmt, Loaded, Notice, Stat, Stats, Table } from "../../ui";
import { Chart } from "../../ui/chart";
import { backlog, statuses } from "./api";
import { destinationOf } from "./destinations";

const minuteMs = 60_000;

async function lastHour(delivery: Delivery, signal: AbortSignal) {
  const end = Math.ceil(Date.now() / minuteMs) * minuteMs;
  const times = Array.from({ length: 60 }, (_, i) => end - (60 - i) * minuteMs);
  const to = `DeliveryTo${destinationOf(delivery).kind.metric}`;
  const Dimensions = [{ Name: "DeliveryStreamName", Value: plainName(delivery.name) }];
  const metric = (Id: string, MetricName: string, Stat: string) => ({
    Id,
    MetricStat: { Metric: { Namespace: "AWS/Firehose", MetricName, Dimensions }, Period: 60, Stat },
  });
  const MetricDataQueries = [
    metric("received", delivery.source ? "DataReadFromKinesisStream.Records" : "IncomingRecords", "Sum"),
    metric("delivered", `${to}.Records`, "Sum"),
    metric("age", `${to}.DataFreshness`, "Maximum"),
  ];
  const { MetricDataResults } = await aws<{
    MetricDataResults: { Id: string; Timestamps: number[]; Values: number[] }[];
  }>("monitoring", "GetMetricData", { StartTime: end / 1000 - 3600, EndTime: end / 1000, MetricDataQueries }, signal);
  function values(id: string, absent: 0 | null) {
    const result = MetricDataResults.find(({ Id }) => Id === id);
    return times.map((ms) => result?.Values[result.Timestamps.indexOf(ms / 1000)] ?? absent);
  }
  return { times, received: values("received", 0), delivered: values("delivered", 0), age: values("age", null) };
}

export function Monitoring({ delivery, shards }: { delivery: Delivery; shards: DeliveryShard[] }) {
  const { name } = delivery;
  const {
    data: status,
    error,
    refresh,
  } = useQuery((signal) => statuses.getDeliveryStatus({ name }, { signal }), [name], { every: 2000 });
  const history = useQuery((signal) => lastHour(delivery, signal), [name], { every: 10_000 });
  const waiting = backlog(shards);
  const { bufferMs } = destinationOf(delivery);
  const failure = status?.errors.find((e) => !e.recovered) ?? status?.errors[0];
  return (
    <>
      {error && <ErrorNotice error={error} retry={refresh} />}
      {failure && (
        <Notice
          tone={failure.recovered ? "neutral" : "bad"}
          title={`Last failure: ${fmt.ago(failure.atMs)}, on node ${failure.node}`}
        >
          {failure.message}
        </Notice>
      )}
      {!!status?.gaps && (
        <Notice tone="bad" title="Records expired before they were delivered">
          This happened {fmt.plural(status.gaps, "time")}. Fix the destination, or extend the source's retention.
        </Notice>
      )}
      {!!status?.missingNodes.length && (
        <Notice tone="warn" title="The counts are incomplete">
          No response from {status.missingNodes.join(", ")}.
        </Notice>
      )}
      <Stats>
        <Stat
          label="Freshness"
          value={shards.length === 0 ? "–" : waiting.records ? fmt.duration(waiting.ageMs) : "Up to date"}
          tone={waiting.ageMs > 2 * bufferMs + minuteMs ? "warn" : undefined}
          hint={`Buffers for ${fmt.duration(bufferMs)}`}
        />
        <Stat
          label="Waiting"
          value={fmt.compact(waiting.records)}
          unit="records"
          hint={status?.lastSuccessMs ? `Last batch ${fmt.ago(status.lastSuccessMs)}` : "No batch yet"}
        />
        <Stat
          label="Delivered"
          value={fmt.compact(status?.records)}
          unit="records"
          hint={`${fmt.bytes(status?.bytes)} since the nodes started`}
        />
        <Stat
          label="Dead-lettered"
          value={fmt.compact(status?.deadLetters)}
          unit="records"
          tone={status?.deadLetters ? "warn" : undefined}
          hint="Since the nodes started"
        />
      </Stats>
      <Loaded query={history}>
        {({ times, received, delivered, age }) => (
          <div class="columns">
            <Card title="Records per minute">
              <Chart
                label="Records per minute"
                times={times}
                format={fmt.compact}
                series={[
                  { label: "Records in", values: received },
                  { label: "Records out", values: delivered },
                ]}
              />
            </Card>
            <Card title="Age at delivery">
              <Chart
                label="Age at delivery"
                times={times}
                format={(seconds) => fmt.duration(seconds * 1000)}
                series={[{ label: "Oldest record", values: age }]}
              />
            </Card>
          </div>
        )}
      </Loaded>
      <Card flush title="Shards">
        <Table
          label="Shards"
          rows={shards.filter((s) => !s.finished)}
          rowKey={(s) => s.shard}
          empty="No node has begun to deliver yet."
          columns={[
            { header: "Shard", mono: true, width: "2fr", cell: (s) => s.shard },
            { header: "Node", width: "2fr", cell: (s) => s.node || "Unassigned" },
            {
              header: "Waiting records",
              align: "right",
              sort: (s) => s.lagRecords,
              cell: (s) => fmt.number(s.lagRecords),
            },
            {
              header: "Oldest",
              align: "right",
              sort: (s) => s.lagMs,
              cell: (s) => (s.lagRecords ? fmt.duration(s.lagMs) : "–"),
            },
          ]}
        />
      </Card>
    </>
  );
}

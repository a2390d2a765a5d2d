import { useRef, useState } from "preact/hooks";
import { arn, plainName, useQuery } from "../../api";
import { Link, links, navigate, type RouteProps } from "../../app/router";
import type { GetQueueStatsResponse, Queue } from "../../gen/runnel/v1/queue_pb";
import { Button, Card, confirm, Facts, fmt, Loaded, Notice, Page, Stat, Stats, StatusBadge } from "../../ui";
import { Chart } from "../../ui/chart";
import { queues } from "./api";
import { DeadLetters } from "./DeadLetters";
import { QueueDialog } from "./QueueDialog";

const keptSamples = 450;

export function QueuePage({ params: { name = "" } }: RouteProps) {
  const target = { queue: arn("kinesis", `queue/${name}`) };
  const query = useQuery(async (signal) => (await queues.describeQueue(target, { signal })).queue, [name], {
    every: 3000,
  });
  const [editing, setEditing] = useState(false);

  async function remove() {
    const body = "Its delivery state and its list of dead letters are lost. The stream keeps its records.";
    if (!(await confirm({ title: `Delete ${name}?`, body, action: "Delete queue", typed: name }))) return;
    await queues.deleteQueue(target);
    navigate("/queues");
  }
  const actions = query.data && (
    <>
      <Button icon="trash" onClick={remove}>
        Delete
      </Button>
      <Button icon="edit" onClick={() => setEditing(true)}>
        Edit
      </Button>
    </>
  );
  return (
    <Page
      title={name}
      crumbs={[{ label: "Queues", to: "/queues" }]}
      badge={query.data && <StatusBadge status={query.data.status} />}
      actions={actions}
    >
      <Loaded query={query}>{(queue) => queue && <Details queue={queue} />}</Loaded>
      {editing && <QueueDialog queue={query.data} onSaved={query.refresh} onClose={() => setEditing(false)} />}
    </Page>
  );
}

function Details({ queue }: { queue: Queue }) {
  const samples = useRef<(GetQueueStatsResponse & { time: number })[]>([]);
  async function sample(signal: AbortSignal) {
    const stats = await queues.getQueueStats({ queue: queue.arn }, { signal });
    samples.current = [...samples.current, { ...stats, time: Date.now() }].slice(-keptSamples);
    return stats;
  }
  const query = useQuery(sample, [queue.arn], { every: 2000, enabled: queue.status !== "CREATING" });
  const values = (field: "backlog" | "inFlight" | "deadLetters") => samples.current.map((s) => Number(s[field]));
  const stream = plainName(queue.streamArn);
  return (
    <>
      {query.data?.problem && (
        <Notice tone="bad" title="A shard cannot be read">
          {query.data.problem}
        </Notice>
      )}
      <Loaded query={query}>
        {(stats) => (
          <Stats>
            <Stat
              label="Backlog"
              value={fmt.number(stats.backlog)}
              hint={stats.oldestAgeMs ? `${fmt.duration(stats.oldestAgeMs)} behind` : "Ready to be received"}
            />
            <Stat label="In flight" value={fmt.number(stats.inFlight)} hint="Held by workers" />
            <Stat
              label="Acknowledged"
              value={fmt.compact(stats.acknowledged)}
              hint={`${fmt.compact(stats.redelivered)} redelivered`}
            />
            <Stat
              label="Dead letters"
              value={fmt.number(stats.deadLetters)}
              tone={stats.deadLetters ? "warn" : undefined}
              hint="Received too often"
            />
            <Stat
              label="Expired"
              value={fmt.number(stats.expired)}
              tone={stats.expired ? "bad" : undefined}
              hint="Removed by retention"
            />
          </Stats>
        )}
      </Loaded>
      <div class="columns">
        <Card title="Records" description="While this page is open.">
          <Chart
            label="Records by state"
            height={150}
            format={fmt.compact}
            times={samples.current.map((s) => s.time)}
            series={[
              { label: "Backlog", values: values("backlog") },
              { label: "In flight", values: values("inFlight") },
              { label: "Dead letters", values: values("deadLetters") },
            ]}
          />
        </Card>
        <Card title="Settings">
          <Facts
            items={[
              ["Stream", <Link to={links.stream(stream)}>{stream}</Link>],
              ["Visibility timeout", fmt.duration(1000 * queue.visibilityTimeoutSeconds)],
              ["Maximum receives", queue.maxReceiveCount || "Unlimited"],
              ["Created", fmt.dateTime(queue.createdMs)],
              ["ARN", <span class="mono">{queue.arn}</span>],
            ]}
          />
        </Card>
      </div>
      {query.data && <DeadLetters queue={queue.arn} count={Number(query.data.deadLetters)} onChange={query.refresh} />}
    </>
  );
}

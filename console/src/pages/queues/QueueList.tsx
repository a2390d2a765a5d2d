import type { ComponentChildren } from "preact";
import { plainName, useQuery } from "../../api";
import { Link, links } from "../../app/router";
import { Badge, Card, fmt, Loaded, StatusBadge, Table } from "../../ui";
import { listQueues } from "./api";

const countedQueues = 100;

export function QueueList({
  stream = "",
  title,
  empty,
}: {
  stream?: string;
  title?: string;
  empty: ComponentChildren;
}) {
  const query = useQuery((signal) => listQueues(stream, countedQueues, signal), [stream], { every: 5000 });
  return (
    <Card flush title={title}>
      <Loaded query={query}>
        {(rows) => (
          <Table
            label="Queues"
            rows={rows}
            rowKey={({ queue }) => queue.arn}
            empty={empty}
            columns={[
              { header: "Name", cell: ({ queue }) => <Link to={links.queue(queue.name)}>{queue.name}</Link> },
              { header: "Status", width: 120, cell: ({ queue }) => <StatusBadge status={queue.status} /> },
              { header: "Stream", cell: ({ queue }) => plainName(queue.streamArn) },
              {
                header: "Backlog",
                align: "right",
                sort: ({ stats }) => Number(stats?.backlog ?? 0),
                cell: ({ stats }) => fmt.number(stats?.backlog),
              },
              { header: "In flight", align: "right", cell: ({ stats }) => fmt.number(stats?.inFlight) },
              {
                header: "Dead letters",
                align: "right",
                sort: ({ stats }) => Number(stats?.deadLetters ?? 0),
                cell: ({ stats }) =>
                  stats?.deadLetters ? (
                    <Badge tone="warn">{fmt.number(stats.deadLetters)}</Badge>
                  ) : (
                    fmt.number(stats?.deadLetters)
                  ),
              },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

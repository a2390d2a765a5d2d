import { aws, useQuery } from "../../api";
import { Card, CopyButton, fmt, Loaded, StatusBadge, Table } from "../../ui";
import { ApplicationList, GroupList } from "../consumers/lists";
import { SqlReaders } from "../consumers/SqlReaders";
import { QueueList } from "../queues/QueueList";
import type { TabProps } from "./data";
import { FilterCard } from "./FilterCard";

interface Consumer {
  ConsumerName: string;
  ConsumerARN: string;
  ConsumerStatus: string;
  ConsumerCreationTimestamp: number;
}

export function ConsumersTab({ stream }: TabProps) {
  const registered = useQuery(
    (signal) => aws<{ Consumers: Consumer[] }>("kinesis", "ListStreamConsumers", { StreamARN: stream.arn }, signal),
    [stream.arn],
    { every: 15_000 },
  );
  return (
    <>
      <GroupList streams={[stream.name]} />
      <SqlReaders stream={stream.name} />
      <ApplicationList stream={stream.name} />
      <QueueList stream={stream.arn} title="Queues" empty="No queues. A queue lets workers acknowledge each record." />
      <Card flush title="Enhanced fan-out">
        <Loaded query={registered}>
          {({ Consumers }) => (
            <Table
              label="Registered consumers"
              rows={Consumers}
              rowKey={(c) => c.ConsumerARN}
              empty="No registered consumers. RegisterStreamConsumer gives a reader its own read quota."
              columns={[
                { header: "Consumer", cell: (c) => c.ConsumerName },
                { header: "Status", cell: (c) => <StatusBadge status={c.ConsumerStatus} /> },
                { header: "Registered", cell: (c) => fmt.dateTime(1000 * c.ConsumerCreationTimestamp) },
                { header: "ARN", align: "right", cell: (c) => <CopyButton text={c.ConsumerARN} label="Copy ARN" /> },
              ]}
            />
          )}
        </Loaded>
      </Card>
      <FilterCard stream={stream.name} />
    </>
  );
}

import { plainName, useQuery } from "../../api";
import { Link, links, useParam } from "../../app/router";
import type { Delivery } from "../../gen/runnel/v1/delivery_pb";
import { Badge, Button, Card, Empty, fmt, Loaded, Page, SearchInput, StatusBadge, Table } from "../../ui";
import { backlog, deliveries } from "./api";
import { destinationOf } from "./destinations";
import { CreateDialog } from "./forms";

export const State = ({ delivery }: { delivery: Delivery }) =>
  delivery.paused ? <Badge tone="warn">Paused</Badge> : <StatusBadge status={delivery.status} />;

export function Source({ delivery }: { delivery: Delivery }) {
  const name = plainName(delivery.source);
  return name ? <Link to={links.stream(name)}>{name}</Link> : <>Direct put</>;
}

/** Loads by itself, so that a long list asks only about the rows in view. */
function Freshness({ name }: { name: string }) {
  const { data } = useQuery((signal) => deliveries.describeDelivery({ name }, { signal }), [name], { every: 15_000 });
  if (!data?.shards.length) return <>–</>;
  const { records, ageMs } = backlog(data.shards);
  return <>{records ? `${fmt.duration(ageMs)} behind` : "Up to date"}</>;
}

export function DeliveryList() {
  const query = useQuery((signal) => deliveries.listDeliveries({}, { signal }), [], { every: 5000 });
  const [filter, setFilter] = useParam("q");
  const [creating, setCreating] = useParam("create");
  return (
    <Page
      title="Delivery"
      description="Delivery streams batch records and write them to buckets, databases and other services."
      actions={
        <Button variant="primary" icon="plus" onClick={() => setCreating("1")}>
          Create delivery stream
        </Button>
      }
    >
      <Loaded query={query}>
        {({ deliveries: all }) =>
          all.length === 0 ? (
            <Card>
              <Empty icon="delivery" title="No delivery streams in this region">
                Create one with a name and a bucket, then send it demo data.
              </Empty>
            </Card>
          ) : (
            <Card
              flush
              title={fmt.plural(all.length, "delivery stream")}
              actions={<SearchInput label="Filter delivery streams" value={filter} onValue={setFilter} />}
            >
              <Table
                label="Delivery streams"
                empty="No name matches the filter."
                rowKey={(d) => d.name}
                rows={all.filter((d) => plainName(d.name).toLowerCase().includes(filter.toLowerCase()))}
                columns={[
                  {
                    header: "Name",
                    width: "1.5fr",
                    sort: (d) => d.name,
                    cell: (d) => <Link to={links.delivery(plainName(d.name))}>{plainName(d.name)}</Link>,
                  },
                  { header: "Status", width: 120, cell: (d) => <State delivery={d} /> },
                  { header: "Source", sort: (d) => d.source, cell: (d) => <Source delivery={d} /> },
                  { header: "Destination", cell: (d) => destinationOf(d).kind.label },
                  { header: "Address", width: "2fr", mono: true, cell: (d) => destinationOf(d).address },
                  { header: "Freshness", align: "right", cell: (d) => <Freshness name={d.name} /> },
                ]}
              />
            </Card>
          )
        }
      </Loaded>
      {creating && <CreateDialog onClose={() => setCreating("")} />}
    </Page>
  );
}

import { plainName, region, useQuery } from "../../api";
import { Link, links, useParam } from "../../app/router";
import { type Stream, StreamStatus } from "../../gen/runnel/v1/stream_pb";
import { Button, Card, Empty, fmt, Loaded, Page, SearchInput, StatusBadge, Table } from "../../ui";
import { isOnDemand, listStreams, retention, traffic } from "./data";
import { DeletedStreams } from "./DeletedStreams";
import { Elsewhere } from "./Elsewhere";
import { amount, StateBadge, TrafficGaps, WriteLoad } from "./parts";
import { nearQuota } from "./shards";
import { isFull, stored, useStoredSizes } from "./storage";
import { CreateDialog } from "./streamDialogs";

export function StreamList() {
  const [search, setSearch] = useParam("q", "");
  const [creating, setCreating] = useParam("create", "");
  const list = useQuery(listStreams, [], { every: 10_000 });
  const live = useQuery((signal) => traffic.listTraffic({}, { signal }), [], {
    every: 2000,
    enabled: !!list.data?.length,
  });
  const sizes = useStoredSizes(list.data);
  const byName = new Map(live.data?.streams.map((t) => [t.name, t]));
  const rates = (s: Stream) => byName.get(s.name)?.rates;
  const load = (s: Stream) => byName.get(s.name)?.peakWriteLoad ?? 0;
  const rateColumn = (header: string, field: "inRecords" | "inBytes" | "outBytes", format: (n: number) => string) => ({
    header,
    width: 110,
    align: "right" as const,
    cell: (s: Stream) => amount(rates(s)?.[field], format),
    sort: (s: Stream) => rates(s)?.[field] ?? 0,
  });
  const create = (
    <Button variant="primary" icon="plus" onClick={() => setCreating("1")}>
      Create stream
    </Button>
  );

  return (
    <Page
      title="Streams"
      description="Ordered, replayable logs of records, divided into shards."
      actions={list.data?.length !== 0 && create}
    >
      {!list.error && <TrafficGaps query={live} />}
      {list.data?.length === 0 && <Elsewhere />}
      <Loaded query={list}>
        {(all) =>
          all.length === 0 ? (
            <Card>
              <Empty icon="streams" title={`No streams in ${region()}`} action={create}>
                Create a stream, then put records into it from here or with any Kinesis client.
              </Empty>
            </Card>
          ) : (
            <Card
              flush
              title={fmt.plural(all.length, "stream")}
              actions={<SearchInput label="Find a stream" value={search} onValue={setSearch} />}
            >
              <Table
                label="Streams"
                rows={all.filter((s) => plainName(s.name).toLowerCase().includes(search.trim().toLowerCase()))}
                rowKey={(s) => s.name}
                empty="No stream matches. Try a shorter name."
                columns={[
                  {
                    header: "Name",
                    sort: (s) => s.name,
                    cell: (s) => <Link to={links.stream(plainName(s.name))}>{plainName(s.name)}</Link>,
                  },
                  {
                    header: "Status",
                    width: 115,
                    cell: (s) =>
                      rates(s)?.writeThrottled || rates(s)?.readThrottled || isFull(sizes.get(s.name)) ? (
                        <StateBadge state="Throttled" />
                      ) : (
                        <StatusBadge status={StreamStatus[s.status]} />
                      ),
                  },
                  {
                    header: "Shards",
                    width: 95,
                    align: "right",
                    cell: (s) => fmt.number(s.openShards) + (isOnDemand(s) ? " (auto)" : ""),
                    sort: (s) => s.openShards,
                  },
                  { header: "Retention", width: 100, align: "right", cell: retention, sort: (s) => s.retentionHours },
                  {
                    header: "Stored",
                    width: [...sizes.values()].some((size) => size.cap) ? 160 : 90,
                    align: "right",
                    cell: (s) => {
                      const size = sizes.get(s.name);
                      return size && stored(size);
                    },
                    sort: (s) => Number(sizes.get(s.name)?.bytes ?? 0),
                  },
                  rateColumn("Records in", "inRecords", fmt.rate),
                  rateColumn("Data in", "inBytes", fmt.byteRate),
                  rateColumn("Data out", "outBytes", fmt.byteRate),
                  {
                    header: "Busiest shard",
                    width: 150,
                    cell: (s) => (
                      <WriteLoad load={load(s)} state={live.data?.quotas && load(s) >= nearQuota ? "Hot" : "Open"} />
                    ),
                    sort: load,
                  },
                ]}
              />
            </Card>
          )
        }
      </Loaded>
      <DeletedStreams live={list} />
      {creating && <CreateDialog onClose={() => setCreating("")} />}
    </Page>
  );
}

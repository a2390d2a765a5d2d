import { useState } from "preact/hooks";
import { useQuery } from "../../api";
import type { FilterCounts } from "../../gen/runnel/v1/filter_pb";
import { Button, Card, fmt, Loaded, Table } from "../../ui";
import { FilterDialog, filters } from "../consumers/filters";

/** A registered consumer or, without a name, all other subscribers. */
interface Row {
  consumer: string;
  pattern: string;
  counts?: FilterCounts;
}

const total = (n?: FilterCounts) => (n ? n.matched + n.unmatched + n.notJson + n.unexamined : 0n);

function countColumn(header: string, count: (n: FilterCounts) => bigint) {
  const cell = ({ counts }: Row) => (counts && total(counts) > 0n ? fmt.number(Number(count(counts))) : "");
  return { header, width: 110, align: "right" as const, cell };
}

export function FilterCard({ stream }: { stream: string }) {
  const query = useQuery((signal) => filters.listFilters({ stream }, { signal }), [stream], { every: 10_000 });
  const [editing, setEditing] = useState<Row>();
  const description = query.data?.partial
    ? "A node did not respond, so its counts are missing."
    : "Records that the server has sent or skipped, since each node started.";
  return (
    <Card flush title="Filters" description={description}>
      <Loaded query={query}>
        {({ consumers, others }) => (
          <Table<Row>
            label="Filters"
            rows={total(others) > 0n ? [...consumers, { consumer: "", pattern: "", counts: others }] : consumers}
            rowKey={(r) => r.consumer}
            empty="No filters. With one, a registered consumer or a group receives only the records that match."
            columns={[
              { header: "Reader", width: 240, cell: (r) => r.consumer || "Groups and other subscribers" },
              { header: "Pattern", mono: true, cell: (r) => r.pattern || (r.consumer && "None") },
              countColumn("Matched", (n) => n.matched),
              countColumn("Unmatched", (n) => n.unmatched),
              countColumn("Not JSON", (n) => n.notJson),
              countColumn("Unexamined", (n) => n.unexamined),
              {
                header: "Filter",
                width: 100,
                align: "right",
                cell: (r) =>
                  r.consumer && (
                    <Button small onClick={() => setEditing(r)}>
                      Change
                    </Button>
                  ),
              },
            ]}
          />
        )}
      </Loaded>
      {editing && (
        <FilterDialog
          stream={stream}
          kind="consumer"
          name={editing.consumer}
          current={editing.pattern}
          onDone={query.refresh}
          onClose={() => setEditing(undefined)}
        />
      )}
    </Card>
  );
}

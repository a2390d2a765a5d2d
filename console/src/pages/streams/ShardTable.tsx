import { fmt, Table } from "../../ui";
import { amount, StateBadge, WriteLoad } from "./parts";
import { formatShare, type ShardRow, span } from "./shards";

function numeric(header: string, value: (row: ShardRow) => number | undefined, format: (n: number) => string) {
  return {
    header,
    width: 104,
    align: "right" as const,
    cell: (row: ShardRow) => amount(value(row), format),
    sort: (row: ShardRow) => value(row) ?? 0,
  };
}

const columns = [
  { header: "Shard", width: 190, mono: true, cell: (r: ShardRow) => r.shard.id, sort: (r: ShardRow) => r.shard.index },
  { header: "State", width: 110, cell: (r: ShardRow) => <StateBadge state={r.state} /> },
  {
    header: "Write load",
    cell: (r: ShardRow) => !r.shard.closed && <WriteLoad load={r.load} state={r.state} />,
    sort: (r: ShardRow) => r.load,
  },
  numeric("Records in", (r) => r.rates?.inRecords, fmt.rate),
  numeric("Data in", (r) => r.rates?.inBytes, fmt.byteRate),
  numeric("Data out", (r) => r.rates?.outBytes, fmt.byteRate),
  numeric("Throttled", (r) => r.rates && r.rates.writeThrottled + r.rates.readThrottled, fmt.rate),
  numeric("Keys", (r) => span(r.shard).share, formatShare),
];

interface Props {
  label: string;
  rows: ShardRow[];
  empty: string;
  onSelect: (id: string) => void;
}

export function ShardTable({ onSelect, ...table }: Props) {
  return <Table {...table} columns={columns} rowKey={(r) => r.shard.id} onRowClick={(r) => onSelect(r.shard.id)} />;
}

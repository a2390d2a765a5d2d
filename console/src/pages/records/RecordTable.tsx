import type { ComponentChildren } from "preact";
import type { BrowsedRecord } from "../../gen/runnel/v1/browse_pb";
import { Badge, type Column, fmt, Table } from "../../ui";
import { asText, exactTime, hex, recordId, visible } from "./data";
import { shardNumber } from "./search";

const previewBytes = 240;

/** Colours JSON values. It matches tokens and does not parse, because a preview is only the start of a document. */
function coloured(text: string) {
  if (!/^\s*[{[]/.test(text)) return text;
  return text.split(/("(?:[^"\\]|\\.)*"?\s*:?|-?\d[\d.eE+-]*|true|false|null)/).map((token, i) => {
    if (i % 2 === 0 || token.endsWith(":")) return token;
    const kind = token.startsWith('"') ? "string" : /^[tfn]/.test(token) ? "keyword" : "number";
    return (
      <span key={i} class={`code-${kind}`}>
        {token}
      </span>
    );
  });
}

function preview(record: BrowsedRecord) {
  const start = record.data.subarray(0, previewBytes);
  const text = record.jqOutput.slice(0, previewBytes) || asText(start, start.length < record.size);
  return (
    <span class="records-preview">
      {record.aggregated > 0 && <Badge tone="info">KPL</Badge>}
      {record.compression && <Badge tone="info">{record.compression}</Badge>}
      {record.jqOutput && <Badge>jq</Badge>}
      {!text && <Badge>{record.size ? "binary" : "empty"}</Badge>}
      {text === undefined ? hex(start.subarray(0, 64)) : coloured(visible(text))}
    </span>
  );
}

interface Props {
  records: BrowsedRecord[];
  selected: string;
  onSelect: (id: string) => void;
  empty: ComponentChildren;
}

export function RecordTable({ records, selected, onSelect, empty }: Props) {
  const today = fmt.dateTime(Date.now()).slice(0, 10);
  const dated = [records[0], records.at(-1)].some((r) => r && !exactTime(r.arrivedMs).startsWith(today));
  const columns: Column<BrowsedRecord>[] = [
    {
      header: "Arrived",
      width: dated ? 200 : 116,
      mono: true,
      cell: (r) => <span class="muted">{exactTime(r.arrivedMs).slice(dated ? 0 : 11)}</span>,
    },
    { header: "Key", width: 132, cell: (r) => visible(r.partitionKey) },
    { header: "Data", width: "2fr", mono: true, cell: preview },
  ];
  if (!selected) {
    columns.push(
      { header: "Shard", width: 60, align: "right", cell: (r) => shardNumber(r.shard) },
      { header: "Size", width: 80, align: "right", cell: (r) => fmt.bytes(r.size) },
    );
  }
  return (
    <Table
      label="Records"
      rows={records}
      rowKey={recordId}
      columns={columns}
      selected={selected}
      onRowClick={(r) => onSelect(recordId(r))}
      empty={empty}
      maxHeight="max(340px, 100vh - 440px)"
    />
  );
}

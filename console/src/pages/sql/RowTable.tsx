import type { SqlColumn } from "../../gen/runnel/v1/sql_pb";
import { CodeBlock, Dialog, Facts, Table } from "../../ui";
import { formatTimestamp, type Row } from "./rows";
import { isNumeric } from "./templates";

const maxColumns = 60;
const maxCellLength = 200;

const show = (value?: string | null) => value ?? <i class="muted">NULL</i>;

interface Props {
  label: string;
  columns: SqlColumn[];
  rows: Row[];
  rowtime?: boolean;
  onOpen?: (row: Row) => void;
}

export function RowTable({ label, columns, rows, rowtime, onOpen }: Props) {
  // Widths go in steps, so that columns seldom move while rows arrive.
  const widthOf = (c: SqlColumn, i: number) => {
    const length = Math.max(c.name.length, ...rows.slice(0, 50).map((row) => row.values[i]?.length ?? 0));
    return `minmax(${32 + 62 * Math.min(Math.ceil(length / 8), 7)}px, 1fr)`;
  };
  const cells = columns.slice(0, maxColumns).map((c, i) => ({
    header: c.name,
    width: widthOf(c, i),
    mono: true,
    align: isNumeric(c.type) ? ("right" as const) : undefined,
    cell: (row: Row) => show(row.values[i]?.slice(0, maxCellLength)),
  }));
  const time = {
    header: "ROWTIME (UTC)",
    width: 215,
    mono: true,
    cell: (row: Row) => <span class="muted">{formatTimestamp(row.time)}</span>,
  };
  return (
    <>
      <Table
        label={label}
        rows={rows}
        rowKey={(row) => String(row.id)}
        columns={rowtime ? [time, ...cells] : cells}
        onRowClick={onOpen}
        maxHeight={420}
      />
      {columns.length > maxColumns && (
        <p class="sql-status">
          The first {maxColumns} of {columns.length} columns are shown. {onOpen && "Open a row to see them all."}
        </p>
      )}
    </>
  );
}

/** error_stream holds the rejected record in hexadecimal. */
function rejectedText(hex?: string | null) {
  if (!hex || !/^[0-9a-f]+$/i.test(hex)) return "";
  return new TextDecoder().decode(Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16)));
}

export function RowDialog({ columns, row, onClose }: { columns: SqlColumn[]; row: Row; onClose: () => void }) {
  const rejected = rejectedText(row.values[columns.findIndex((c) => c.name === "DATA_ROW")]);
  return (
    <Dialog wide title={`Row at ${formatTimestamp(row.time)} UTC`} onClose={onClose}>
      {rejected && <CodeBlock text={rejected} />}
      <Facts items={columns.map((c, i) => [c.name, <span class="sql-value mono">{show(row.values[i])}</span>])} />
    </Dialog>
  );
}

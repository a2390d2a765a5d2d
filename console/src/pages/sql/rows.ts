import type { SqlColumn, SqlRow, SqlRows } from "../../gen/runnel/v1/sql_pb";

const maxRows = 2000;
const maxBytes = 4 << 20;
export const maxSeries = 6;

export interface Row {
  id: number;
  time: number;
  values: (string | null)[];
}

export function valuesOf(row: SqlRow) {
  const values: Row["values"] = [...row.values];
  for (const i of row.nulls) values[i] = null;
  return values;
}

const sizeOf = (row: Row) => row.values.reduce((sum, value) => sum + 16 + (value?.length ?? 0), 0);

/** The newest rows of one in-application stream, in bounded memory. */
export class RowLog {
  /** Oldest first. The array is replaced, never changed, so a view can keep it. */
  rows: Row[] = [];
  received = 0;
  skipped = 0;
  private bytes = 0;

  constructor(readonly columns: SqlColumn[]) {}

  add(batch: SqlRows) {
    const added = batch.rows.map((row) => ({
      id: this.received++,
      time: Number(row.rowtimeMs),
      values: valuesOf(row),
    }));
    for (const row of added) this.bytes += sizeOf(row);
    const rows = this.rows.concat(added);
    let first = 0;
    while (rows.length - first > maxRows || this.bytes > maxBytes) this.bytes -= sizeOf(rows[first++]!);
    this.rows = rows.slice(first);
    this.skipped += Number(batch.skipped);
  }
}

/** Formats a time as SQL does, in UTC, so that ROWTIME can be compared with the other columns. */
export const formatTimestamp = (ms: number) => new Date(ms).toISOString().replace("T", " ").slice(0, -1);

export const parseTimestamp = (text?: string | null) =>
  text && /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/.test(text)
    ? Date.parse(text.replace(" ", "T") + (/(Z|[+-]\d\d:\d\d)$/.test(text) ? "" : "Z"))
    : NaN;

/** Indexes of columns. A time of -1 means ROWTIME, and a split of -1 a line for each value column. */
export interface Axes {
  time: number;
  values: number[];
  split: number;
}

/** Arranges rows as the lines with the most points. Of a line's rows with one time, the last is drawn. */
export function pivot(columns: SqlColumn[], rows: Row[], axes: Axes) {
  const lines = new Map<string, Map<number, number>>();
  let overlaps = false;
  for (const row of rows) {
    const time = axes.time < 0 ? row.time : parseTimestamp(row.values[axes.time]);
    for (const i of axes.values) {
      const value = Number(row.values[i] ?? NaN);
      if (!Number.isFinite(time) || !Number.isFinite(value)) continue;
      const label = (axes.split < 0 ? columns[i]?.name : row.values[axes.split]) ?? "NULL";
      const points = lines.get(label) ?? new Map<number, number>();
      overlaps ||= points.has(time);
      lines.set(label, points.set(time, value));
    }
  }
  const drawn = [...lines]
    .sort(([, a], [, b]) => b.size - a.size)
    .slice(0, maxSeries)
    .sort(([a], [b]) => (axes.split < 0 ? 0 : a.localeCompare(b)));
  const times = [...new Set(drawn.flatMap(([, points]) => [...points.keys()]))].sort((a, b) => a - b);
  // A line continues across undefined, whereas null would break it.
  const series = drawn.map(([label, points]) => ({
    label: label.slice(0, 40),
    values: times.map((time) => points.get(time)),
  }));
  return { times, series, lines: lines.size, overlaps };
}

import { useMemo } from "preact/hooks";
import { useParam } from "../../app/router";
import type { SqlColumn } from "../../gen/runnel/v1/sql_pb";
import { Empty, Field, Select } from "../../ui";
import { Chart } from "../../ui/chart";
import { maxSeries, parseTimestamp, pivot, type Row } from "./rows";
import { isNumeric, isText } from "./templates";

/** In the URL, the choice of no column in particular. */
const none = "*";

const format = (n: number) =>
  n.toLocaleString("en-US", { maximumSignificantDigits: 5, notation: Math.abs(n) < 1e5 ? "standard" : "compact" });

export function RowChart({ columns, rows }: { columns: SqlColumn[]; rows: Row[] }) {
  const [x, setX] = useParam("x", "");
  const [y, setY] = useParam("y", "");
  const [by, setBy] = useParam("by", "");

  const all = [...columns.keys()];
  const numbers = all.filter((i) => isNumeric(columns[i]!.type));
  const times = all.filter((i) => Number.isFinite(parseTimestamp(rows[0]?.values[i])));
  const keys = all.filter((i) => !times.includes(i));
  const hasFewValues = (i: number) =>
    isText(columns[i]!.type) && new Set(rows.map((row) => row.values[i])).size <= 4 * maxSeries;
  const pick = (name: string, among: number[], fallback = -1) =>
    name === none ? -1 : (among.find((i) => columns[i]!.name === name) ?? fallback);
  const time = pick(x, times, times[0]);
  const split = pick(by, keys, keys.find(hasFewValues));
  const value =
    split < 0 ? pick(y, numbers) : pick(y === none ? "" : y, numbers, numbers.find((i) => i !== split) ?? split);
  const data = useMemo(
    () => pivot(columns, rows, { time, split, values: value < 0 ? numbers : [value] }),
    [rows, time, split, value],
  );

  if (numbers.length === 0)
    return (
      <Empty icon="sql" title="Nothing to draw">
        A chart needs a numeric column. Try the template “Count rows”.
      </Empty>
    );
  const choice = (label: string, chosen: number, among: number[], set: (name: string) => void, noneLabel?: string) => (
    <Field label={label}>
      <Select
        value={columns[chosen]?.name ?? none}
        onValue={set}
        options={[...(noneLabel ? [{ value: none, label: noneLabel }] : []), ...among.map((i) => columns[i]!.name)]}
      />
    </Field>
  );
  return (
    <div class="sql-inset stack">
      <div class="sql-fields sql-axes">
        {choice("Value", value, numbers, setY, split < 0 ? "All numbers" : undefined)}
        {choice("Split by", split, keys, setBy, "Nothing")}
        {choice("Time", time, times, setX, "ROWTIME")}
      </div>
      <Chart label="Results over time" times={data.times} series={data.series} format={format} height={260} />
      {data.lines > maxSeries && (
        <p class="muted">
          Of {data.lines} lines, the {maxSeries} with the most rows are drawn.
        </p>
      )}
      {data.overlaps && (
        <p class="muted">Where rows share a time, the last is drawn. Split or aggregate them to see them all.</p>
      )}
    </div>
  );
}

// Example queries, written for the columns of the user's own input.

export interface SampledColumn {
  name: string;
  type: string;
  /** Some of the column's values, without NULLs. */
  samples: string[];
}

/** The parts that a column can play in a template. */
export type Role = "key" | "number" | "text";

export interface TemplateInput extends Partial<Record<Role, SampledColumn>> {
  stream: string;
  columns: SampledColumn[];
}

export interface Template {
  title: string;
  description: string;
  roles: Role[];
  /** Returns nothing if the input has no column for the first role, and the query needs one. */
  write: (input: TemplateInput) => string | undefined;
}

export const quote = (name: string) => `"${name.replaceAll('"', '""')}"`;
const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;

export const isNumeric = (type: string) =>
  /^((TINY|SMALL|BIG)?INT(EGER)?|DEC(IMAL)?|NUMERIC|REAL|FLOAT|DOUBLE)\b/i.test(type);
export const isText = (type: string) => /^(VAR)?CHAR/i.test(type);
export const isTimestamp = (type: string) => /^TIMESTAMP/i.test(type);

const allMatch = (samples: string[], pattern: RegExp) => samples.length > 0 && samples.every((s) => pattern.test(s));
const holdsTime = (c: SampledColumn) =>
  isTimestamp(c.type) ||
  (isText(c.type) && allMatch(c.samples, /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?$/));
const timeOf = (c: SampledColumn) => (isTimestamp(c.type) ? quote(c.name) : `CAST(${quote(c.name)} AS TIMESTAMP)`);
const isIdOrTime = (c: SampledColumn) => /(^|_)(id|ts|time|timestamp)$/i.test(c.name) || /[a-z]Id$/.test(c.name);

/** Returns the delimiter that splits every sample into the same number of fields. */
function delimiterOf({ samples }: SampledColumn) {
  return [",", ";", "|", "\t"].find((delimiter) => {
    const counts = new Set(samples.map((s) => s.split(delimiter).length));
    return counts.size === 1 && !counts.has(1);
  });
}

/** Returns the columns that can play a role, the most suitable first. */
export function candidates(columns: SampledColumn[], role: Role): SampledColumn[] {
  const ranked = (fits: (type: string) => boolean, cost: (c: SampledColumn) => number) =>
    columns.filter((c) => fits(c.type)).sort((a, b) => cost(a) - cost(b));
  switch (role) {
    case "number":
      return ranked(isNumeric, (c) => Number(isIdOrTime(c)));
    case "text":
      return ranked(isText, (c) => (delimiterOf(c) ? 0 : holdsTime(c) ? 2 : 1));
    case "key": {
      // A good key is text with a few values that repeat, but more than one.
      const variety = ({ samples }: SampledColumn) => {
        const distinct = new Set(samples).size;
        return distinct > 1 ? distinct / samples.length : 1;
      };
      return ranked(
        () => true,
        (c) => variety(c) + (holdsTime(c) ? 4 : isText(c.type) ? 0 : 2),
      );
    }
  }
}

export function fit(
  stream: string,
  columns: SampledColumn[],
  chosen: Partial<Record<Role, string>> = {},
): TemplateInput {
  const pick = (role: Role) => columns.find((c) => c.name === chosen[role]) ?? candidates(columns, role)[0];
  return { stream, columns, key: pick("key"), number: pick("number"), text: pick("text") };
}

type Item = SampledColumn | [expression: string, name: string] | undefined;

/** Writes a select list. A name that is taken gets a number, because a stream's columns must differ. */
function select(...items: Item[]) {
  const taken = new Set<string>();
  const list = [...new Set(items)].flatMap((item) => {
    if (!item) return [];
    const [expression, wanted] = Array.isArray(item) ? item : [quote(item.name), item.name];
    let name = wanted;
    for (let n = 2; taken.has(name); n++) name = `${wanted}_${n}`;
    taken.add(name);
    return expression === quote(name) ? expression : `${expression} AS ${quote(name)}`;
  });
  return `SELECT STREAM\n  ${list.join(",\n  ")}`;
}

const lines = (...all: string[]) => all.join("\n") + "\n";
const asDouble = (c: SampledColumn) => (/^DOUBLE/i.test(c.type) ? quote(c.name) : `CAST(${quote(c.name)} AS DOUBLE)`);
const tenSeconds = "STEP(ROWTIME BY INTERVAL '10' SECOND)";
const maxFields = 50;

export const selectAll = (stream: string) => lines("SELECT STREAM *", `FROM ${quote(stream)}`);

function condition({ name, type, samples }: SampledColumn) {
  const numbers = samples
    .map(Number)
    .filter(Number.isFinite)
    .sort((a, b) => a - b);
  if (isNumeric(type)) return `${quote(name)} >= ${numbers[numbers.length >> 1] ?? 0}`;
  const short = samples.find((s) => /^\P{C}{1,80}$/u.test(s));
  return isText(type) && short ? `${quote(name)} = ${literal(short)}` : `${quote(name)} IS NOT NULL`;
}

function splitField({ stream, columns, text }: TemplateInput) {
  if (!text) return;
  const delimiter = delimiterOf(text) ?? ",";
  const rows = text.samples.map((s) => s.split(delimiter, maxFields));
  const count = Math.max(2, ...rows.map((row) => row.length));
  // A column called width_height names its own fields.
  const words = text.name.split("_").filter(Boolean);
  const fields = Array.from({ length: count }, (_, i) => {
    const values = rows.flatMap((row) => row[i] ?? []);
    const type = allMatch(values, /^-?(0|[1-9]\d{0,17})$/)
      ? "BIGINT"
      : allMatch(values, /^-?(0|[1-9]\d{0,14})(\.\d+)?$/)
        ? "DOUBLE"
        : "VARCHAR(1024)";
    return { id: `F${i + 1}`, type, name: (words.length === count && words[i]) || `field_${i + 1}` };
  });
  const others = columns.filter((c) => c !== text);
  const time = others.find(holdsTime);
  let parts = "parts";
  while (columns.some((c) => c.name.toLowerCase() === parts)) parts += "_";
  return lines(
    select(
      time && [`TIMESTAMP_TO_CHAR('yyyy-MM-dd HH:mm:ss', ${timeOf(time)})`, "time"],
      ...others.filter((c) => c !== time),
      ...fields.map((f): Item => [`parsed.${parts}.${f.id}`, f.name]),
    ),
    "FROM (",
    "  SELECT STREAM *, VARIABLE_COLUMN_LOG_PARSE(",
    `    ${quote(text.name)},`,
    `    '${fields.map((f) => `${f.id} TYPE ${f.type}`).join(", ")}',`,
    `    ${delimiter === "\t" ? "U&'\\0009'" : literal(delimiter)}) AS ${parts}`,
    `  FROM ${quote(stream)}`,
    ") AS parsed",
  );
}

export const templates: Template[] = [
  {
    title: "Filter rows",
    description: "Passes on the rows that meet a condition.",
    roles: ["key"],
    write: ({ stream, columns, key }) =>
      key && lines(select(...columns), `FROM ${quote(stream)}`, `WHERE ${condition(key)}`),
  },
  {
    title: "Split a text field",
    description: "Turns delimited text into typed columns, and formats the timestamp.",
    roles: ["text"],
    write: splitField,
  },
  {
    title: "Count rows",
    description: "A tumbling window: one row at the end of every 10 seconds in which records arrived.",
    roles: [],
    write: ({ stream }) =>
      lines(
        select([tenSeconds, "window_start"], ["COUNT(*)", "records"]),
        `FROM ${quote(stream)}`,
        `GROUP BY ${tenSeconds}`,
      ),
  },
  {
    title: "Totals by key",
    description: "A tumbling window: one row for each key at the end of every 10 seconds.",
    roles: ["key", "number"],
    write: ({ stream, key, number }) =>
      key &&
      lines(
        select(
          key,
          number && [`SUM(${quote(number.name)})`, "total"],
          number && [`AVG(${asDouble(number)})`, "average"],
          ["COUNT(*)", "records"],
        ),
        `FROM ${quote(stream)}`,
        `GROUP BY ${quote(key.name)}, ${tenSeconds}`,
      ),
  },
  {
    title: "Moving average",
    description: "A sliding window: every row gets its key's average over the preceding minute.",
    roles: ["number", "key"],
    write: ({ stream, key, number }) =>
      key &&
      number &&
      lines(
        select(key, [`AVG(${asDouble(number)}) OVER recent`, "average"], number),
        `FROM ${quote(stream)}`,
        `WINDOW recent AS (PARTITION BY ${quote(key.name)} RANGE INTERVAL '1' MINUTE PRECEDING)`,
      ),
  },
  {
    title: "Change since the last row",
    description: "Subtracts the previous value of the same key.",
    roles: ["number", "key"],
    write: ({ stream, key, number }) =>
      key &&
      number &&
      lines(
        select(key, [`${quote(number.name)} - LAG(${quote(number.name)}) OVER earlier`, "change"], number),
        `FROM ${quote(stream)}`,
        `WINDOW earlier AS (PARTITION BY ${quote(key.name)} ROWS 1 PRECEDING)`,
      ),
  },
  {
    title: "Bursts by key",
    description: "A stagger window: a key's first row opens a window of 30 seconds for that key alone.",
    roles: ["key"],
    write: ({ stream, key }) =>
      key &&
      lines(
        select(key, ["COUNT(*)", "records"]),
        `FROM ${quote(stream)}`,
        `WINDOWED BY STAGGER (PARTITION BY ${quote(key.name)} RANGE INTERVAL '30' SECOND)`,
      ),
  },
  {
    title: "Most frequent values",
    description: "The 5 most frequent values of every 10 seconds.",
    roles: ["key"],
    write: ({ stream, key }) =>
      key &&
      lines(
        select(["ITEM", key.name], ["ITEM_COUNT", "records"]),
        "FROM TABLE(TOP_K_ITEMS_TUMBLING(",
        `  CURSOR(SELECT STREAM * FROM ${quote(stream)}),`,
        `  ${literal(key.name)},`,
        "  5, -- values",
        "  10 -- seconds",
        "))",
      ),
  },
  {
    title: "Count distinct values",
    description: "The number of different values in every 10 seconds.",
    roles: ["key"],
    write: ({ stream, key }) =>
      key &&
      lines(
        select([`COUNT(DISTINCT ${quote(key.name)})`, "distinct_values"]),
        `FROM ${quote(stream)}`,
        `GROUP BY ${tenSeconds}`,
      ),
  },
  {
    title: "Detect anomalies",
    description:
      "Scores each value: below 1 is ordinary, and 3 is a clear outlier. The first 256 rows train the model and score 0.",
    roles: ["number"],
    write: ({ stream, number }) =>
      number &&
      lines(
        select(["ANOMALY_SCORE", "score"], ["reading", number.name]),
        "FROM TABLE(RANDOM_CUT_FOREST(",
        `  CURSOR(SELECT STREAM ${asDouble(number)} AS reading FROM ${quote(stream)})`,
        "))",
      ),
  },
];

import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { PostgreSQL, SQLDialect } from "@codemirror/lang-sql";
import { syntaxTree } from "@codemirror/language";
import type { CatalogTable } from "./tables";

const keywords =
  "add all alter analyze and anti as asc asof between by case cast columns create cross database databases desc describe " +
  "distinct drop else end except exists explain external filter format from full group having if ilike in inner insert " +
  "intersect interval into is join lambda left like limit location msck not offset on or order outer over partition partitioned " +
  "partitions pivot positional qualify repair replace right row select semi serde serdeproperties show stored summarize table tables " +
  "tblproperties then to try_cast union unload unnest unpivot using values view when where window with";
const types =
  "array bigint boolean date decimal double float int integer map smallint string struct timestamp tinyint varchar";
const functions =
  "abs avg coalesce concat count current_date date_diff date_trunc json_extract lag lead length lower max median min now " +
  "nullif rank regexp_extract round row_number split_part stddev substr sum time_bucket to_timestamp upper";

export const dialect = SQLDialect.define({ keywords, types, builtin: functions });

// DuckDB's grammar derives from PostgreSQL's.
const reserved = new Set(`${keywords} ${PostgreSQL.spec.keywords} true false null`.split(" "));

/** Quotes a name if it could be mistaken for something else. */
export const identifier = (name: string) =>
  /^[a-z_][a-z0-9_]*$/.test(name) && !reserved.has(name) ? name : `"${name.replaceAll('"', '""')}"`;

/** Completes keywords, tables, and the columns of the tables that the text mentions. */
export function complete(context: CompletionContext, tables: CatalogTable[]): CompletionResult | null {
  const { state, pos } = context;
  if (/String|Comment|Number|Quoted/.test(syntaxTree(state).resolveInner(pos, -1).name)) return null;
  const from = context.matchBefore(/[\p{L}\p{N}_]+/u)?.from ?? pos;
  if (from === pos && !context.explicit) return null;

  const options: Completion[] = [];
  const addName = (label: string, detail: string, boost: number) =>
    options.push({ label, detail, boost, apply: identifier(label) });
  const wantsTable = /\b(FROM|JOIN|INTO|TABLE|DESCRIBE)\s+$/i.test(state.sliceDoc(Math.max(from - 40, 0), from));
  const text = state.doc.toString().toLowerCase();
  const mentioned = tables.filter(({ name }) => text.includes(name));
  for (const { name } of tables) addName(name, "table", wantsTable ? 90 : 0);
  for (const { columns } of mentioned.length ? mentioned : tables.slice(0, 20)) {
    for (const { name, type } of columns) addName(name, type.slice(0, 30), 40);
  }
  for (const label of functions.split(" ")) options.push({ label, detail: "function" });
  for (const label of `${keywords} ${types}`.toUpperCase().split(" ")) options.push({ label });
  return { from, options, validFor: /^[\p{L}\p{N}_]*$/u };
}

import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { SQLDialect } from "@codemirror/lang-sql";
import { syntaxTree } from "@codemirror/language";
import type { GetSqlVocabularyResponse, SqlColumn } from "../../gen/runnel/v1/sql_pb";
import { quote } from "./templates";

/** A stream or table that the code can read. */
export interface Relation {
  name: string;
  columns: SqlColumn[];
}

export function dialectOf(vocabulary?: GetSqlVocabularyResponse) {
  const words = (list?: string[]) => list?.join(" ").toLowerCase();
  return SQLDialect.define({
    keywords: words(vocabulary?.keywords),
    types: words(vocabulary?.types),
    builtin: words(vocabulary?.functions),
    slashComments: true,
  });
}

/** Completes the word at the cursor. Names are inserted in quotes, without which they would be upper case. */
export function complete(
  context: CompletionContext,
  relations: Relation[],
  vocabulary?: GetSqlVocabularyResponse,
): CompletionResult | null {
  const { state, pos } = context;
  const node = syntaxTree(state).resolveInner(pos, -1);
  if (/String|Comment|Number/.test(node.name)) return null;
  const quoted = node.name === "QuotedIdentifier";
  const from = quoted ? node.from + 1 : (context.matchBefore(/[\p{L}\p{N}_]+/u)?.from ?? pos);
  const before = state.sliceDoc(Math.max(from - 40, 0), from);
  const member = before.endsWith(".");
  if (from === pos && !quoted && !member && !context.explicit) return null;

  const options = new Map<string, Completion>();
  const add = (option: Completion) => options.has(option.label) || options.set(option.label, option);
  const addName = (label: string, detail: string, boost: number) =>
    add({
      label,
      detail,
      boost,
      apply(view, _, start, end) {
        const from = quoted ? start - 1 : start;
        const rest = quoted ? /^[\p{L}\p{N}_]*"/u.exec(view.state.sliceDoc(end, end + 130))?.[0] : "";
        const insert = quote(label);
        view.dispatch({
          changes: { from, to: end + (rest?.length ?? 0), insert },
          selection: { anchor: from + insert.length },
          userEvent: "input.complete",
        });
      },
    });

  const wantsRelation = /\b(FROM|JOIN|INTO)\s+"?$/i.test(before);
  for (const { name, columns } of relations) {
    if (!member) addName(name, "", wantsRelation ? 90 : 0);
    for (const column of columns) addName(column.name, column.type, 40);
  }
  if (vocabulary) {
    for (const column of vocabulary.hiddenColumns) add({ label: column.name, detail: column.type });
    if (!quoted && !member) {
      for (const label of vocabulary.functions) add({ label, detail: "function" });
      for (const label of vocabulary.types) add({ label, detail: "type" });
      for (const label of vocabulary.keywords) add({ label });
    }
  }
  return { from, options: [...options.values()], validFor: /^[\p{L}\p{N}_]*$/u };
}

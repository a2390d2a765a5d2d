import { create } from "@bufbuild/protobuf";
import { useLayoutEffect, useState } from "preact/hooks";
import { account, region } from "../../api";
import { session } from "../../api/session";
import { loadMessage, storeMessage } from "../../api/stored";
import { ChartSchema, ChartType, type Chart } from "../../gen/runnel/v1/query_pb";

export type Change = (changes: Partial<Chart>) => void;

/** Holds what the user edits: a copy of a saved chart, or else a query that lasts as long as the browser tab. */
export function useDraft(saved?: Chart): [Chart, Change] {
  const key = `runnel.query/${account()}/${session.value?.user ?? ""}/${region()}`;
  const [draft, setDraft] = useState(
    () => saved ?? loadMessage(ChartSchema, key) ?? create(ChartSchema, { type: ChartType.TABLE }),
  );
  useLayoutEffect(() => {
    if (!saved) storeMessage(ChartSchema, key, draft);
  }, [draft]);
  return [draft, (changes) => setDraft((current) => ({ ...current, ...changes }))];
}

import { create, fromJsonString, toJsonString } from "@bufbuild/protobuf";
import { useLayoutEffect, useState } from "preact/hooks";
import { account, region } from "../../api";
import { session } from "../../api/session";
import { ChartSchema, ChartType, type Chart } from "../../gen/runnel/v1/query_pb";

export type Change = (changes: Partial<Chart>) => void;

/** Holds what the user edits: a copy of a saved chart, or else a query that lasts as long as the browser tab. */
export function useDraft(saved?: Chart): [Chart, Change] {
  const key = `runnel.query/${account()}/${session.value?.user ?? ""}/${region()}`;
  const [draft, setDraft] = useState(() => {
    try {
      return saved ?? fromJsonString(ChartSchema, sessionStorage.getItem(key) ?? "");
    } catch {
      return create(ChartSchema, { type: ChartType.TABLE });
    }
  });
  useLayoutEffect(() => {
    try {
      if (!saved) sessionStorage.setItem(key, toJsonString(ChartSchema, draft));
    } catch {
      // If storage is full or forbidden, the draft lasts as long as the page.
    }
  }, [draft]);
  return [draft, (changes) => setDraft((current) => ({ ...current, ...changes }))];
}

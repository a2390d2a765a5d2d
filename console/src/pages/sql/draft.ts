import { useEffect, useState } from "preact/hooks";
import { account, region } from "../../api";
import { session } from "../../api/session";
import { loadMessage, storeMessage } from "../../api/stored";
import { ApplicationSchema, type Application, type SqlDefinition } from "../../gen/runnel/v1/sql_pb";

export type Change = (changes: Partial<SqlDefinition>) => void;

const prefix = () => `runnel.sql/${account()}/${session.value?.user ?? ""}/${region()}/`;

/** Returns the IDs of the user's drafts in this region. */
export function draftIds() {
  try {
    return Object.keys(sessionStorage)
      .filter((key) => key.startsWith(prefix()))
      .map((key) => key.slice(prefix().length))
      .sort();
  } catch {
    return [];
  }
}

/**
 * Holds unsaved changes, with the version from which they began. They last as long as the browser
 * tab, so the user can leave to create a destination and come back.
 */
export function useDraft(id: string) {
  const key = prefix() + id;
  const [draft, setDraft] = useState(() => loadMessage(ApplicationSchema, key));
  const store = (next: Application | undefined) => {
    setDraft(next);
    storeMessage(ApplicationSchema, key, next);
  };
  return [draft, store] as const;
}

/** Returns the value once the user has stopped changing it. */
export function useDebounced<T>(value: T) {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 400);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

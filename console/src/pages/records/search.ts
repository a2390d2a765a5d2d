import { setParams, useLocation } from "../../app/router";

export const starts = [
  { id: "live", label: "Live" },
  { id: "newest", label: "Newest" },
  { id: "oldest", label: "Oldest" },
  { id: "time", label: "Time" },
  { id: "sequence", label: "Sequence" },
] as const;

/** What the page shows. Each member is a query parameter. */
export interface Search {
  from: (typeof starts)[number]["id"];
  /** An ISO 8601 time or a sequence number, if `from` needs one. */
  at: string;
  shard: string;
  key: string;
  text: string;
  jq: string;
}

export const noFilter = { shard: "", key: "", text: "", jq: "" };
export const isFiltered = ({ shard, key, text, jq }: Search) => !!(shard || key || text || jq);
export const isBackward = ({ from }: Search) => from === "live" || from === "newest";
export const hasStart = ({ from, at }: Search) =>
  from === "time" ? !isNaN(Date.parse(at)) : from !== "sequence" || !!at;

export const shardNumber = (id: string) => id.replace(/^shardId-0*(?=\d)/, "");
export const shardId = (text: string) => (/^\d{1,12}$/.test(text) ? `shardId-${text.padStart(12, "0")}` : text);

export function useSearch(): Search {
  const { query } = useLocation();
  const get = (name: string) => query.get(name) ?? "";
  const from = starts.find(({ id }) => id === get("from"))?.id ?? "live";
  return { from, at: get("at"), shard: shardId(get("shard")), key: get("key"), text: get("text"), jq: get("jq") };
}

export function setSearch(change: Partial<Search>) {
  setParams({ ...change, ...(change.from === "live" && { from: "" }), record: "" }, { replace: false });
}

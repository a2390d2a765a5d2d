import { useMemo, useState } from "preact/hooks";
import { useStream } from "../../api";
import { Store, useStore } from "../../app/store";
import type { BrowseRecordsRequest } from "../../gen/runnel/v1/browse_pb";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { browse } from "./data";
import { Feed, pageRecords } from "./feed";
import { hasStart, type Search } from "./search";

/** "held" is a pause that the page makes, and ends, while the user reads something. */
type Activity = "following" | "paging" | "stopped" | "held";

function startOf({ from, at }: Search, token?: Uint8Array): BrowseRecordsRequest["start"] {
  if (token) return { case: "token", value: token };
  if (from === "sequence") return { case: "sequence", value: at };
  if (from === "time") return { case: "timestampMs", value: BigInt(Date.parse(at)) };
  return from === "oldest" ? { case: "timestampMs", value: 0n } : { case: undefined };
}

/** Runs a search over the page's one server stream, which either follows or loads a page. */
export function useFeed(stream: Stream, search: Search) {
  const [run, setRun] = useState(0);
  const [, setResponses] = useState(0);
  const live = search.from === "live";
  const id = JSON.stringify([String(stream.id), search, run]);
  const [feed, activity] = useMemo(
    () => [new Feed(), new Store<Activity>(live ? "following" : "paging")] as const,
    [id],
  );
  useStore(activity);
  const follow = activity.value === "following";
  const active = hasStart(search) && (follow || activity.value === "paging");

  async function* open(signal: AbortSignal) {
    // The connection may have broken just after a page's last response.
    if (!follow && (feed.end || feed.wanted <= 0)) return;
    const start = startOf(search, follow ? feed.followToken : feed.pageToken);
    const filter = { partitionKey: search.key, text: search.text, jq: search.jq };
    yield* browse.browseRecords(
      { stream: stream.name, shard: search.shard, start, filter, follow, limit: feed.wanted },
      { signal, onHeader: (headers) => (feed.warning = headers.get("runnel-warning")) },
    );
  }

  const call = useStream(
    open,
    (response) => {
      feed.add(response);
      setResponses((n) => n + 1);
    },
    [feed, follow],
    { enabled: active },
  );

  const reload = () => setRun((n) => n + 1);
  return {
    id,
    feed,
    live,
    following: follow,
    paging: active && !follow && call.status !== "ended" && call.status !== "failed",
    status: call.status,
    error: call.error,
    reload,
    stop: () => activity.set("stopped"),
    resume: () => (feed.detached ? reload() : activity.set("following")),
    hold(on: boolean) {
      if (activity.value === (on ? "following" : "held")) activity.set(on ? "held" : "following");
    },
    more() {
      feed.wanted = pageRecords;
      feed.end = false;
      activity.set("paging");
      call.restart();
    },
  };
}

export type FeedControl = ReturnType<typeof useFeed>;

import { errorMessage } from "../../api";
import { Badge, Button, Empty, fmt, Loading, Notice } from "../../ui";
import { maxRecords } from "./feed";
import { hasStart, isBackward, isFiltered, noFilter, type Search, setSearch } from "./search";
import type { FeedControl } from "./useFeed";

interface Props {
  control: FeedControl;
  search: Search;
}

export function State({ control: { status, following, paging, live, feed } }: Pick<Props, "control">) {
  if (status === "failed") return <Badge tone="bad">Stopped</Badge>;
  if (status === "reconnecting") return <Badge tone="warn">Reconnecting</Badge>;
  if (paging) return <Badge tone="info">Searching</Badge>;
  if (!following) return live ? <Badge>Paused</Badge> : null;
  if (status !== "live") return <Badge>Connecting</Badge>;
  return (
    <Badge tone={feed.sampling ? "warn" : "ok"}>
      <i class="records-dot" />
      {feed.sampling ? "Live, sampled" : "Live"}
    </Badge>
  );
}

export function Notices({ control: { feed, status, error } }: Pick<Props, "control">) {
  return (
    <>
      {status === "reconnecting" && (
        <Notice tone="warn" title="The list will continue where it stopped">
          {errorMessage(error)}
        </Notice>
      )}
      {feed.warning && <Notice tone="warn">{feed.warning}</Notice>}
      {feed.skipped > 0 && (
        <Notice
          tone="info"
          action={
            <Button small onClick={() => setSearch({ from: "newest" })}>
              Browse without gaps
            </Button>
          }
        >
          Sampled to keep up: <span aria-live="off">{fmt.plural(feed.skipped, "record")}</span> skipped.
        </Notice>
      )}
      {feed.filterErrors > 0 && (
        <Notice tone="warn">
          The jq filter failed on <span aria-live="off">{fmt.plural(feed.filterErrors, "record")}</span>. The first
          error: {feed.filterError}
        </Notice>
      )}
    </>
  );
}

export function NoRecords({
  control: { feed, status, paging, following },
  search,
  onPut,
}: Props & { onPut: () => void }) {
  if (!hasStart(search)) {
    return (
      <Empty icon="search" title="Choose where to start">
        Enter a {search.from === "time" ? "time" : "sequence number"} above, then choose Search.
      </Empty>
    );
  }
  if (status === "failed") return <p class="table-empty">No records were read.</p>;
  if (paging || (following && !feed.started)) return <Loading />;
  if (isFiltered(search)) {
    return (
      <Empty
        icon="search"
        title={feed.end ? "No records match" : "No match so far"}
        action={<Button onClick={() => setSearch(noFilter)}>Remove the filters</Button>}
      >
        {fmt.plural(feed.scanned, "record was", "records were")} searched.{" "}
        {following && "New matches will appear here."}
      </Empty>
    );
  }
  return (
    <Empty
      icon="records"
      title={following ? "Waiting for records" : "No records"}
      action={
        <Button icon="send" onClick={onPut}>
          Put a test record
        </Button>
      }
    >
      {search.at
        ? "Nothing has arrived since this point. Try an earlier one."
        : "Start a producer, or put a record to see it here."}
    </Empty>
  );
}

export function Footer({ control: { feed, paging, more, stop }, search }: Props) {
  const backward = isBackward(search);
  if (!feed.started || (backward && feed.end && !feed.records.length)) return null;
  const reached = feed.scannedToMs > 0 && `Read ${backward ? "back" : "up"} to ${fmt.dateTime(feed.scannedToMs)}.`;
  return (
    <div class="records-bar row">
      <span class="grow muted">
        {feed.end
          ? `There are no ${backward ? "older" : "newer"} ${isFiltered(search) ? "matches" : "records"}.`
          : reached}{" "}
        {feed.trimmed && `The list keeps at most ${fmt.number(maxRecords)} records.`}
      </span>
      {paging && (
        <Button small variant="ghost" onClick={stop}>
          Stop
        </Button>
      )}
      {!(backward && feed.end) && (
        <Button small busy={paging} onClick={more}>
          {backward ? "Load older" : "Load newer"}
        </Button>
      )}
    </div>
  );
}

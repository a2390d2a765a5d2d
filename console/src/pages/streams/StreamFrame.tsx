import type { ComponentChildren } from "preact";
import { fullName, isNotFound, region, useQuery } from "../../api";
import { links, path } from "../../app/router";
import { type Stream, StreamStatus } from "../../gen/runnel/v1/stream_pb";
import { Badge, Button, Card, Empty, fmt, Loaded, Notice, Page, StatusBadge, Tabs } from "../../ui";
import { modeName, retention, streams } from "./data";
import { FullNotice, ratio, stored, useStoredSize } from "./storage";
import { HiddenRecords } from "./undo";

interface Props {
  /** The stream's plain name. */
  name: string;
  tab: string;
  actions?: ComponentChildren;
  children: (stream: Stream, refresh: () => void) => ComponentChildren;
}

/** The title and tabs that all views of a stream share. */
export function StreamFrame({ name, tab, actions, children }: Props) {
  const query = useQuery((signal) => streams.describeStream({ name: fullName(name) }, { signal }), [name], {
    every: 5000,
  });
  const size = useStoredSize(query.data?.stream)?.size;
  const crumbs = [{ label: "Streams", to: "/streams" }];
  if (isNotFound(query.error)) {
    return (
      <Page title={name} crumbs={crumbs}>
        <Card>
          <Empty icon="streams" title="Stream not found" action={<Button to="/streams">View all streams</Button>}>
            There is no stream with this name in {region()}. It may have been deleted, or be in another region.
          </Empty>
        </Card>
      </Page>
    );
  }
  const stream = query.data?.stream;
  const items = ["Traffic", "Records", "Shards", "Lineage", "Consumers", "Settings"].map((label) => {
    const id = label.toLowerCase();
    return { id, label, to: id === "traffic" ? links.stream(name) : path(["streams", name, id]) };
  });
  return (
    <Page
      title={name}
      crumbs={crumbs}
      actions={
        <>
          <Button icon="sql" to={path(["sql", "~query"], { source: `stream/${name}` })}>
            Query with SQL
          </Button>
          {actions}
        </>
      }
      badge={
        stream && (
          <>
            <StatusBadge status={StreamStatus[stream.status]} />
            {stream.protected && <Badge tone="info">Protected</Badge>}
          </>
        )
      }
      description={
        stream
          ? `${modeName(stream)} · ${fmt.plural(stream.openShards, "open shard")} · keeps records for ${retention(stream)}` +
            (size ? ` · stores ${stored(size)}` : "") +
            (size && size.uncompressedBytes > size.bytes ? `, compressed ${ratio(size)}` : "")
          : "\u00a0"
      }
    >
      <Tabs label="Stream" value={tab} items={items} />
      {stream?.stale && (
        <Notice tone="warn" title="This may be out of date">
          The node has not heard from the cluster's leader recently.
        </Notice>
      )}
      <FullNotice size={size} />
      {stream && <HiddenRecords stream={stream} onChange={query.refresh} />}
      <Loaded query={query}>{() => stream && children(stream, query.refresh)}</Loaded>
    </Page>
  );
}

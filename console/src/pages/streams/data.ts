import { useEffect, useRef } from "preact/hooks";
import { client, useQuery } from "../../api";
import { type Shard, type Stream, StreamService, StreamStatus } from "../../gen/runnel/v1/stream_pb";
import { TrafficService } from "../../gen/runnel/v1/traffic_pb";
import { fmt } from "../../ui";

export const streams = client(StreamService);
export const traffic = client(TrafficService);

export interface TabProps {
  stream: Stream;
  /** Reloads the stream after a change. */
  onChange: () => void;
}

const pageSize = 10_000;

export const isOnDemand = (stream: Stream) => stream.mode === "ON_DEMAND";
export const isActive = (stream: Stream) => stream.status === StreamStatus.ACTIVE;
export const modeName = (stream: Stream) => (isOnDemand(stream) ? "On-demand" : "Provisioned");

export const nameError = (name: string) =>
  /^[\w.-]{0,128}$/.test(name) ? undefined : "Use up to 128 letters, digits, hyphens, underscores and periods.";

export function retention({ retentionHours: hours }: { retentionHours: number }): string {
  return hours > 24 && hours % 24 === 0 ? fmt.plural(hours / 24, "day") : fmt.plural(hours, "hour");
}

export async function listStreams(signal: AbortSignal): Promise<Stream[]> {
  const all: Stream[] = [];
  for (;;) {
    const page = await streams.listStreams({ after: all.at(-1)?.name, limit: pageSize }, { signal });
    all.push(...page.streams);
    if (!page.more) return all;
  }
}

async function listShards(stream: Stream, signal: AbortSignal): Promise<Shard[]> {
  const all: Shard[] = [];
  if (stream.status === StreamStatus.CREATING || stream.status === StreamStatus.DELETING) return all;
  for (;;) {
    const page = await streams.listShards(
      { stream: stream.name, after: all.at(-1)?.index, limit: pageSize },
      { signal },
    );
    all.push(...page.shards);
    if (!page.more) return all;
  }
}

/** Loads a stream's shards. The list can be long, so it is polled rarely, and reloaded when the stream changes. */
export function useShards(stream: Stream) {
  const query = useQuery((signal) => listShards(stream, signal), [stream.id], { every: 60_000 });
  const state = `${stream.status}/${stream.openShards}`;
  const loaded = useRef(state);
  useEffect(() => {
    if (loaded.current !== state) query.refresh();
    loaded.current = state;
  }, [state]);
  return query;
}

export function useTraffic(stream: Stream) {
  return useQuery((signal) => traffic.getTraffic({ stream: stream.name }, { signal }), [stream.id], {
    every: stream.openShards > 1000 ? 5000 : 2000,
  });
}

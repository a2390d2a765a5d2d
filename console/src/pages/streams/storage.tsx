import { client, useQuery } from "../../api";
import { type Cap, CapService, type StoredSize } from "../../gen/runnel/v1/cap_pb";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { fmt, Notice } from "../../ui";

const caps = client(CapService);
const namesPerRequest = 1000;
const every = 10_000;

/** Returns the stored sizes by full name. Sizes that are unavailable, as on an older node, are missing. */
export function useStoredSizes(streams: Stream[] = []): Map<string, StoredSize> {
  const names = streams.map((s) => s.name);
  async function load(signal: AbortSignal) {
    const all: StoredSize[] = [];
    for (let i = 0; i < names.length; i += namesPerRequest) {
      all.push(...(await caps.listStreamSizes({ streams: names.slice(i, i + namesPerRequest) }, { signal })).sizes);
    }
    return all;
  }
  const query = useQuery(load, [names.join()], { every, enabled: names.length > 0 });
  return new Map(query.data?.map((size) => [size.name, size]));
}

export function useStoredSize(stream?: Stream) {
  return useQuery((signal) => caps.getStreamSize({ stream: stream?.name }, { signal }), [stream?.id], {
    every,
    enabled: !!stream,
  }).data;
}

export function stored({ bytes, partial, cap }: StoredSize): string {
  return `${partial ? "≥ " : ""}${fmt.bytes(Number(bytes))}${cap ? ` of ${fmt.bytes(Number(cap.maxBytes))}` : ""}`;
}

/** Returns the compression ratio, or nothing for an empty stream. */
export function ratio(size?: StoredSize): string | undefined {
  return size?.bytes ? `${(Number(size.uncompressedBytes) / Number(size.bytes)).toFixed(1)} to 1` : undefined;
}

export const isFull = (size?: StoredSize) => !!size?.cap && !size.cap.expire && size.bytes >= size.cap.maxBytes;

export function capText(cap?: Cap): string {
  if (!cap) return "None";
  return `${fmt.bytes(Number(cap.maxBytes))}, then ${cap.expire ? "the oldest records expire" : "puts are throttled"}`;
}

export function FullNotice({ size }: { size?: StoredSize }) {
  return isFull(size) ? (
    <Notice tone="warn" title="This stream has reached its storage cap">
      Puts are throttled until records expire, or an operator raises the cap with <code>runnel cap stream</code>.
    </Notice>
  ) : null;
}

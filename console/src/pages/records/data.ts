import { client } from "../../api";
import { type BrowsedRecord, BrowseService } from "../../gen/runnel/v1/browse_pb";
import { fmt } from "../../ui";

export const browse = client(BrowseService);

export const recordId = (record: BrowsedRecord) =>
  record.sequence + (record.aggregated ? `.${record.subSequence}` : "");
export const isCut = (record: BrowsedRecord) => record.data.length < record.size;
export const isoTime = (ms: bigint) => new Date(Number(ms)).toISOString();
export const exactTime = (ms: bigint) => fmt.dateTime(ms) + isoTime(ms).slice(-5, -1);

export async function getRecord(
  stream: string,
  id: string,
  { raw = false, signal }: { raw?: boolean; signal?: AbortSignal } = {},
) {
  const [sequence, part] = id.split(".");
  const { record } = await browse.getRecord({ stream, sequence, subSequence: Number(part) >>> 0, raw }, { signal });
  if (!record) throw new Error("The node returned no record.");
  return record;
}

/** Decodes UTF-8, or returns undefined for binary data. Data that was cut may end within a character. */
export function asText(data: Uint8Array, cut = false): string | undefined {
  if (data.some((byte) => byte < 9)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data, { stream: cut });
  } catch {
    return undefined;
  }
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Spells out the characters that would reorder the text around them. */
export const visible = (text: string) =>
  text.replace(/[\u202a-\u202e\u2066-\u2069]/g, (c) => `\\u${c.charCodeAt(0).toString(16)}`);

export const hex = (data: Uint8Array) => Array.from(data, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

export function hexDump(data: Uint8Array): string {
  const width = 8;
  const lines = [];
  for (let offset = 0; offset < data.length; offset += width) {
    const line = data.subarray(offset, offset + width);
    const ascii = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    lines.push(`${offset.toString(16).padStart(4, "0")}  ${hex(line).padEnd(3 * width)} ${ascii}`);
  }
  return lines.join("\n");
}

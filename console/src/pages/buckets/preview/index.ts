// Previews are decoded in the browser, so that no object can cost the node more than reading it.
import * as fmt from "../../../ui/format";
import { detect, expand } from "./compression";
import { FetchError, type Source, startsWith } from "./source";
import { asText, type Grid, jsonGrid } from "./text";

export interface Preview {
  summary: string[];
  warning?: string;
  grid?: Grid;
  schema?: Grid;
  text?: string;
  /** The start of the content, for the hex view. */
  bytes: Uint8Array;
}

const textBytes = 128 << 10;
const hexBytes = 4 << 10;

export async function preview(source: Source, key: string): Promise<Preview> {
  source.budget = 64 << 20;
  let bytes = await source.read(0, 2 * textBytes);
  let cut = bytes.length < source.size;
  const summary: string[] = [];
  try {
    if (startsWith(bytes, "PAR1"))
      return { ...(await (await import("./parquet")).previewParquet(source)), bytes: bytes.subarray(0, hexBytes) };
    if (startsWith(bytes, "ORC") && asText(bytes, cut) === undefined) throw new Error("the console does not read ORC");
    // Two layers are common: compressed records in a compressed object.
    for (let found; summary.length < 2 && (found = detect(bytes, key));) {
      ({ bytes, cut } = expand(found[1], bytes, 2 * textBytes, !cut));
      summary.push(found[0]);
    }
  } catch (error) {
    if (error instanceof FetchError) throw error.cause;
    return {
      summary,
      bytes: bytes.subarray(0, hexBytes),
      warning: `Cannot decode the object: ${(error as Error).message}`,
    };
  }
  cut ||= bytes.length > textBytes;
  bytes = bytes.subarray(0, textBytes);
  const text = asText(bytes, cut);
  const grid = text ? jsonGrid(text, cut) : undefined;
  summary.unshift(grid ? "JSON" : "Text");
  summary.push(`${cut ? "first " : ""}${fmt.bytes(bytes.length)}`);
  if (grid) summary.push(`${fmt.plural(grid.rows.length, "row")} in the table`);
  return { summary, text, grid, bytes: bytes.subarray(0, hexBytes) };
}

export interface Grid {
  columns: string[];
  /** A cell is undefined if its row lacks the column. */
  rows: (string | null | undefined)[][];
}

export const maxColumns = 100;

/** Returns bytes as text, or undefined if they are binary. `cut` allows half a character at the end. */
export function asText(bytes: Uint8Array, cut = false): string | undefined {
  if (bytes.some((byte) => byte < 9)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: cut });
  } catch {
    return undefined;
  }
}

export const hex = (bytes: Uint8Array) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0"));

export function hexDump(bytes: Uint8Array): string {
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, i) => {
    const line = bytes.subarray(16 * i, 16 * i + 16);
    return `${(16 * i).toString(16).padStart(8, "0")}  ${hex(line).join(" ").padEnd(47)}  ${String.fromCharCode(...line).replace(/[^ -~]/g, ".")}`;
  }).join("\n");
}

/**
 * Tabulates a sequence of JSON objects, which delivery may write without separators. It returns undefined
 * for other text. Cells are cut from the text, because parsing would round large numbers.
 */
export function jsonGrid(text: string, cut: boolean): Grid | undefined {
  const rows: Map<string, string | null>[] = [];
  let members: string[] = []; // names and values in turn
  let [depth, rowStart, from] = [0, 0, 0];
  try {
    for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|\S/g)) {
      if (depth === 0) {
        if (token !== "{") return undefined;
        [members, rowStart, from] = [[], index, index + 1];
      } else if (depth === 1 && ":,}".includes(token)) {
        members.push(text.slice(from, index).trim());
        from = index + 1;
      }
      if ("{[".includes(token)) depth++;
      else if ("}]".includes(token) && --depth === 0) {
        JSON.parse(text.slice(rowStart, index + 1));
        const values = members.map((member) => (/^["n]/.test(member) ? JSON.parse(member) : member));
        rows.push(new Map(values.flatMap((value, i) => (i % 2 ? [[values[i - 1], value]] : []))));
        if (rows.length === 1000) break;
      }
    }
  } catch {
    return undefined;
  }
  const columns = [...new Set(rows.flatMap((row) => [...row.keys()]))];
  if (columns.length === 0 || columns.length > maxColumns || (depth > 0 && !cut)) return undefined;
  return { columns, rows: rows.map((row) => columns.map((name) => row.get(name))) };
}

import { parquetMetadata, parquetSchema, type SchemaTree } from "hyparquet";
import { assembleColumn } from "hyparquet/src/assemble.js";
import { DEFAULT_PARSERS } from "hyparquet/src/convert.js";
import { getTreePath } from "hyparquet/src/schema.js";
import * as fmt from "../../../ui/format";
import { PageReader } from "./parquetPages";
import { cellText, typeName } from "./parquetValues";
import { FetchError, type Source, startsWith, viewOf } from "./source";
import { maxColumns } from "./text";

const maxRows = 100;

async function readFooter(source: Source) {
  const tail = await source.read(source.size - 8, 8);
  if (!startsWith(tail.subarray(4), "PAR1")) throw new Error("the Parquet footer is missing");
  const length = viewOf(tail).getUint32(0, true) + 8;
  if (length > 8 << 20) throw new Error("the Parquet footer is larger than 8 MiB");
  return parquetMetadata((await source.read(source.size - length, length)).buffer, { geoparquet: false });
}

/** Returns the schema and the first rows. A column that cannot be read within the limits is left out. */
export async function previewParquet(source: Source) {
  const metadata = await readFooter(source);
  const root = parquetSchema(metadata);
  const pages = new PageReader(source);

  async function readColumn(field: SchemaTree) {
    const cells: (string | null)[] = [];
    for (const group of metadata.row_groups) {
      const rows = Math.min(Number(group.num_rows), maxRows - cells.length);
      if (!(rows > 0)) continue;
      const leaves = new Map();
      for (const { meta_data: chunk } of group.columns) {
        if (chunk?.path_in_schema[0] !== field.element.name) continue;
        leaves.set(
          chunk.path_in_schema.join("."),
          await pages.readLeaf(chunk, getTreePath(root, chunk.path_in_schema), rows),
        );
      }
      cells.push(...assembleColumn(field, leaves, DEFAULT_PARSERS, 0, rows).map(cellText));
    }
    return cells;
  }

  const columns = new Map<string, (string | null)[]>();
  let warning: string | undefined;
  for (const field of root.children.slice(0, maxColumns)) {
    try {
      columns.set(field.element.name, await readColumn(field));
    } catch (error) {
      if (error instanceof FetchError) throw error;
      warning ??= `Cannot show the column ${field.element.name}: ${(error as Error).message}`.slice(0, 500);
    }
  }
  const cells = [...columns.values()];
  const rows = (cells[0] ?? []).map((_, i) => cells.map((column) => column[i]));
  const part = (shown: number, all: number | bigint, noun: string) =>
    (shown < all ? `${shown} of ` : "") + fmt.plural(all, noun);
  return {
    warning,
    summary: [
      "Parquet",
      part(rows.length, metadata.num_rows, "row"),
      part(columns.size, root.children.length, "column"),
    ],
    grid: { columns: [...columns.keys()], rows },
    schema: {
      columns: ["Column", "Type", "Repetition"],
      rows: root.children
        .slice(0, 10_000)
        .map((field) => [field.element.name, typeName(field), field.element.repetition_type?.toLowerCase()]),
    },
  };
}

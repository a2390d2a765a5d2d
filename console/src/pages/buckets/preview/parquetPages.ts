// hyparquet's own readers load whole column chunks and trust every length in them. This reader hands
// it only the pages that hold the first rows, after checking what each expands to.
import type { ColumnMetaData, DataReader, SchemaTree } from "hyparquet";
import { parquetHeader } from "hyparquet/src/column.js";
import { DEFAULT_PARSERS } from "hyparquet/src/convert.js";
import { decompressPage, readDataPage } from "hyparquet/src/datapage.js";
import { deltaBinaryUnpack } from "hyparquet/src/delta.js";
import { readRleBitPackedHybrid } from "hyparquet/src/encoding.js";
import { readPlain } from "hyparquet/src/plain.js";
import { getMaxDefinitionLevel, getMaxRepetitionLevel } from "hyparquet/src/schema.js";
import { readVarInt } from "hyparquet/src/thrift.js";
import { expand, gzip, zstd } from "./compression";
import { leafValue } from "./parquetValues";
import { type Source, viewOf } from "./source";

const maxPageBytes = 32 << 20;
const maxPageValues = 2 << 20;

const compressors = {
  GZIP: (input: Uint8Array, size: number) => expand(gzip, input, size).bytes,
  ZSTD: (input: Uint8Array, size: number) => expand(zstd, input, size).bytes,
};

const readerOf = (bytes: Uint8Array): DataReader => ({ view: viewOf(bytes), offset: 0 });

/** Throws if the runs that encode `count` values claim many more, which the decoder would produce. */
function checkRuns({ ...reader }: DataReader, width: number, count: number) {
  for (let seen = 0; width > 0 && seen < count;) {
    const header = readVarInt(reader);
    const length = header >>> 1;
    seen += header & 1 ? 8 * length : length;
    reader.offset += header & 1 ? width * length : Math.ceil(width / 8);
    if (seen > count + 4096) throw new Error("a run is longer than its page");
  }
}

/** Reads repetition or definition levels. In version 1 pages their length precedes them. */
function readLevels(reader: DataReader, max: number, count: number, length?: number) {
  const levels = new Uint8Array(count);
  const width = 32 - Math.clz32(max);
  checkRuns({ ...reader, offset: reader.offset + (length === undefined ? 4 : 0) }, width, count);
  if (max > 0) readRleBitPackedHybrid(reader, width, levels, length);
  else reader.offset += length ?? 0;
  return levels;
}

export class PageReader {
  /** What the whole preview may still use. */
  private readonly left = {
    bytes: 256 << 20,
    values: 32 << 20,
    pages: 20_000,
    "nested values": 1 << 20,
    characters: 32 << 20,
  };

  constructor(private readonly source: Source) {}

  private spend(what: keyof PageReader["left"], amount: number, most = Infinity) {
    if (!(amount >= 0 && amount <= Math.min(most, this.left[what]))) throw new Error(`it expands to too many ${what}`);
    this.left[what] -= amount;
  }

  private checkValues(bytes: Uint8Array, encoding: string, type: string, count: number) {
    const reader = readerOf(bytes);
    if (/RLE|DICTIONARY/.test(encoding)) {
      if (type === "BOOLEAN") checkRuns({ ...reader, offset: 4 }, 1, count);
      else checkRuns({ ...reader, offset: 1 }, bytes[0] ?? 0, count);
    } else if (encoding === "DELTA_BYTE_ARRAY") {
      // The lengths of the shared prefixes, then those of the suffixes.
      for (const lengths of [new Int32Array(count), new Int32Array(count)]) {
        deltaBinaryUnpack(reader, count, lengths);
        this.spend(
          "bytes",
          lengths.reduce((sum, length) => sum + Math.abs(length), 0),
          maxPageBytes,
        );
      }
    }
  }

  private async *pages(chunk: ColumnMetaData) {
    let at = Number(chunk.dictionary_page_offset || chunk.data_page_offset);
    for (const end = at + Number(chunk.total_compressed_size); at < end;) {
      const reader = readerOf(await this.source.read(at, Math.min(end - at, 32 << 10)));
      const header = parquetHeader(reader);
      const count =
        (header.data_page_header_v2 ?? header.data_page_header ?? header.dictionary_page_header)?.num_values ?? 0;
      this.spend("pages", 1);
      this.spend("values", count, maxPageValues);
      this.spend("bytes", Math.max(header.uncompressed_page_size, header.compressed_page_size), maxPageBytes);
      const stored = await this.source.read(at + reader.offset, header.compressed_page_size);
      at += reader.offset + stored.length;

      // Version 2 keeps the levels outside the compressed part.
      const v2 = header.data_page_header_v2;
      const levels = stored.subarray(0, v2 ? v2.repetition_levels_byte_length + v2.definition_levels_byte_length : 0);
      const size = header.uncompressed_page_size - levels.length;
      const codec = v2?.is_compressed === false ? "UNCOMPRESSED" : chunk.codec;
      const body = size ? decompressPage(stored.subarray(levels.length), size, codec, compressors) : new Uint8Array();
      yield { count, v2, levels, body, encoding: (v2 ?? header.data_page_header)?.encoding };
    }
  }

  /** Returns the values and levels of the first rows of a column chunk. */
  async readLeaf(chunk: ColumnMetaData, schemaPath: SchemaTree[], rows: number) {
    if (schemaPath.length > 32) throw new Error("it is nested too deeply");
    if (schemaPath.some((node) => node.element.logical_type?.type === "VARIANT")) throw new Error("it is a variant");
    const { element } = schemaPath.at(-1)!;
    const [maxRepetition, maxDefinition] = [getMaxRepetitionLevel(schemaPath), getMaxDefinitionLevel(schemaPath)];
    // With an empty path, the decoder expects values without levels.
    const decoder = { ...chunk, element, schemaPath: [], pathInSchema: [], parsers: DEFAULT_PARSERS };
    const kept: unknown[] = [];
    const leaf = { skipped: 0, data: [kept], repetitionLevels: [] as number[], definitionLevels: [] as number[] };
    let dictionary: ArrayLike<unknown> = [];

    for await (const { count, v2, levels, body, encoding } of this.pages(chunk)) {
      if (!encoding) {
        dictionary = readPlain(readerOf(body), chunk.type, count, element.type_length);
        continue;
      }
      const reader = readerOf(v2 ? levels : body);
      const repetitions = readLevels(reader, maxRepetition, count, v2?.repetition_levels_byte_length);
      const definitions = readLevels(reader, maxDefinition, count, v2?.definition_levels_byte_length);
      const present = definitions.reduce((sum, level) => sum + Number(level === maxDefinition), 0);
      const encoded = v2 ? body : body.subarray(reader.offset);
      if (present) this.checkValues(encoded, encoding, chunk.type, present);
      const header = {
        num_values: present,
        encoding,
        definition_level_encoding: "RLE",
        repetition_level_encoding: "RLE",
      } as const;
      const values = present ? readDataPage(encoded, header, decoder).dataPage : [];

      for (let i = 0, next = 0; i < count; i++) {
        if (repetitions[i] === 0 && rows-- === 0) return leaf;
        this.spend("nested values", 1);
        leaf.repetitionLevels.push(repetitions[i]!);
        leaf.definitionLevels.push(definitions[i]!);
        if (definitions[i] !== maxDefinition) continue;
        const stored = values[next++];
        const value = leafValue(encoding.endsWith("DICTIONARY") ? dictionary[stored] : stored, decoder);
        this.spend("characters", String(value).length);
        kept.push(value);
      }
      if (rows === 0 && maxRepetition === 0) break; // only a list can continue on the next page
    }
    if (rows > 0) throw new Error("it has fewer rows than the footer says");
    return leaf;
  }
}

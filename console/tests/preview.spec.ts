import { expect, test } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { preview } from "../src/pages/buckets/preview";
import { Source } from "../src/pages/buckets/preview/source";

async function previewOf(content: Uint8Array) {
  let reads = 0;
  const source = new Source(content.length, async (offset) => {
    reads++;
    return content.subarray(offset, offset + (256 << 10));
  });
  return { ...(await preview(source, "key")), reads };
}

test("JSON needs no separators and keeps its digits", async () => {
  const members = ['{"a":12345678901234567890,"b":"}\\""}', '{"b":null,"c":[{"d":1}]}\n{}'];
  const { grid } = await previewOf(gzipSync(Buffer.concat(members.map((text) => gzipSync(text)))));
  expect(grid?.rows).toEqual([
    ["12345678901234567890", '}"', undefined],
    [undefined, null, '[{"d":1}]'],
    [undefined, undefined, undefined],
  ]);
  for (const text of ["", '{"a":1} and more', '{"a":1}{"a":', "{a:1}"])
    expect(await previewOf(Buffer.from(text))).toMatchObject({ text, grid: undefined });
});

test("compressed objects are expanded only as far as they are shown", async () => {
  const bomb = Buffer.concat(Array(1000).fill(gzipSync("0".repeat(8 << 20))));
  expect(await previewOf(bomb)).toMatchObject({ text: "0".repeat(128 << 10), reads: 1 });
  expect((await previewOf(bomb.subarray(0, 60))).warning).toContain("Cannot decode");
  expect((await previewOf(Buffer.from("28b52ffd00a00b000030", "hex"))).warning).toContain("window is larger");
});

test.describe("files from pyarrow", () => {
  const python = process.env.RUNNEL_PYARROW;
  test.skip(!python, "set RUNNEL_PYARROW to a Python with pyarrow");
  let directory: string;
  const file = (name: string) => readFileSync(join(directory, name));
  test.beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "runnel-parquet-"));
    execFileSync(python!, [join(import.meta.dirname, "testdata/parquet_files.py"), directory]);
  });
  test.afterAll(() => rmSync(directory, { recursive: true }));

  test("values are exact in every layout", async () => {
    const values = [
      "18446744073709551615",
      "日本語",
      "true",
      "0.1",
      "-12345678901234567890.05",
      "2024-02-29",
      "2023-11-14T22:13:20.123456789Z",
      "0x00ff",
      "[[1,null],[]]",
      '{"a":1}',
      '{"x":9007199254740993,"y":["z"]}',
    ];
    const rows = Array.from({ length: 100 }, (_, n) => [String(n), ...values.map((value) => (n % 2 ? null : value))]);
    for (const name of ["snappy", "gzip-groups", "zstd-v2", "small-pages", "delta"]) {
      const { warning, grid } = await previewOf(file(name));
      expect(warning, name).toBeUndefined();
      expect(grid?.rows, name).toEqual(rows);
    }
    expect((await previewOf(file("empty"))).schema?.rows).toContainEqual(["map", "map<string,int_8>", "optional"]);
    expect((await previewOf(file("brotli"))).warning).toContain("BROTLI");
  });

  test("size and compression do not raise the cost", async () => {
    const large = await previewOf(file("large"));
    expect(large.summary).toContain("100 of 300,000 rows");
    expect(large.reads).toBeLessThan(10);
    for (const name of ["huge-page", "huge-prefixes"])
      expect(await previewOf(file(name))).toMatchObject({
        warning: expect.stringContaining("too many bytes"),
        grid: { columns: ["n"] },
      });
    expect(await previewOf(file("zeros.zst"))).toMatchObject({ text: "0".repeat(128 << 10), reads: 1 });
  });

  test("corrupt lengths give a warning", async () => {
    const warnings: (string | undefined)[] = [];
    for (const intact of [file("snappy"), file("delta")]) {
      for (let at = 4; at < intact.length - 5; at += process.env.RUNNEL_FULL ? 3 : 41) {
        const corrupt = Buffer.from(intact);
        corrupt.set([0xfe, 0xff, 0xff, 0xff, 0x07], at); // a varint of about 2^31
        const { warning, grid } = await previewOf(corrupt);
        expect(warning ?? grid).toBeDefined();
        warnings.push(warning);
      }
    }
    expect(warnings.join()).toContain("Cannot show the column");
  });
});

// Tests of functions that need no browser.
import { expect, test } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { shellQuote, toCsv } from "../src/ui/export";
import * as fmt from "../src/ui/format";
import { layoutJson } from "../src/ui/json";
import { hostile } from "./support/hostile";

test("CSV cells are never formulas", () => {
  expect(toCsv([["=1", "+1", "-1+2", "@a", " =1", "\t1"]])).toBe(`'=1,'+1,'-1+2,'@a,' =1,"'\t1"\r\n`);
  expect(toCsv([[-1.5, 2n, null, 'a,"b"\n']])).toBe(`-1.5,2,,"a,""b""\n"\r\n`);
});

test("bash reads a quoted argument back unchanged", () => {
  const texts = [...Object.values(hostile), "", "~", "*", "a\n'\\!\x1b[0m\u0085b"];
  const command = `printf '%s\\0' ${texts.map(shellQuote).join(" ")}`;
  expect(command).not.toMatch(/\p{Cc}/u);
  expect(execFileSync("bash", ["-c", command], { encoding: "utf8" }).split("\0")).toEqual([...texts, ""]);
});

test("JSON is indented without changing its values", () => {
  const indent = (json: string) =>
    layoutJson(json)
      ?.map(({ text }) => text)
      .join("");
  const value = { ...hostile, nested: [[], {}, [null, true, -1e-9, { "{": "]," }]] };
  expect(indent(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2));
  expect(indent(`{"2":12345678901234567890,"1":1.0,"1":0}`)).toBe(
    `{\n  "2": 12345678901234567890,\n  "1": 1.0,\n  "1": 0\n}`,
  );
  expect(indent("{broken")).toBeUndefined();
  expect(indent("[".repeat(2000) + "]".repeat(2000))?.length).toBeLessThan(200_000);
});

test("figures round into the next unit", () => {
  expect([0, 1023, 1023.9, 1536n, undefined].map(fmt.bytes)).toEqual(["0 B", "1,023 B", "1 KiB", "1.5 KiB", "–"]);
  expect([0, 12, 999.9, 59_900, 12_000_000, 86_400_000].map(fmt.duration)).toEqual([
    "0 s",
    "12 ms",
    "1 s",
    "1 min",
    "3 h 20 min",
    "1 d",
  ]);
  expect(fmt.number(2n ** 63n)).toBe("9,223,372,036,854,775,808");
});

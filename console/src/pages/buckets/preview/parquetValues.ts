import type { SchemaTree } from "hyparquet";
import { convert } from "hyparquet/src/convert.js";
import { asText, hex } from "./text";

const maxCell = 2000;

function decimal(stored: unknown, scale: number) {
  if (scale > 100 || (stored instanceof Uint8Array && stored.length > 64)) throw new Error("a decimal is too long");
  const n =
    stored instanceof Uint8Array
      ? BigInt.asIntN(8 * stored.length, BigInt(`0x0${hex(stored).join("")}`))
      : BigInt(stored as number);
  const digits = String(n < 0 ? -n : n).padStart(scale + 1, "0");
  return (n < 0 ? "-" : "") + (scale > 0 ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits);
}

const timestamp = (digits: number, zone: string) => (ticks: bigint) => {
  const unit = 10n ** BigInt(digits);
  const fraction = ((ticks % unit) + unit) % unit;
  const seconds = new Date(1000 * Number((ticks - fraction) / unit)).toJSON()?.slice(0, -5);
  return seconds ? seconds + `.${String(fraction).padStart(digits, "0")}`.replace(/\.?0+$/, "") + zone : ticks;
};

/** Converts a stored value to a short scalar. Decimals and timestamps keep all their digits. */
export function leafValue(stored: unknown, decoder: Parameters<typeof convert>[1]): unknown {
  const { logical_type: logical, converted_type: converted, scale = 0, type } = decoder.element;
  if (logical?.type === "DECIMAL") return decimal(stored, logical.scale);
  if (converted === "DECIMAL") return decimal(stored, scale);
  if (converted === "UINT_64") return BigInt.asUintN(64, stored as bigint);
  if (type === "FLOAT")
    return (
      [6, 7, 8, 9]
        .map((n) => Number((stored as number).toPrecision(n)))
        .find((short) => Math.fround(short) === stored) ?? stored
    );
  if (
    stored instanceof Uint8Array &&
    !(stored.length <= 16 && (logical?.type === "UUID" || logical?.type === "FLOAT16"))
  ) {
    const [start, cut] = [stored.subarray(0, maxCell), stored.length > maxCell];
    return (asText(start, cut) ?? `0x${hex(start).join("")}`) + (cut ? "…" : "");
  }
  const zone = logical?.type === "TIMESTAMP" && !logical.isAdjustedToUTC ? "" : "Z";
  const parsers = {
    ...decoder.parsers,
    timestampFromMilliseconds: timestamp(3, zone),
    timestampFromMicroseconds: timestamp(6, zone),
    timestampFromNanoseconds: timestamp(9, zone),
    dateFromDays: (days: number) => new Date(days * 86_400_000).toJSON()?.split("T")[0] ?? days,
  };
  return convert([stored], { ...decoder, parsers })[0];
}

/** Returns an assembled value as text, with JSON's syntax for lists, maps and structs. */
export function cellText(value: unknown): string | null {
  if (value == null) return null;
  if (typeof value !== "object") return String(value);
  let text = "";
  function write(part: unknown) {
    if (part == null || typeof part !== "object") {
      text += typeof part === "string" ? JSON.stringify(part) : String(part ?? null);
      return;
    }
    const list = Array.isArray(part);
    text += list ? "[" : "{";
    Object.entries(part).every(([name, member], i) => {
      text += (i ? "," : "") + (list ? "" : `${JSON.stringify(name.slice(0, maxCell))}:`);
      write(member);
      return text.length <= maxCell;
    });
    text += list ? "]" : "}";
  }
  write(value);
  return text.length > maxCell ? `${text.slice(0, maxCell)}…` : text;
}

export function typeName({ element, children }: SchemaTree): string {
  const logical = element.logical_type?.type;
  const name = (
    (logical === "INTEGER" ? undefined : logical) ??
    element.converted_type ??
    element.type ??
    "struct"
  ).toLowerCase();
  if (name === "decimal") return `decimal(${element.precision},${element.scale ?? 0})`;
  if (!children[0]) return name;
  const members =
    name === "struct"
      ? children.map((child) => `${child.element.name}:${typeName(child)}`)
      : (children[0].children.length ? children[0].children : children).map(typeName);
  return `${name}<${members.join()}>`.slice(0, maxCell);
}

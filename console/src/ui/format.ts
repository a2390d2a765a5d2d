type Numeric = number | bigint | null | undefined;

/** Makes a formatter accept bigint, and show a dash for a missing value. */
const formatter = (format: (n: number) => string) => (value: Numeric) =>
  value == null || !Number.isFinite(Number(value)) ? "–" : format(Number(value));

const full = new Intl.NumberFormat("en", { maximumFractionDigits: 2 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const rounded = (n: number) => full.format(Number(n.toFixed(Math.abs(n) < 1 ? 2 : Math.abs(n) < 100 ? 1 : 0)));
const pad = (n: number) => String(n).padStart(2, "0");

export const number = (value: Numeric) => (value == null || Number.isNaN(value) ? "–" : full.format(value));
export const compact = formatter((n) => (Math.abs(n) < 1000 ? rounded(n) : short.format(n)));
export const rate = formatter((n) => `${compact(n)}/s`);
export const percent = formatter((n) => (n > 0 && n < 0.005 ? "<1%" : `${Math.round(n * 100)}%`));

/** For example "1 shard" or "2 shards". */
export const plural = (n: number | bigint, one: string, many = `${one}s`) =>
  `${number(n)} ${Number(n) === 1 ? one : many}`;

export const bytes = formatter((n) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; Math.abs(n) >= 1023.5 && unit < units.length - 1; unit++) n /= 1024;
  return `${rounded(n)} ${units[unit]}`;
});
export const byteRate = formatter((n) => `${bytes(n)}/s`);

/** Formats milliseconds with at most two units, as in "3 h 20 min". */
export const duration = formatter((ms) => {
  if (ms > 0 && ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${rounded(Math.max(ms, 0) / 1000)} s`;
  const s = Math.round(ms / 1000);
  const parts = [
    `${Math.floor(s / 86400)} d`,
    `${Math.floor(s / 3600) % 24} h`,
    `${Math.floor(s / 60) % 60} min`,
    `${s % 60} s`,
  ];
  const nonzero = (part: string) => !part.startsWith("0");
  return parts.slice(parts.findIndex(nonzero)).slice(0, 2).filter(nonzero).join(" ");
});

/** The API uses 0 for a time that is not set. */
const instant = (format: (date: Date) => string) => formatter((ms) => (ms ? format(new Date(ms)) : "–"));

export const ago = instant((date) => {
  const elapsed = Math.floor((Date.now() - date.getTime()) / 1000) * 1000;
  return elapsed < 2000 ? "just now" : `${duration(elapsed).split(" ", 2).join(" ")} ago`;
});

/** Times are in the browser's time zone. */
export const time = instant((d) => `${pad(d.getHours())}:${pad(d.getMinutes())}:${pad(d.getSeconds())}`);
export const dateTime = instant(
  (d) => `${d.getFullYear()}-${pad(d.getMonth() + 1)}-${pad(d.getDate())} ${time(d.getTime())}`,
);

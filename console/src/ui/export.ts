/** Saves data as a file. The type is always opaque, so a browser never renders it in the console's origin. */
export function download(name: string, data: string | Uint8Array | Blob | (string | Uint8Array | Blob)[]) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([data].flat() as BlobPart[], { type: "application/octet-stream" }));
  link.download = name.replace(/[/\\\p{Cc}\p{Cf}]/gu, "_");
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

type Rows = readonly (readonly unknown[])[];

function csvCell(value: unknown): string {
  let text = String(value ?? "");
  // Spreadsheets evaluate such cells even in quotes. A negative number is harmless.
  if (/^([\t\r\n]|\s*[=+\-@＝＋－＠])/.test(text) && !/^-\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text)) text = `'${text}`;
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Encodes rows as RFC 4180 CSV. A cell that would be a formula gets a leading apostrophe. */
export const toCsv = (rows: Rows) => rows.map((row) => row.map(csvCell).join(",") + "\r\n").join("");

/** Saves rows as CSV. The first row is the header. */
export const downloadCsv = (name: string, rows: Rows) => download(name, toCsv(rows));

/** Quotes one argument for bash or zsh. Control characters are escaped, because a terminal acts on pasted ones. */
export function shellQuote(text: string): string {
  if (/^[\w@%+:,./-]+$/.test(text)) return text;
  if (!/\p{Cc}/u.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${text
    .replace(/['\\]/g, "\\$&")
    .replaceAll("!", "\\x21")
    .replace(/\p{Cc}/gu, (c) => encodeURIComponent(c).replaceAll("%", "\\x"))}'`;
}

export async function copyText(text: string) {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // The Clipboard API is missing over plain HTTP to another machine.
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  if (!copied) throw new Error("The browser does not allow copying here. Select the text and copy it.");
}

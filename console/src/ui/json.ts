export interface Token {
  text: string;
  kind?: "key" | "string" | "number" | "keyword";
}

// Deeper levels are not indented further, so the output stays linear in the input.
const maxIndent = 20;

/**
 * Indents and classifies JSON text, or returns undefined if it is not JSON. It works on the text
 * because parsing would round large numbers, reorder keys and drop repeated ones.
 */
export function layoutJson(json: string): Token[] | undefined {
  try {
    JSON.parse(json);
  } catch {
    return undefined;
  }
  const parts = json.match(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g) ?? [];
  let depth = 0;
  const newline = (change: number) => "\n" + "  ".repeat(Math.min((depth += change), maxIndent));
  return parts.map((text, i): Token => {
    if (text === "{" || text === "[") return { text: text + newline(1) };
    if (text === "}" || text === "]") return { text: newline(-1) + text };
    if (text === ",") return { text: text + newline(0) };
    if (text === ":") return { text: ": " };
    if (text.startsWith('"')) return { text, kind: parts[i + 1] === ":" ? "key" : "string" };
    if (/^[{[]/.test(text)) return { text: text.replace(/\s/g, "") };
    return { text, kind: /^[tfn]/.test(text) ? "keyword" : "number" };
  });
}

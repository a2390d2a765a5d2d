import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Button } from "./button";
import { copyText } from "./export";
import { number } from "./format";
import { layoutJson } from "./json";

// Larger documents would stall the page.
const maxCharacters = 200_000;
const maxColouredTokens = 10_000;

/** Copies text. It is an icon unless it has children. */
export function CopyButton({
  text,
  label = "Copy",
  children,
}: {
  text: string | (() => string);
  label?: string;
  children?: ComponentChildren;
}) {
  const [copied, setCopied] = useState(false);
  async function copy() {
    await copyText(typeof text === "string" ? text : text());
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  }
  return (
    <>
      <Button
        small
        variant={children ? undefined : "ghost"}
        icon={copied ? "check" : "copy"}
        label={children ? undefined : label}
        onClick={copy}
      >
        {children}
      </Button>
      <span class="sr-only" aria-live="polite">
        {copied && "Copied"}
      </span>
    </>
  );
}

/** Shows text with a copy button. Children, if any, are shown in place of the text. */
export function CodeBlock({
  text,
  wrap = true,
  children,
}: {
  text: string;
  wrap?: boolean;
  children?: ComponentChildren;
}) {
  return (
    <div class="code" data-wrap={wrap}>
      <pre tabIndex={0}>{children ?? text.slice(0, maxCharacters)}</pre>
      <CopyButton text={text} />
      {text.length > maxCharacters && (
        <p class="muted">
          Showing the first {number(maxCharacters)} of {number(text.length)} characters. Copy to get them all.
        </p>
      )}
    </div>
  );
}

/** Shows indented JSON. Text that is not JSON is shown unchanged. */
export function JsonView({ text, value }: { text?: string; value?: unknown }) {
  const json = text ?? JSON.stringify(value ?? null, (_, v: unknown) => (typeof v === "bigint" ? String(v) : v));
  const content = useMemo(() => {
    const tokens = json.length <= maxCharacters ? layoutJson(json) : undefined;
    if (tokens && tokens.length > maxColouredTokens) return tokens.map((token) => token.text).join("");
    return tokens?.map((token) => (token.kind ? <span class={`code-${token.kind}`}>{token.text}</span> : token.text));
  }, [json]);
  return <CodeBlock text={json}>{content}</CodeBlock>;
}

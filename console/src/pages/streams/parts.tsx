import type { Query } from "../../api";
import { Badge, ErrorNotice, fmt, Meter, Notice } from "../../ui";
import type { ShardState } from "./shards";

const tones = { Closed: "neutral", Open: "ok", Hot: "warn", Throttled: "bad" } as const;

export function StateBadge({ state }: { state: ShardState }) {
  return <Badge tone={tones[state]}>{state}</Badge>;
}

export function WriteLoad({ load, state = "Open" }: { load: number; state?: ShardState }) {
  return (
    <span class="streams-load">
      <Meter label="Write load" value={Math.min(load, 1)} tone={state === "Open" ? undefined : tones[state]} />
      <span>{fmt.percent(load)}</span>
    </span>
  );
}

/** Formats an amount, and dims zero so that the busy rows of a table stand out. */
export function amount(value: number | undefined, format: (n: number) => string) {
  return value ? format(value) : <span class="muted">–</span>;
}

/** Says why the rates on a page are old or incomplete, if they are. */
export function TrafficGaps({ query }: { query: Query<{ missingNodes: string[] }> }) {
  if (query.error) return <ErrorNotice error={query.error} retry={query.refresh} />;
  if (!query.data?.missingNodes.length) return null;
  return (
    <Notice tone="warn" title="Rates may be too low">
      They do not include {query.data.missingNodes.join(", ")}, which did not respond.
    </Notice>
  );
}

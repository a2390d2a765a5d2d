import { useLayoutEffect, useState } from "preact/hooks";
import { Button, Field, fmt, Input, Segmented } from "../../ui";
import { isFiltered, noFilter, type Search, setSearch, shardId, shardNumber, starts } from "./search";

const localTime = (ms: number) => (ms ? fmt.dateTime(ms).replace(" ", "T") : "");
const toDraft = (search: Search): Search => ({
  ...search,
  shard: shardNumber(search.shard),
  at: search.from === "time" ? localTime(Date.parse(search.at)) : search.at,
});

export function SearchForm({ search, jqError, onRepeat }: { search: Search; jqError?: string; onRepeat: () => void }) {
  const [draft, setDraft] = useState(toDraft(search));
  const applied = JSON.stringify(search);
  useLayoutEffect(() => setDraft(toDraft(search)), [applied]);
  const bind = (name: keyof Search) => ({
    value: draft[name],
    onValue: (value: string) => setDraft((old) => ({ ...old, [name]: value })),
  });

  function apply(form: Search) {
    const next = {
      ...form,
      at: form.from === "time" ? (new Date(form.at).toJSON() ?? "") : form.at.trim(),
      shard: shardId(form.shard.trim()),
    };
    if (JSON.stringify(next) === applied) onRepeat();
    else setSearch(next);
  }

  function startFrom(from: Search["from"]) {
    const suggested = from === "time" ? localTime(Date.now() - 15 * 60_000) : "";
    if (from === draft.from) apply(draft);
    // Most sequence numbers name their shard, which an earlier choice would contradict.
    else apply({ ...draft, from, at: suggested, shard: from === "sequence" ? "" : draft.shard });
  }

  return (
    <form
      class="records-search"
      role="search"
      aria-label="Records"
      onSubmit={(event) => {
        event.preventDefault();
        apply(draft);
      }}
    >
      <div class="row">
        <Segmented label="Start from" value={search.from} items={starts} onChange={startFrom} />
        {draft.from === "time" && (
          <Input label="Start time" type="datetime-local" step={1} required class="records-time" {...bind("at")} />
        )}
        {draft.from === "time" && <span class="muted">{Intl.DateTimeFormat().resolvedOptions().timeZone}</span>}
        {draft.from === "sequence" && (
          <Input
            label="Sequence number"
            placeholder="Paste a sequence number"
            mono
            required
            class="records-sequence"
            {...bind("at")}
          />
        )}
      </div>
      <div class="records-filters">
        <Field label="jq filter" error={jqError}>
          <Input mono placeholder='.total > 100 and .status == "paid"' {...bind("jq")} />
        </Field>
        <Field label="Contains">
          <Input placeholder="Any text" {...bind("text")} />
        </Field>
        <Field label="Key equals">
          <Input placeholder="Any key" {...bind("key")} />
        </Field>
        <Field label="Shard">
          <Input placeholder="All" inputMode="numeric" {...bind("shard")} />
        </Field>
        <div class="row">
          <Button type="submit" icon="search">
            Search
          </Button>
          {isFiltered(search) && (
            <Button variant="ghost" onClick={() => setSearch(noFilter)}>
              Clear
            </Button>
          )}
        </div>
      </div>
    </form>
  );
}

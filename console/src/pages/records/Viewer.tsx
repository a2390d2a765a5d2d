import { useRef, useState } from "preact/hooks";
import { errorMessage } from "../../api";
import { useParam } from "../../app/router";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { Button, Card, ErrorNotice, fmt } from "../../ui";
import { ExportDialog } from "./ExportDialog";
import { type Draft, draftOf, example, PutDialog } from "./PutDialog";
import { RecordPanel } from "./RecordPanel";
import { RecordTable } from "./RecordTable";
import { isBackward, isFiltered, useSearch } from "./search";
import { SearchForm } from "./SearchForm";
import { Footer, NoRecords, Notices, State } from "./status";
import { useFeed } from "./useFeed";

export function Viewer({ stream }: { stream: Stream }) {
  const search = useSearch();
  const control = useFeed(stream, search);
  const { feed, following } = control;
  const [selected, setSelected] = useParam("record");
  const [draft, setDraft] = useState<Draft>();
  const [exporting, setExporting] = useState(false);
  const lastPut = useRef(example);
  const list = useRef<HTMLDivElement>(null);
  const scroller = () => list.current?.querySelector(".table");
  const failure = control.status === "failed" ? control.error : undefined;
  const jqError = failure && /^jq filter: (.*)/s.exec(errorMessage(failure))?.[1];
  const openPut = () => setDraft(lastPut.current);

  // Rows must not move while the user reads them.
  const holdWhileReading = (id: string) => control.hold(!!id || (scroller()?.scrollTop ?? 0) > 0);

  // In a fast tail, a row would be gone before the button is released.
  const holdForClick = (event: PointerEvent) => (event.target as Element).closest("tbody") && control.hold(true);

  function select(id: string) {
    if (!id) list.current?.querySelector<HTMLElement>("tr[aria-current]")?.focus();
    setSelected(id);
    holdWhileReading(id);
  }

  function resume() {
    setSelected("");
    scroller()?.scrollTo({ top: 0 });
    control.resume();
  }

  function afterPut(put: Draft) {
    lastPut.current = put;
    if (control.live) resume();
    else if (isBackward(search)) control.reload();
    else if (feed.end) control.more();
  }

  return (
    <>
      <SearchForm search={search} jqError={jqError} onRepeat={control.reload} />
      <div class="records-split" onKeyDown={(event) => event.key === "Escape" && selected && select("")}>
        <Card flush>
          <div class="records-bar row">
            <span role="status" aria-label="Reading">
              <State control={control} />
            </span>
            <span class="grow muted">
              {isFiltered(search)
                ? `${fmt.plural(feed.matched, "match", "matches")} in ${fmt.plural(feed.scanned, "record")}`
                : fmt.plural(feed.records.length, "record")}
              {!selected && (isBackward(search) ? ", newest first" : ", oldest first")}
            </span>
            <div class="row">
              {control.live && (
                <Button small icon={following ? "pause" : "play"} onClick={following ? control.stop : resume}>
                  {following ? "Pause" : "Resume"}
                </Button>
              )}
              <Button small icon="download" onClick={() => setExporting(true)}>
                Export
              </Button>
              <Button small variant="primary" icon="send" onClick={openPut}>
                Put record
              </Button>
            </div>
          </div>
          {!jqError && <ErrorNotice error={failure} retry={control.reload} />}
          <Notices control={control} />
          <div
            ref={list}
            class="records-list"
            onPointerDown={holdForClick}
            onScrollCapture={() => holdWhileReading(selected)}
          >
            <RecordTable
              key={control.id}
              records={feed.records}
              selected={selected}
              onSelect={select}
              empty={<NoRecords control={control} search={search} onPut={openPut} />}
            />
          </div>
          <Footer control={control} search={search} />
        </Card>
        {selected && (
          <RecordPanel
            stream={stream.name}
            id={selected}
            records={feed.records}
            onSelect={select}
            onEdit={(record) => setDraft(draftOf(record))}
          />
        )}
      </div>
      {draft && <PutDialog stream={stream.name} initial={draft} onPut={afterPut} onClose={() => setDraft(undefined)} />}
      {exporting && (
        <ExportDialog stream={stream.name} search={search} feed={feed} onClose={() => setExporting(false)} />
      )}
    </>
  );
}

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useQuery } from "../../api";
import { useParam } from "../../app/router";
import { Button, Card, download, Empty, fmt, Loaded, Notice, SearchInput } from "../../ui";
import { exactTime, isoTime, visible } from "../records/data";
import { functions, target } from "./api";

const keptLines = 1000;
const runnerLine = /^(START|END|REPORT) RequestId: /;

interface Line {
  key: number;
  timeMs: bigint;
  requestId: string;
  text: string;
}

function useOutput(name: string, enabled: boolean) {
  const kept = useRef<{ lines: Line[]; cursor?: Uint8Array }>({ lines: [] });
  async function poll(signal: AbortSignal) {
    const { lines, cursor } = kept.current;
    const page = await functions.getFunctionLogs({ ...target(name), cursor, limit: keptLines }, { signal });
    signal.throwIfAborted();
    const gap =
      cursor && page.omitted
        ? page.lines.slice(0, 1).map(({ timeMs }) => ({ timeMs, requestId: "", text: "[Some lines were skipped.]" }))
        : [];
    const first = (lines.at(-1)?.key ?? 0) + 1;
    const added = [...gap, ...page.lines].map((line, i) => ({ ...line, key: first + i }));
    kept.current = { lines: [...lines, ...added].slice(-keptLines), cursor: page.cursor };
    return { lines: kept.current.lines, unreachable: page.unreachableNodes };
  }
  return useQuery(poll, [name], { every: 1000, enabled });
}

export function Output({ name }: { name: string }) {
  const [live, setLive] = useState(true);
  const [filter, setFilter] = useParam("q");
  const query = useOutput(name, live);
  const lines = (query.data?.lines ?? []).filter(
    (line) => line.requestId === filter || line.text.toLowerCase().includes(filter.toLowerCase()),
  );
  const save = () => download(`${name}.log`, lines.map((line) => `${isoTime(line.timeMs)} ${line.text}\n`).join(""));
  const actions = query.data && (
    <>
      <SearchInput label="Text or request ID" value={filter} onValue={setFilter} />
      <Button icon={live ? "pause" : "play"} onClick={() => setLive(!live)}>
        {live ? "Pause" : "Resume"}
      </Button>
      <Button icon="download" label="Download output" disabled={!lines.length} onClick={save} />
    </>
  );
  return (
    <Card title="Output" description={`The last ${fmt.number(keptLines)} lines from all nodes.`} actions={actions}>
      <Loaded query={query}>
        {({ unreachable }) => (
          <>
            {unreachable.length > 0 && (
              <Notice tone="warn">
                New output is missing from {fmt.plural(unreachable.length, "unreachable node")}.
              </Notice>
            )}
            {lines.length ? (
              <Lines lines={lines} />
            ) : (
              <Empty icon="terminal" title={filter ? "No line matches" : "No output yet"}>
                What the function prints appears here, until its node restarts.
              </Empty>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

/** Stays at the newest line unless the user has scrolled away from it. */
function Lines({ lines }: { lines: Line[] }) {
  const box = useRef<HTMLDivElement>(null);
  const atEnd = useRef(true);
  useLayoutEffect(() => {
    if (atEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [lines.length, lines.at(-1)?.key]);
  return (
    <div
      ref={box}
      class="functions-output mono"
      role="log"
      aria-label="Output"
      aria-live="off"
      tabIndex={0}
      onScroll={({ currentTarget: e }) => (atEnd.current = e.scrollHeight - e.scrollTop - e.clientHeight < 20)}
    >
      {lines.map(({ key, timeMs, text }) => (
        <div key={key}>
          <time class="muted" title={exactTime(timeMs)}>
            {exactTime(timeMs).split(" ")[1]}
          </time>
          <span class={runnerLine.test(text) ? "muted" : undefined}>{visible(text)}</span>
        </div>
      ))}
    </div>
  );
}

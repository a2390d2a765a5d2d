import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { region, useStream } from "../../api";
import {
  SqlPosition_Kind as Position,
  SqlRowtime,
  type PreviewSqlResponse,
  type SqlDefinition,
  type SqlDiagnostic,
  type SqlProgress,
  type SqlStream,
  type TailApplicationResponse,
} from "../../gen/runnel/v1/sql_pb";
import { RowLog } from "./rows";
import { errorStream, sql, validate } from "./service";

export const maxRowsPerSecond = 2000;
const maxStreams = 12;
const redrawMs = 250;

export const ranges = [
  { value: "now", label: "New records only", minutes: 0 },
  { value: "1m", label: "Last minute", minutes: 1 },
  { value: "15m", label: "Last 15 minutes", minutes: 15 },
  { value: "1h", label: "Last hour", minutes: 60 },
  { value: "oldest", label: "All stored records", minutes: 0 },
];

export function startOf(range: string): Preview["from"] {
  const minutes = ranges.find((r) => r.value === range)?.minutes;
  if (minutes) return { kind: Position.AT_TIMESTAMP, timestampMs: BigInt(Date.now() - minutes * 60_000) };
  return { kind: range === "oldest" ? Position.TRIM_HORIZON : Position.NOW };
}

/** One run of code that writes to no output. */
export interface Preview {
  definition: SqlDefinition;
  from: { kind: Position; timestampMs?: bigint };
  follow: boolean;
}

/** A running application. */
export interface Live {
  application: string;
  streams: SqlStream[];
}

interface Received {
  /** The main stream is first. */
  logs: Map<string, RowLog>;
  progress?: SqlProgress;
  invalid?: SqlDiagnostic;
}

/** Previews the code as it would be saved, with all its streams, so that switching between them reads nothing again. */
async function* openPreview({ definition, from, follow }: Preview, signal: AbortSignal) {
  const checked = await validate(definition, signal);
  const streams = checked?.mainStream
    ? [...new Set([checked.mainStream, errorStream, ...checked.streams.map((s) => s.name)])]
    : [];
  yield* sql.previewSql(
    {
      definition: { ...definition, code: checked?.applicationCode || definition.code, rowtime: SqlRowtime.ARRIVAL },
      from,
      streams: streams.slice(0, maxStreams),
      untilCaughtUp: !follow,
      maxRowsPerSecond,
      region: region(),
    },
    { signal },
  );
}

/** Collects the rows of the preview if there is one, and otherwise those of one stream of the running application. */
export function useResults(preview: Preview | undefined, live: Live | undefined, stream: string) {
  const application = preview ? undefined : live?.application;
  const sqlStream = application && live?.streams.some((s) => s.name === stream) ? stream : "";
  const received = useMemo<Received>(() => ({ logs: new Map() }), [preview, application, sqlStream]);
  const [stopped, setStopped] = useState<Preview>();
  const enabled = preview ? stopped !== preview : !!application;

  const [, redraw] = useState({});
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);

  const start = (streams: SqlStream[]) => {
    // After a reconnection, a preview of stored records sends its rows again.
    const repeats = preview && preview.from.kind !== Position.NOW;
    received.logs = new Map(
      streams.map(({ name, columns }) => {
        const old = received.logs.get(name);
        return [
          name,
          old && !repeats && JSON.stringify(old.columns) === JSON.stringify(columns) ? old : new RowLog(columns),
        ];
      }),
    );
  };
  const call = useStream<PreviewSqlResponse | TailApplicationResponse>(
    (signal) =>
      preview
        ? openPreview(preview, signal)
        : sql.tailApplication({ application, sqlStream, maxRowsPerSecond }, { signal }),
    ({ event }) => {
      if (event.case === "started") start(event.value.streams);
      else if (event.case === "rows") received.logs.get(event.value.stream)?.add(event.value);
      else if (event.case === "progress") received.progress = event.value;
      else if (event.case === "error") received.invalid = event.value;
      timer.current ||= window.setTimeout(() => {
        timer.current = 0;
        redraw({});
      }, redrawMs);
    },
    [received],
    { enabled },
  );
  return { ...received, ...call, stopped: !enabled, stop: () => setStopped(preview) };
}

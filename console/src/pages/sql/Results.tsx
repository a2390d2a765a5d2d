import { useMemo, useState } from "preact/hooks";
import { useParam } from "../../app/router";
import { SqlPosition_Kind as Position } from "../../gen/runnel/v1/sql_pb";
import {
  Badge,
  Button,
  Card,
  downloadCsv,
  Empty,
  ErrorNotice,
  fmt,
  Loading,
  Notice,
  Segmented,
  Select,
  StatusBadge,
} from "../../ui";
import { hasLosses, Losses } from "./Losses";
import { RowChart } from "./RowChart";
import { formatTimestamp, type Row, type RowLog } from "./rows";
import { RowDialog, RowTable } from "./RowTable";
import { describeError, errorStream } from "./service";
import { maxRowsPerSecond, useResults, type Live, type Preview } from "./useResults";

interface Props {
  preview?: Preview;
  live?: Live;
  /** Whether the code has changed since the preview began. */
  outdated: boolean;
  onLive: () => void;
  onReadAll: () => void;
}

type Call = ReturnType<typeof useResults>;

const isOver = (call: Call) => call.stopped || call.status === "ended" || call.status === "failed";

export function Results({ preview, live, outdated, onLive, onReadAll }: Props) {
  const [wanted, setStream] = useParam("stream", "");
  const [view, setView] = useParam("view", "table");
  const call = useResults(preview, live, wanted);
  const [frozen, setFrozen] = useState<{ log: RowLog; rows: Row[] }>();
  const [opened, setOpened] = useState<{ log: RowLog; row: Row }>();

  const names = preview ? [...call.logs.keys()] : (live?.streams.map((s) => s.name) ?? []);
  const stream = names.includes(wanted) ? wanted : ([...call.logs.keys()][0] ?? "");
  const log = call.logs.get(stream);
  const paused = !!frozen && frozen.log === log;
  const rows = paused ? frozen.rows : (log?.rows ?? []);
  const newestFirst = useMemo(() => rows.toReversed(), [rows]);
  const rejected = Number(call.progress?.errorRows ?? 0);

  if (!preview && !live) {
    return (
      <Card>
        <Empty icon="play" title="Results appear here">
          Try the code on the source's records. A preview writes to no output.
        </Empty>
      </Card>
    );
  }
  const save = () =>
    downloadCsv(`${stream}.csv`, [
      ["ROWTIME", ...log!.columns.map((c) => c.name)],
      ...rows.map((row) => [formatTimestamp(row.time), ...row.values.map((v) => v ?? "")]),
    ]);
  return (
    <Card flush>
      <div class="sql-bar">
        <h2>{preview ? "Preview" : "Live output"}</h2>
        <State call={call} paused={paused} />
        {stream && <Select label="In-application stream" value={stream} onValue={setStream} options={names} />}
        {rejected > 0 && stream !== errorStream && (
          <Button small variant="danger" onClick={() => setStream(errorStream)}>
            {fmt.plural(rejected, "rejected row")}
          </Button>
        )}
        <span class="grow" />
        {preview && live && <Button onClick={onLive}>Show live output</Button>}
        {log && (paused || !isOver(call)) && (
          <Button
            icon={paused ? "play" : "pause"}
            label={paused ? "Resume the display" : "Pause the display"}
            onClick={() => setFrozen(paused ? undefined : { log, rows })}
          />
        )}
        {preview && !isOver(call) && <Button icon="stop" label="End the preview" onClick={call.stop} />}
        <Button icon="download" label="Download CSV" disabled={rows.length === 0} onClick={save} />
        <Segmented
          label="View"
          value={view}
          onChange={setView}
          items={[
            { id: "table", label: "Table" },
            { id: "chart", label: "Chart" },
          ]}
        />
      </div>
      {call.invalid && (
        <div class="sql-inset">
          <Notice tone="bad" title="Fix the code and run it again">
            {describeError(call.invalid)}
          </Notice>
        </div>
      )}
      {call.status === "failed" && (
        <div class="sql-inset">
          <ErrorNotice error={call.error} retry={call.restart} />
        </div>
      )}
      {hasLosses(call.progress) && (
        <div class="sql-inset stack">
          <Losses progress={call.progress} />
        </div>
      )}
      {!log ? (
        !isOver(call) && <Loading />
      ) : (
        <>
          {rows.length === 0 ? (
            <NoRows call={call} preview={preview} stream={stream} onReadAll={onReadAll} />
          ) : view === "chart" ? (
            <RowChart columns={log.columns} rows={rows} />
          ) : (
            <RowTable
              label="Rows"
              rowtime
              columns={log.columns}
              rows={newestFirst}
              onOpen={(row) => setOpened({ log, row })}
            />
          )}
          <Summary call={call} log={log} outdated={outdated} />
        </>
      )}
      {opened && <RowDialog columns={opened.log.columns} row={opened.row} onClose={() => setOpened(undefined)} />}
    </Card>
  );
}

function State({ call, paused }: { call: Call; paused: boolean }) {
  if (call.invalid || call.status === "failed") return <Badge tone="bad">Failed</Badge>;
  if (isOver(call)) return <Badge tone="neutral">{call.stopped ? "Ended" : "Finished"}</Badge>;
  if (call.status === "reconnecting") return <Badge tone="warn">Reconnecting</Badge>;
  if (call.logs.size === 0) return <Badge tone="neutral">Connecting</Badge>;
  return paused ? <Badge tone="neutral">Paused</Badge> : <StatusBadge status="LIVE" />;
}

function NoRows({
  call,
  preview,
  stream,
  onReadAll,
}: {
  call: Call;
  preview?: Preview;
  stream: string;
  onReadAll: () => void;
}) {
  if (stream === errorStream)
    return (
      <Empty icon="check" title="No rejected rows">
        Records that do not fit the schema, and rows on which the code fails, appear here.
      </Empty>
    );
  const title = isOver(call) ? "No rows" : "Waiting for rows";
  if (call.progress?.inputRecords)
    return (
      <Empty icon="sql" title={title}>
        Records were read, but none gave a row. A window gives its result when it ends.
      </Empty>
    );
  const action = preview?.from.kind !== Position.TRIM_HORIZON && (
    <Button onClick={onReadAll}>Try all stored records</Button>
  );
  return (
    <Empty icon="sql" title={title} action={action}>
      {preview
        ? "No records have been read in this period."
        : "The rows that the application produces from now on appear here."}
    </Empty>
  );
}

function Summary({ call: { progress }, log, outdated }: { call: Call; log: RowLog; outdated: boolean }) {
  const parts = [
    fmt.plural(log.received + log.skipped, "row"),
    log.skipped > 0 &&
      `sampled to at most ${fmt.number(maxRowsPerSecond)} a second, ${fmt.number(log.skipped)} skipped`,
    log.received > log.rows.length && `showing the last ${fmt.number(log.rows.length)}`,
    progress && `${fmt.plural(Number(progress.inputRecords), "record")} read`,
    progress && progress.lagMs > 2000 && `${fmt.duration(Number(progress.lagMs))} behind`,
  ];
  return (
    <p class="sql-status">
      <span class="grow">{parts.filter(Boolean).join(" · ")}</span>
      {outdated && <Badge tone="warn">The code has changed since this run</Badge>}
    </p>
  );
}

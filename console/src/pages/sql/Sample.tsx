import { useState } from "preact/hooks";
import { region, useQuery } from "../../api";
import type { SqlInput } from "../../gen/runnel/v1/sql_pb";
import { CodeBlock, Loaded, Notice, Segmented } from "../../ui";
import { useDebounced } from "./draft";
import { idOf } from "./resources";
import { RowLog } from "./rows";
import { RowTable } from "./RowTable";
import { discover, errorStream, inputStream, sql } from "./service";
import { selectAll } from "./templates";
import { startOf, type Preview } from "./useResults";

const sampleRows = 5;

/** Reads a few records with the input's schema, and returns their rows and the first error. */
async function parse(input: SqlInput, from: Preview["from"], outer: AbortSignal) {
  const done = new AbortController();
  const definition = { input: { ...input, parallelism: 1 }, code: selectAll(inputStream(input)) };
  const request = {
    definition,
    from,
    untilCaughtUp: true,
    maxRows: BigInt(sampleRows),
    maxRowsPerSecond: 100,
    region: region(),
  };
  const result = { log: new RowLog([]), problem: "" };
  let message = 0;
  try {
    for await (const { event } of sql.previewSql(request, { signal: AbortSignal.any([outer, done.signal]) })) {
      if (event.case === "error") throw new Error(event.value.message);
      if (event.case === "started") {
        const [rows, errors] = event.value.streams;
        result.log = new RowLog(rows?.columns ?? []);
        message = errors?.columns.findIndex((c) => c.name === "MESSAGE") ?? 0;
      } else if (event.case === "rows" && event.value.stream === errorStream) {
        result.problem ||= event.value.rows[0]?.values[message] ?? "";
      } else if (event.case === "rows") {
        result.log.add(event.value);
      } else if (event.case === "progress" && event.value.inputRecords > 1000) {
        break; // a schema that fits no record would otherwise read the whole source
      }
    }
  } finally {
    done.abort();
  }
  return result;
}

function Parsed({ input }: { input: SqlInput }) {
  const query = useQuery(
    async (signal) => {
      const recent = await parse(input, startOf("15m"), signal);
      return recent.log.received || recent.problem ? recent : parse(input, startOf("oldest"), signal);
    },
    [input],
  );
  return (
    <Loaded query={query}>
      {({ log, problem }) => (
        <>
          {problem && (
            <Notice tone="warn" title="Some records do not fit this schema">
              {problem}
            </Notice>
          )}
          {log.received > 0 ? (
            <RowTable label="Sample rows" columns={log.columns} rows={log.rows} />
          ) : (
            !problem && <p class="muted">The source has no records yet.</p>
          )}
        </>
      )}
    </Loaded>
  );
}

function Raw({ input }: { input: SqlInput }) {
  const query = useQuery((signal) => discover({ source: input.source }, signal), [idOf(input.source)]);
  return (
    <Loaded query={query}>
      {({ rawRecords }) =>
        rawRecords.length > 0 ? (
          <CodeBlock
            text={rawRecords
              .slice(0, sampleRows)
              .map((record) => new TextDecoder().decode(record).trimEnd())
              .join("\n")}
          />
        ) : (
          <p class="muted">The source has no records yet.</p>
        )
      }
    </Loaded>
  );
}

/** Shows what the schema that is being edited makes of real records. */
export function Sample(props: { input: SqlInput }) {
  const input = useDebounced(props.input);
  const [view, setView] = useState("rows");
  const columns = input.schema?.columns ?? [];
  const complete = columns.length > 0 && columns.every((c) => c.name && c.type);
  return (
    <div class="sql-sample stack">
      <div class="row">
        <Segmented
          label="Sample"
          value={view}
          onChange={setView}
          items={[
            { id: "rows", label: "Sample rows" },
            { id: "raw", label: "Raw records" },
          ]}
        />
      </div>
      {view === "raw" ? (
        <Raw input={input} />
      ) : complete ? (
        <Parsed input={input} />
      ) : (
        <p class="muted">Give every column a name and a type to see rows.</p>
      )}
    </div>
  );
}

import { useEffect, useRef, useState } from "preact/hooks";
import { errorMessage, isDenied, region, useQuery } from "../../api";
import { path, useParam, type Route } from "../../app/router";
import { ChartType, type Chart } from "../../gen/runnel/v1/query_pb";
import { Button, Card, confirm, Empty, fmt, Loaded, Notice, Page, Select } from "../../ui";
import { isNumeric, type Result } from "../query/result";
import { ResultView } from "../query/ResultView";
import { listCharts, queries, runQuery } from "../query/service";
import "./dashboard.css";

const intervals = [
  { value: "5", label: "Every 5 seconds" },
  { value: "30", label: "Every 30 seconds" },
  { value: "300", label: "Every 5 minutes" },
  { value: "0", label: "Paused" },
];
const defaultInterval = "30";

// A dashboard must fill neither the node's queue nor the browser's six connections.
let freeSlots = 2;
const waiting: (() => void)[] = [];

async function loadChart(chart: Chart, signal: AbortSignal) {
  if (freeSlots > 0) freeSlots--;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    signal.throwIfAborted();
    return { result: (await runQuery(chart, { saved: true }, signal))[0]!, loadedMs: Date.now() };
  } catch (error) {
    // useQuery retries some errors of the API at once. A query is too costly for that, and waits for the next refresh.
    throw isDenied(error) ? error : new Error(errorMessage(error));
  } finally {
    const next = waiting.shift();
    if (next) next();
    else freeSlots++;
  }
}

function Dashboard() {
  const [requested, setSeconds] = useParam("refresh", defaultInterval);
  const seconds = intervals.some(({ value }) => value === requested) ? requested : defaultInterval;
  const every = Number(seconds) * 1000;
  const charts = useQuery(listCharts, [], { every });
  const [round, setRound] = useState(0);
  function refresh() {
    charts.refresh();
    setRound(round + 1);
  }
  const actions = (
    <>
      <Select
        class="dashboard-refresh"
        label="Refresh interval"
        value={seconds}
        options={intervals}
        onValue={setSeconds}
      />
      <Button icon="refresh" label="Refresh now" onClick={refresh} />
      <Button variant="primary" icon="plus" to="/query">
        New chart
      </Button>
    </>
  );
  return (
    <Page title="Dashboard" description="Saved queries, run with your permissions." actions={actions}>
      <Loaded query={charts}>
        {(all) =>
          all.length === 0 ? (
            <Card>
              <Empty icon="chart" title={`No charts in ${region()}`}>
                Run a query, choose how to show its result, and save it to the dashboard.
              </Empty>
            </Card>
          ) : (
            <div class="columns dashboard-grid">
              {all.map((chart) => (
                <Tile key={chart.name} chart={chart} every={every} round={round} onDeleted={charts.refresh} />
              ))}
            </div>
          )
        }
      </Loaded>
    </Page>
  );
}

function Tile({
  chart,
  every,
  round,
  onDeleted,
}: {
  chart: Chart;
  every: number;
  round: number;
  onDeleted: () => void;
}) {
  const { name, sql, database, workgroup, warehouse, stream, streamSeconds } = chart;
  const query = useQuery(
    (signal) => loadChart(chart, signal),
    [sql, database, workgroup, warehouse, stream, streamSeconds],
    {
      every,
    },
  );
  const warning = [query.data?.result.warning, ...(query.data?.result.summary?.warnings ?? [])]
    .filter(Boolean)
    .join(" ");
  const [asTable, setAsTable] = useState(false);
  const firstRound = useRef(round);
  useEffect(() => {
    if (round !== firstRound.current) query.refresh();
  }, [round]);

  async function remove() {
    if (
      !(await confirm({
        title: `Delete ${name}?`,
        body: "The chart is removed for everyone. Its tables and data stay.",
        action: "Delete chart",
      }))
    )
      return;
    await queries.deleteChart({ region: region(), name });
    onDeleted();
  }
  const actions = (
    <>
      {chart.type !== ChartType.TABLE && (
        <Button
          small
          variant="ghost"
          icon={asTable ? "chart" : "tables"}
          label={asTable ? "Show as chart" : "Show as table"}
          onClick={() => setAsTable(!asTable)}
        />
      )}
      <Button small variant="ghost" icon="edit" label="Edit" to={path(["query", "charts", name])} />
      <Button small variant="ghost" icon="trash" label="Delete" onClick={remove} />
    </>
  );
  return (
    <Card
      flush
      title={name}
      description={query.data ? `Updated at ${fmt.time(query.data.loadedMs)}` : query.error ? "Failed" : "Running"}
      actions={actions}
    >
      {warning && <Notice tone="warn">{warning}</Notice>}
      <Loaded query={query}>
        {({ result }) =>
          chart.type === ChartType.TABLE && isFigures(result) ? (
            <Figures {...result} />
          ) : (
            <>
              {result.truncated && (
                <Notice tone="warn">Only the first {fmt.plural(result.rows.length, "row")} were loaded.</Notice>
              )}
              <ResultView
                label={name}
                result={result}
                chart={asTable ? { ...chart, type: ChartType.TABLE } : chart}
                height={308}
              />
            </>
          )
        }
      </Loaded>
    </Card>
  );
}

const isFigures = ({ columns, rows }: Result) => rows.length === 1 && columns.length <= 4 && columns.every(isNumeric);

/** Shows one row of numbers in large type. */
function Figures({ columns, rows: [row] }: Result) {
  return (
    <dl class="dashboard-figures">
      {columns.map(({ name }, i) => (
        <div key={i}>
          <dt class="muted">{name}</dt>
          <dd>{row?.[i] ?? "NULL"}</dd>
        </div>
      ))}
    </dl>
  );
}

export const routes: Route[] = [{ path: "/dashboard", component: Dashboard }];

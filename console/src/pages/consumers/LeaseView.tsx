import { useEffect, useMemo, useState } from "preact/hooks";
import { useParam } from "../../app/router";
import {
  Badge,
  Button,
  Card,
  Checkbox,
  type Column,
  downloadCsv,
  fmt,
  Meter,
  SearchInput,
  Sparkline,
  Stat,
  Stats,
  Table,
} from "../../ui";
import { type Lease, summarize } from "./leases";
import "./consumers.css";

const tones = { Leased: "ok", Unassigned: "warn", Waiting: "info", Finished: "neutral", "Not renewed": "bad" } as const;
const trendPoints = 60;

interface Props {
  name: string;
  /** A new array counts as a new measurement. */
  leases: Lease[];
  members: { label: string; count: number };
  onReset?: (shard: string) => void;
}

function toCsv(leases: Lease[]) {
  return [
    ["lease", "state", "owner", "checkpoint", "recordsBehind", "millisBehind"],
    ...leases.map((l) => [l.key, l.state, l.owner, l.checkpoint, l.lag?.records ?? "", l.lag?.ms ?? ""].map(String)),
  ];
}

/** Shortens a sequence number in the middle. */
function checkpointCell({ checkpoint }: Lease) {
  if (!/^\d{20,}$/.test(checkpoint)) return checkpoint || "None";
  return <span class="mono" title={checkpoint}>{`${checkpoint.slice(0, 4)}…${checkpoint.slice(-8)}`}</span>;
}

/** The totals and the shards of a consumer group or KCL application. */
export function LeaseView({ name, leases, members, onReset }: Props) {
  const [search, setSearch] = useParam("q", "");
  const [finished, setFinished] = useParam("finished", "");
  const { lag, unknown, active, leased } = useMemo(() => summarize(leases), [leases]);
  const [trend, setTrend] = useState<number[]>([]);
  useEffect(() => {
    if (lag) setTrend((values) => [...values, lag.records].slice(-trendPoints));
  }, [lag]);

  const wanted = search.trim().toLowerCase();
  const rows = leases.filter(
    (l) => (finished || l.state !== "Finished") && `${l.key} ${l.owner}`.toLowerCase().includes(wanted),
  );
  const most = leases.reduce((n, l) => Math.max(n, l.lag?.records ?? 0), 1);
  const noLag = (l: Lease) => (
    <span class="muted" title={l.problem}>
      {l.problem ? "Unknown" : "–"}
    </span>
  );
  const qualified = leases.some((l) => l.key !== l.shard);
  const columns: Column<Lease>[] = [
    { header: "Shard", width: 190, mono: true, cell: (l) => l.shard, sort: (l) => l.key },
    { header: "State", width: 125, cell: (l) => <Badge tone={tones[l.state]}>{l.state}</Badge>, sort: (l) => l.state },
    {
      header: "Lease holder",
      cell: (l) => l.owner || <span class="muted">{l.state === "Waiting" ? "Parents not finished" : "–"}</span>,
      sort: (l) => l.owner,
    },
    {
      header: "Records behind",
      width: 170,
      align: "right",
      sort: (l) => l.lag?.records ?? -1,
      cell: (l) =>
        l.lag ? (
          <span class="consumers-lag">
            <Meter label="Relative lag" value={l.lag.records / most} />
            {fmt.number(l.lag.records)}
          </span>
        ) : (
          noLag(l)
        ),
    },
    {
      header: "Time behind",
      width: 120,
      align: "right",
      cell: (l) => (l.lag?.records ? fmt.duration(l.lag.ms) : noLag(l)),
      sort: (l) => l.lag?.ms ?? -1,
    },
    { header: "Checkpoint", width: 140, align: "right", cell: checkpointCell },
  ];
  if (qualified) columns.unshift({ header: "Stream", cell: (l) => l.key.split(":")[1] });
  if (onReset) {
    columns.push({
      header: "",
      width: 90,
      align: "right",
      cell: (l) => (
        <Button small variant="ghost" onClick={() => onReset(l.shard)}>
          Reset <span class="sr-only">{l.shard}</span>
        </Button>
      ),
    });
  }

  return (
    <>
      <Stats>
        <Stat
          label="Records behind"
          value={lag ? fmt.number(lag.records) : "–"}
          hint={trend.length > 2 ? <Sparkline values={trend} /> : "After the checkpoints"}
        />
        <Stat label="Time behind" value={lag ? fmt.duration(lag.ms) : "–"} hint="Age of the oldest such record" />
        <Stat
          label="Shards leased"
          value={`${fmt.number(leased)} of ${fmt.number(active)}`}
          tone={leased < active ? "warn" : undefined}
        />
        <Stat label={members.label} value={fmt.number(members.count)} />
      </Stats>
      <Card
        flush
        title="Lag and leases"
        description={
          unknown
            ? `The totals leave out ${fmt.plural(unknown, "shard")}: ${leases.find((l) => l.problem)?.problem}.`
            : "Record counts are upper bounds."
        }
        actions={
          <>
            {active < leases.length && (
              <Checkbox label="Show finished" checked={!!finished} onValue={(on) => setFinished(on ? "1" : "")} />
            )}
            <SearchInput label="Find a shard or holder" value={search} onValue={setSearch} />
            <Button
              icon="download"
              label="Download CSV"
              onClick={() => downloadCsv(`${name}-leases.csv`, toCsv(rows))}
            />
          </>
        }
      >
        <Table
          label="Leases"
          rows={rows}
          rowKey={(l) => l.key}
          columns={columns}
          empty={
            leases.length
              ? "No shard matches. Clear the search."
              : "No leases yet. The first worker creates them when it starts."
          }
        />
      </Card>
    </>
  );
}

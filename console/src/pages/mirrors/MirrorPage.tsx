import { client, useQuery } from "../../api";
import { Link, path, type RouteProps, useParam } from "../../app/router";
import { type Mirror, type MirrorItem, type MirrorPlace, MirrorService } from "../../gen/runnel/v1/mirror_pb";
import { Card, type Column, fmt, Loaded, Notice, Page, Stat, Stats, Table } from "../../ui";
import { badge, figures, progressColumns } from "./progress";

/** Polls a mirror, or one of its streams with its shards. */
function useMirror(name: string, stream = "") {
  const get = (signal: AbortSignal) =>
    client(MirrorService).getMirror({ name, stream, shards: stream !== "" }, { signal });
  return useQuery(get, [name, stream], { every: 2000 });
}

export function MirrorPage({ params: { name = "" } }: RouteProps) {
  const query = useMirror(name);
  const mirror = query.data?.mirror;
  const spec = mirror?.spec;
  return (
    <Page
      title={name}
      crumbs={[{ label: "Mirrors", to: "/mirrors" }]}
      badge={mirror && badge(mirror)}
      description={
        spec && (
          <>
            Copies <span class="mono">{spec.streams.join(", ")}</span> from <span class="mono">{spec.from}</span> (
            {spec.sourceRegion}) into {spec.region}.
          </>
        )
      }
    >
      <Loaded query={query}>{() => mirror && <Details mirror={mirror} />}</Loaded>
    </Page>
  );
}

/** A card with a table, or nothing if there are no rows. */
function Listing<T>({ title, rows, columns }: { title: string; rows: T[]; columns: Column<T>[] }) {
  if (rows.length === 0) return null;
  return (
    <Card flush title={title}>
      <Table label={title} rows={rows} rowKey={(row) => String(rows.indexOf(row))} columns={columns} />
    </Card>
  );
}

const place = (p?: MirrorPlace) => (
  <span title={p?.sequenceNumber}>{p?.arrivedMs ? fmt.dateTime(p.arrivedMs) : p?.sequenceNumber || "–"}</span>
);

const itemColumns: Column<MirrorItem & { stream?: string }>[] = [
  { header: "Resource", width: "2fr", cell: (item) => `${item.kind} ${item.name}` },
  { header: "Stream", cell: (item) => item.stream },
  { header: "Note", width: "3fr", cell: (item) => item.reason },
];

function Details({ mirror }: { mirror: Mirror }) {
  const { name, streams, promotion } = mirror;
  const [selected] = useParam("stream", streams[0]?.name ?? "");
  const items = (field: "mirrored" | "notMirrored") =>
    streams.flatMap((s) => s[field].map((item) => ({ ...item, stream: s.name })));
  return (
    <>
      {mirror.problem && <Notice tone="bad">{mirror.problem}</Notice>}
      {mirror.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {mirror.pausedByRestore && (
        <Notice tone="warn" title="Paused by a restore">
          Continue with <code>runnel mirror resume {name}</code>.
        </Notice>
      )}
      {mirror.unacknowledgedGaps > 0 && (
        <Notice tone="bad" title="Records expired before they were copied">
          See the gaps below. Clear the alarm with <code>runnel mirror accept-gaps {name}</code>.
        </Notice>
      )}
      {promotion && (
        <Notice tone="info" title={promotion.forced ? "Forced promotion" : "Planned promotion"}>
          {promotion.streams.length > 0 && `Only ${promotion.streams.join(", ")}. `}
          {promotion.finishedMs
            ? `The copies have been writable since ${fmt.dateTime(promotion.finishedMs)}.`
            : promotion.waitingFor}
        </Notice>
      )}
      <Stats>
        {Object.entries(figures).map(([label, figure]) => (
          <Stat key={label} label={label} value={figure(mirror)} />
        ))}
      </Stats>
      <Listing
        title="Streams"
        rows={streams}
        columns={[
          { header: "Name", cell: (s) => <Link to={path(["mirrors", name], { stream: s.name })}>{s.name}</Link> },
          { header: "State", width: 120, cell: badge },
          { header: "Note", cell: (s) => s.problem || s.note },
          ...progressColumns,
        ]}
      />
      {selected && <Shards key={selected} mirror={name} stream={selected} />}
      <Listing
        title="Gaps"
        rows={streams.flatMap((s) => s.gaps.map((gap) => ({ ...gap, stream: s.name })))}
        columns={[
          { header: "Stream", cell: (g) => g.stream },
          { header: "Shard", mono: true, cell: (g) => g.shardId },
          { header: "After", cell: (g) => place(g.after) },
          { header: "Before", cell: (g) => place(g.before) },
          {
            header: "Records",
            cell: (g) => (g.certain ? "Expired" : "May have expired") + (g.acknowledged ? ", accepted" : ""),
          },
        ]}
      />
      <Listing
        title="KCL lease tables"
        rows={mirror.leaseTables}
        columns={[
          { header: "Name", cell: (t) => t.name },
          { header: "Leases", cell: (t) => `${t.leases}, ${t.heldBack} held back` },
          { header: "Copied", cell: (t) => (t.copiedMs ? fmt.ago(t.copiedMs) : "Never") },
          { header: "Problem", width: "2fr", cell: (t) => t.problem },
        ]}
      />
      <Listing title="Also mirrored" rows={items("mirrored")} columns={itemColumns} />
      <Listing title="Not mirrored" rows={[...items("notMirrored"), ...mirror.notMirrored]} columns={itemColumns} />
    </>
  );
}

function Shards({ mirror, stream }: { mirror: string; stream: string }) {
  return (
    <Loaded query={useMirror(mirror, stream)}>
      {(data) => (
        <Listing
          title={`Shards of ${stream}`}
          rows={data.mirror?.streams.flatMap(({ shards, state }) => shards.map((shard) => ({ ...shard, state }))) ?? []}
          columns={[
            { header: "Shard", mono: true, cell: (s) => s.shardId + (s.closed ? " (closed)" : "") },
            { header: "Last copied record", cell: (s) => place(s.lastCopied) },
            ...progressColumns,
          ]}
        />
      )}
    </Loaded>
  );
}

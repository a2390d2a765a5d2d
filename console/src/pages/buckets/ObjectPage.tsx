import { useEffect, useMemo, useState } from "preact/hooks";
import { region, useQuery } from "../../api";
import { links, type RouteProps, useParam } from "../../app/router";
import type { ObjectSummary } from "../../gen/runnel/v1/bucket_pb";
import {
  Button,
  Card,
  CodeBlock,
  CopyButton,
  Dialog,
  download,
  downloadCsv,
  Facts,
  fmt,
  JsonView,
  Loaded,
  Notice,
  Page,
  Segmented,
  shellQuote,
  Table,
} from "../../ui";
import { buckets, contentOf, folderOf } from "./api";
import type { Preview } from "./preview";
import { type Grid, hexDump } from "./preview/text";

// A download passes through the browser's memory.
const maxDownloadBytes = 256 << 20;

export function crumbsTo(bucket: string, folder: string) {
  let prefix = "";
  return [
    { label: "Buckets", to: "/buckets" },
    { label: bucket, to: links.bucket(bucket) },
    ...folder
      .split("/")
      .slice(0, -1)
      .map((label) => ({ label, to: links.bucket(bucket, (prefix += `${label}/`)) })),
  ];
}

function Rows({ grid: { columns, rows } }: { grid: Grid }) {
  const [open, setOpen] = useState<Grid["rows"][number]>();
  const width = (header: string, i: number) =>
    `${Math.min(40, Math.max(10, header.length, ...rows.map((row) => row[i]?.length ?? 0))) / 8}fr`;
  return (
    <>
      <Table
        label="Rows"
        rows={rows}
        rowKey={(_, i) => i}
        onRowClick={setOpen}
        empty="No rows to show."
        columns={columns.map((header, i) => ({
          header: header || '""',
          mono: true,
          width: width(header, i),
          cell: (row: Grid["rows"][number]) =>
            row[i] === null ? <span class="muted">null</span> : row[i]?.slice(0, 300),
        }))}
      />
      {open && (
        <Dialog wide title={`Row ${rows.indexOf(open) + 1}`} onClose={() => setOpen(undefined)}>
          <Facts
            items={columns.map((name, i) => [name, <span class="mono">{open[i] === null ? "null" : open[i]}</span>])}
          />
        </Dialog>
      )}
    </>
  );
}

function PreviewCard({
  name,
  preview: { summary, warning, grid, schema, text, bytes },
}: {
  name: string;
  preview: Preview;
}) {
  const views = Object.entries({ Table: grid, Schema: schema, Text: text, Hex: bytes })
    .filter(([, content]) => content !== undefined)
    .map(([label]) => ({ id: label.toLowerCase(), label }));
  const [wanted, setView] = useParam("view");
  const view = (views.find(({ id }) => id === wanted) ?? views[0]!).id;
  const table = view === "table" ? grid : view === "schema" ? schema : undefined;
  return (
    <>
      {warning && (
        <Notice tone="warn" title="The preview is incomplete">
          {warning}. Download the object to read it with another tool.
        </Notice>
      )}
      <Card
        title="Preview"
        description={view === "hex" ? `The first ${fmt.bytes(bytes.length)}` : summary.join(" · ")}
        flush={!!table}
        actions={
          <>
            {table && (
              <Button
                small
                icon="download"
                onClick={() => downloadCsv(`${name}.preview.csv`, [table.columns, ...table.rows])}
              >
                CSV
              </Button>
            )}
            <Segmented label="View" value={view} items={views} onChange={setView} />
          </>
        }
      >
        {table ? (
          <Rows key={view} grid={table} />
        ) : view === "text" ? (
          <JsonView text={text} />
        ) : (
          <CodeBlock wrap={false} text={hexDump(bytes)} />
        )}
      </Card>
    </>
  );
}

function DownloadButton({ bucket, object, name }: { bucket: string; object: ObjectSummary; name: string }) {
  const [explain, setExplain] = useState(false);
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), [abort]);

  async function save() {
    if (object.size > maxDownloadBytes) return setExplain(true);
    download(name, await contentOf(bucket, object, abort.signal).read(0, Number(object.size)));
  }

  return (
    <>
      <Button variant="primary" icon="download" onClick={save}>
        Download
      </Button>
      {explain && (
        <Dialog title="Download with an S3 client" onClose={() => setExplain(false)}>
          <p>The console downloads objects of up to {fmt.bytes(maxDownloadBytes)}. For this one, run:</p>
          <CodeBlock
            text={["aws", "s3", "cp", "--endpoint-url", location.origin, `s3://${bucket}/${object.key}`, "."]
              .map(shellQuote)
              .join(" ")}
          />
        </Dialog>
      )}
    </>
  );
}

export function ObjectPage({ params: { name: bucket = "" } }: RouteProps) {
  const [key] = useParam("key");
  const name = key.slice(folderOf(key).length);
  const stat = useQuery((signal) => buckets.statObject({ bucket, key, region: region() }, { signal }), [bucket, key]);
  const object = stat.data?.object;
  const preview = useQuery(
    async (signal) => (await import("./preview")).preview(contentOf(bucket, object!, signal), key),
    [object],
    { enabled: !!object },
  );
  return (
    <Page
      title={name}
      crumbs={crumbsTo(bucket, folderOf(key))}
      actions={object && <DownloadButton bucket={bucket} object={object} name={name} />}
    >
      <Loaded query={stat}>
        {({ headers }) => (
          <>
            <Loaded query={{ ...preview, refresh: stat.refresh }}>
              {(data) => <PreviewCard name={name} preview={data} />}
            </Loaded>
            <Card title="Properties" actions={<CopyButton text={`s3://${bucket}/${key}`}>Copy S3 URI</CopyButton>}>
              <Facts
                items={[
                  ["Size", fmt.bytes(object?.size)],
                  ["Modified", fmt.dateTime(object?.modifiedMs)],
                  ["ETag", <span class="mono">{object?.etag}</span>],
                  ...Object.entries(headers).sort(),
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

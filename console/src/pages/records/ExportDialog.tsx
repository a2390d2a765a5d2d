import { base64Encode } from "@bufbuild/protobuf/wire";
import { useState } from "preact/hooks";
import { plainName } from "../../api";
import type { BrowsedRecord } from "../../gen/runnel/v1/browse_pb";
import { CodeBlock, download, downloadCsv, fmt, FormDialog, Notice, Segmented } from "../../ui";
import { tailCommand } from "./commands";
import { asText, getRecord, isCut, isoTime, recordId } from "./data";
import type { Feed } from "./feed";
import { isBackward, type Search } from "./search";

const maxBytes = 64 << 20;
const formats = [
  { id: "jsonl", label: "JSON Lines" },
  { id: "csv", label: "CSV" },
];

function exported(record: BrowsedRecord) {
  const data = asText(record.data);
  return {
    arrived: isoTime(record.arrivedMs),
    shard: record.shard,
    sequence: record.sequence,
    subSequence: record.aggregated ? record.subSequence : undefined,
    partitionKey: record.partitionKey,
    data,
    dataBase64: data === undefined ? base64Encode(record.data) : undefined,
  };
}

export function ExportDialog({
  stream,
  search,
  feed,
  onClose,
}: {
  stream: string;
  search: Search;
  feed: Feed;
  onClose: () => void;
}) {
  const [records] = useState(() => (isBackward(search) ? feed.records.toReversed() : feed.records));
  const [format, setFormat] = useState("jsonl");
  const bytes = records.reduce((sum, record) => sum + record.size, 0);

  async function save() {
    const rows = [];
    for (const record of records)
      rows.push(exported(isCut(record) ? await getRecord(stream, recordId(record)) : record));
    const name = `${plainName(stream)}.${format}`;
    if (format === "csv") downloadCsv(name, [Object.keys(rows[0] ?? {}), ...rows.map((row) => Object.values(row))]);
    else
      download(
        name,
        rows.map((row) => JSON.stringify(row) + "\n"),
      );
  }

  return (
    <FormDialog
      title="Export records"
      submit="Download"
      disabled={!records.length || bytes > maxBytes}
      onSubmit={save}
      onClose={onClose}
    >
      <p>
        Download the {fmt.plural(records.length, "record")} in the list ({fmt.bytes(bytes)}), decompressed and oldest
        first.
      </p>
      <div class="row">
        <Segmented label="Format" value={format} items={formats} onChange={setFormat} />
      </div>
      {feed.skipped > 0 && <Notice tone="warn">The list is a sample, so the file will have gaps.</Notice>}
      {bytes > maxBytes && (
        <Notice tone="warn">
          A download is limited to {fmt.bytes(maxBytes)}. Narrow the search, or use the command.
        </Notice>
      )}
      <p class="muted">
        This command reads without a limit, but does not decompress gzip. Add <code>--endpoint</code> unless the node's
        gRPC address is 127.0.0.1:7070.
      </p>
      <CodeBlock text={tailCommand(stream, search)} />
    </FormDialog>
  );
}

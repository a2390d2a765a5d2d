import { base64Encode } from "@bufbuild/protobuf/wire";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { plainName, useQuery } from "../../api";
import type { BrowsedRecord } from "../../gen/runnel/v1/browse_pb";
import {
  Button,
  Card,
  Checkbox,
  CodeBlock,
  CopyButton,
  download,
  Facts,
  fmt,
  JsonView,
  Loaded,
  Notice,
  Segmented,
} from "../../ui";
import { getCommand } from "./commands";
import { asText, exactTime, getRecord, hexDump, isCut, isJson, recordId, visible } from "./data";
import { noFilter, setSearch } from "./search";

const maxHexBytes = 32 << 10;
const views = ["JSON", "Text", "Hex", "Base64"].map((id) => ({ id, label: id }));

function bestView(data: Uint8Array) {
  const text = asText(data);
  return text === undefined ? "Hex" : isJson(text) ? "JSON" : "Text";
}

function show(data: Uint8Array, view: string) {
  if (view === "Hex") return <CodeBlock wrap={false} text={hexDump(data.subarray(0, maxHexBytes))} />;
  if (view === "Base64") return <CodeBlock text={base64Encode(data)} />;
  const text = new TextDecoder().decode(data);
  return view === "JSON" ? <JsonView text={text} /> : <CodeBlock text={text} />;
}

function Payload({ data, name }: { data: Uint8Array; name: string }) {
  const [best] = useState(() => bestView(data));
  const [view, setView] = useState<string>(best);
  const content = useMemo(() => show(data, view), [data, view]);
  const extension = { JSON: "json", Text: "txt", Hex: "bin" }[best];
  return (
    <>
      <div class="row">
        <Segmented label="View as" value={view} items={best === "JSON" ? views : views.slice(1)} onChange={setView} />
        <span class="grow" />
        <Button
          small
          variant="ghost"
          icon="download"
          label="Download this record"
          onClick={() => download(`${name}.${extension}`, data)}
        />
      </div>
      {content}
      {view === "Hex" && data.length > maxHexBytes && (
        <p class="muted">Showing the first {fmt.bytes(maxHexBytes)}. Download the record to get the rest.</p>
      )}
    </>
  );
}

function Details({ stream, record, onEdit }: Pick<Props, "stream" | "onEdit"> & { record: BrowsedRecord }) {
  const [raw, setRaw] = useState(false);
  const id = recordId(record);
  const stored = useQuery((signal) => getRecord(stream, id, { raw: true, signal }), [id], { enabled: raw });
  const name = `${plainName(stream)}-${id}`;
  const { partitionKey: key, sequence, compression, aggregated } = record;
  return (
    <>
      {record.decodeError && (
        <Notice tone="warn" title="Shown as stored">
          {record.decodeError}
        </Notice>
      )}
      {raw ? (
        <Loaded query={stored}>{({ data }) => <Payload data={data} name={name} />}</Loaded>
      ) : (
        <Payload data={record.data} name={name} />
      )}
      {(compression || aggregated > 0) && <Checkbox label="Show the stored bytes" checked={raw} onValue={setRaw} />}
      <Facts
        items={[
          [
            "Partition key",
            key && (
              <>
                {visible(key)}{" "}
                <Button
                  small
                  variant="ghost"
                  icon="search"
                  label="Show only this key"
                  onClick={() => setSearch({ key })}
                />
              </>
            ),
          ],
          ["Arrived", exactTime(record.arrivedMs)],
          ["Shard", record.shard],
          ["Size", fmt.bytes(record.size) + (compression && `, ${fmt.bytes(record.storedSize)} as ${compression}`)],
          aggregated > 0 && ["KPL aggregate", `Record ${record.subSequence + 1} of ${aggregated}`],
          [
            "Sequence number",
            <span class="records-number">
              <span class="mono truncate" title={sequence}>
                {sequence}
              </span>
              <CopyButton text={sequence} label="Copy the sequence number" />
            </span>,
          ],
        ]}
      />
      <div class="row">
        <CopyButton text={() => getCommand(stream, record)}>Copy as AWS CLI</CopyButton>
        <Button small onClick={() => setSearch({ ...noFilter, from: "sequence", at: sequence })}>
          Read from here
        </Button>
        <Button small onClick={() => onEdit(record)}>
          Edit and put
        </Button>
      </div>
    </>
  );
}

interface Props {
  stream: string;
  id: string;
  /** The list, which need not have the record. */
  records: BrowsedRecord[];
  /** An empty ID closes the panel. */
  onSelect: (id: string) => void;
  onEdit: (record: BrowsedRecord) => void;
}

export function RecordPanel({ stream, id, records, onSelect, onEdit }: Props) {
  const index = records.findIndex((record) => recordId(record) === id);
  const listed = records[index];
  const query = useQuery(
    async (signal) => (listed && !isCut(listed) ? listed : getRecord(stream, id, { signal })),
    [id],
  );
  const panel = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // On a narrow screen the panel is below the list.
    if (matchMedia("(max-width: 1099px)").matches) panel.current?.scrollIntoView({ block: "nearest" });
  }, [query.data]);

  function step(by: number) {
    const next = listed && records[index + by];
    return { disabled: !next, onClick: () => next && onSelect(recordId(next)) };
  }

  const actions = (
    <>
      <Button small variant="ghost" icon="up" label="Previous record" {...step(-1)} />
      <Button small variant="ghost" icon="down" label="Next record" {...step(1)} />
      <Button small variant="ghost" icon="close" label="Close the record" onClick={() => onSelect("")} />
    </>
  );
  return (
    <div ref={panel} class="records-panel">
      <Card title="Record" actions={actions}>
        <Loaded query={query}>
          {(record) => <Details key={id} stream={stream} record={record} onEdit={onEdit} />}
        </Loaded>
      </Card>
    </div>
  );
}

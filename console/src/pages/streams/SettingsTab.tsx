import { useState } from "preact/hooks";
import { plainName } from "../../api";
import { navigate } from "../../app/router";
import { RecordDistribution } from "../../gen/runnel/v1/stream_pb";
import { Button, Card, CodeBlock, confirm, Facts, fmt, toast } from "../../ui";
import { CompressionDialog, compressionText, useCompression } from "./compression";
import { isActive, isOnDemand, modeName, retention, streams, type TabProps } from "./data";
import { capText, ratio, useStoredSize } from "./storage";
import { ModeDialog, RecordSizeDialog, ReshardDialog, RetentionDialog } from "./streamDialogs";
import { Tags } from "./Tags";
import { Protection, UndoNotice } from "./undo";

export function SettingsTab({ stream, onChange }: TabProps) {
  const [editing, setEditing] = useState("");
  const storage = useStoredSize(stream);
  const compression = useCompression(stream);
  const name = plainName(stream.name);
  const settings = [
    { label: "Capacity mode", value: modeName(stream), Dialog: ModeDialog },
    {
      label: "Open shards",
      value: fmt.number(stream.openShards),
      Dialog: isOnDemand(stream) ? undefined : ReshardDialog,
    },
    { label: "Retention", value: retention(stream), Dialog: RetentionDialog },
    { label: "Maximum record size", value: fmt.bytes(stream.maxRecordBytes), Dialog: RecordSizeDialog },
  ];
  const Editor = settings.find((setting) => setting.label === editing)?.Dialog;

  async function remove() {
    const body = (
      <div class="stack">
        <p>
          This deletes the stream's records, consumer groups and registered consumers. Delivery streams and SQL
          applications that read it lose their source.
        </p>
        <UndoNotice stream={stream} deleting />
      </div>
    );
    if (!(await confirm({ title: `Delete ${name}?`, body, action: "Delete stream", typed: name }))) return;
    await streams.deleteStream({ name: stream.name, enforceConsumerDeletion: true });
    toast(`Deleted stream ${name}`);
    navigate("/streams");
  }

  return (
    <>
      <div class="columns">
        <Card title="Capacity and retention">
          <dl class="streams-settings">
            {settings.map(({ label, value, Dialog }) => (
              <div key={label}>
                <dt class="muted">{label}</dt>
                <dd>
                  {value}
                  {Dialog ? (
                    <Button small disabled={!isActive(stream)} onClick={() => setEditing(label)}>
                      Change <span class="sr-only">{label.toLowerCase()}</span>
                    </Button>
                  ) : (
                    <span class="muted">Automatic</span>
                  )}
                </dd>
              </div>
            ))}
            {compression.data && (
              <div>
                <dt class="muted">Compression</dt>
                <dd>
                  {compressionText(compression.data)}
                  <Button small onClick={() => setEditing("Compression")}>
                    Change <span class="sr-only">compression</span>
                  </Button>
                </dd>
              </div>
            )}
          </dl>
        </Card>
        <Card title="Details">
          <div class="stack">
            <CodeBlock text={stream.arn} />
            <Facts
              items={[
                ["Created", fmt.dateTime(Number(stream.createdMs))],
                [
                  "Distribution",
                  stream.distribution === RecordDistribution.AUTO ? "Even, without ordering" : "By partition key",
                ],
                ["Warm throughput", stream.warmMibps ? `${fmt.number(stream.warmMibps)} MiB/s` : "None"],
                ["Uncompressed size", storage?.size && fmt.bytes(Number(storage.size.uncompressedBytes))],
                ["Compression ratio", ratio(storage?.size)],
                ["Storage cap", storage && capText(storage.size?.cap)],
                ["Account's storage cap", storage && capText(storage.accountCap)],
              ]}
            />
          </div>
        </Card>
      </div>
      <Tags arn={stream.arn} />
      <Protection stream={stream} onChange={onChange} />
      <Card title="Delete this stream">
        <div class="row">
          <span class="grow muted">Its records and consumer groups are deleted with it.</span>
          <Button variant="danger" onClick={remove}>
            Delete stream
          </Button>
        </div>
      </Card>
      {Editor && <Editor stream={stream} onChange={onChange} onClose={() => setEditing("")} />}
      {editing === "Compression" && compression.data && (
        <CompressionDialog
          stream={stream}
          current={compression.data}
          onChange={compression.refresh}
          onClose={() => setEditing("")}
        />
      )}
    </>
  );
}

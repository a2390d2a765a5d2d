import { client, plainName, useQuery } from "../../api";
import { type Stream, StreamStatus } from "../../gen/runnel/v1/stream_pb";
import { type KeptData, UndoService } from "../../gen/runnel/v1/undo_pb";
import { Button, Card, confirm, fmt, Notice, toast } from "../../ui";
import { isActive, retention, type TabProps } from "./data";

export const undo = client(UndoService);

/** Loads the undo period, and the records that a retention cut hides in this stream. */
function useKept(stream: Stream) {
  const query = useQuery(
    (signal) => undo.listKept({ stream: stream.name }, { signal }),
    [stream.id, stream.retentionHours],
    { every: 5000 },
  );
  return { ...query, hidden: query.data?.kept.find((kept) => kept.streamId === stream.id && !kept.deleted) };
}

export function PurgeButton({ kept, onPurged }: { kept: KeptData; onPurged: () => void }) {
  const name = plainName(kept.stream);
  async function purge() {
    const what = kept.deleted ? `the stream that was deleted at ${fmt.dateTime(kept.sinceMs)}` : "the hidden records";
    const body = `This permanently removes ${what}. It cannot be undone.`;
    const title = `Purge ${kept.deleted ? "" : "hidden records of "}${name}?`;
    if (!(await confirm({ title, body, action: "Purge", typed: name }))) return;
    await undo.purgeKept({ stream: kept.stream, streamId: kept.streamId });
    toast(`Purged ${what}`);
    onPurged();
  }
  return (
    <Button small onClick={purge}>
      Purge
    </Button>
  );
}

/** Says whether, and for how long, deleting a stream or shortening its retention can be undone. */
export function UndoNotice({ stream, deleting }: { stream: Stream; deleting?: boolean }) {
  const { data, loading, hidden } = useKept(stream);
  if (stream.protected) {
    return (
      <Notice tone="warn" title="This stream is protected">
        This change fails until you choose Remove protection in its settings.
      </Notice>
    );
  }
  if (stream.status === StreamStatus.CREATING) {
    return (
      <Notice tone="warn" title="This cannot be undone">
        A stream that is still being created is not kept.
      </Notice>
    );
  }
  if (loading) return null;
  if (!data?.periodMs) {
    return (
      <Notice tone="warn" title={data ? "This cannot be undone" : "This may be permanent"}>
        {data ? "The cluster has no undo period." : "The cluster's undo period could not be read."}
      </Notice>
    );
  }
  // No record is kept beyond the retention that it had.
  const hours = Math.max(stream.retentionHours, hidden?.retentionHours ?? 0);
  return (
    <Notice title={`This can be undone for up to ${fmt.duration(Math.min(Number(data.periodMs), hours * 3_600_000))}`}>
      {deleting ? "Undeleting the stream" : "Restoring the records"} needs its own permission. Kept records still expire
      at the age of {retention({ retentionHours: hours })}, and are purged earlier if their space is needed.
    </Notice>
  );
}

export function HiddenRecords({ stream, onChange }: TabProps) {
  const { hidden, refresh } = useKept(stream);
  if (!hidden) return null;

  async function restore() {
    const restored = await undo.restoreRetention({ stream: stream.name });
    toast(`Restored the retention of ${retention(restored)}`);
    refresh();
    onChange();
  }

  return (
    <Notice
      title={`The retention was shortened at ${fmt.dateTime(hidden.sinceMs)}`}
      action={
        <div class="row">
          <Button small disabled={!isActive(stream)} onClick={restore}>
            Restore
          </Button>
          <PurgeButton kept={hidden} onPurged={refresh} />
        </div>
      }
    >
      Any records that this hides are kept until {fmt.dateTime(hidden.untilMs)}, unless their space is needed. Restoring
      brings them back, with the retention of {retention(hidden)}.
    </Notice>
  );
}

export function Protection({ stream, onChange }: TabProps) {
  async function toggle() {
    await (stream.protected ? undo.unprotectStream : undo.protectStream)({ stream: stream.name });
    toast(stream.protected ? "Removed the protection" : "Protected the stream");
    onChange();
  }
  return (
    <Card title="Protection">
      <div class="row">
        <span class="grow muted">
          {stream.protected ? "This stream" : "A protected stream"} cannot be deleted, and its retention cannot be
          shortened. Removing protection needs its own permission.
        </span>
        <Button onClick={toggle}>{stream.protected ? "Remove protection" : "Protect"}</Button>
      </div>
    </Card>
  );
}

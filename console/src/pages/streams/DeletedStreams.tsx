import { useState } from "preact/hooks";
import { fullName, isDenied, isInUse, plainName, type Query, useQuery } from "../../api";
import { links } from "../../app/router";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import type { KeptData, UndeleteStreamResponse } from "../../gen/runnel/v1/undo_pb";
import { Button, Card, ErrorNotice, Field, fmt, FormDialog, Input, Notice, Table } from "../../ui";
import { nameError } from "./data";
import { PurgeButton, undo } from "./undo";

interface Undeleted {
  name: string;
  result?: UndeleteStreamResponse;
}

function UndeletedNotice({ name, result }: Undeleted) {
  return (
    <div role="status">
      <Notice
        tone={result?.incomplete || result?.readers.some(({ remedy }) => remedy) ? "warn" : "ok"}
        title={`Undeleted stream ${name}`}
        action={
          <Button small to={links.stream(name)}>
            Open stream
          </Button>
        }
      >
        {result?.readers.map((reader, i) => (
          <p key={i}>
            The {reader.name}
            {reader.remedy ? ` needs attention: ${reader.remedy}` : " resumes by itself"}.
          </p>
        ))}
        {result?.incomplete && <p>Some readers may be missing here: {result.incomplete}</p>}
      </Notice>
    </div>
  );
}

interface RenameProps {
  kept: KeptData;
  onUndeleted: (undeleted: Undeleted) => void;
  onClose: () => void;
}

function RenameDialog({ kept, onUndeleted, onClose }: RenameProps) {
  const [name, setName] = useState("");
  const error = nameError(name);

  async function undelete() {
    const { stream, streamId } = kept;
    const { result } = await undo.undeleteStreamAs({ stream, streamId, newName: fullName(name) });
    onUndeleted({ name, result });
  }

  return (
    <FormDialog
      title="Undelete under another name"
      submit="Undelete"
      disabled={!!error}
      onSubmit={undelete}
      onClose={onClose}
    >
      <p>
        Another stream is named {plainName(kept.stream)}. To choose a new name, you must be signed in with an operator's
        key. Without strict authentication, run this on a node's machine instead:
      </p>
      <code>
        runnel stream undelete {kept.stream} --id {String(kept.streamId)} --as{" "}
        {fullName((!error && name) || "NEW_NAME")}
      </code>
      <Field label="New name" error={error}>
        <Input required value={name} onValue={setName} />
      </Field>
    </FormDialog>
  );
}

/** The region's streams that can still be undeleted. */
export function DeletedStreams({ live }: { live: Query<Stream[]> }) {
  const query = useQuery((signal) => undo.listKept({}, { signal }), [], { every: 5000 });
  const [renaming, setRenaming] = useState<KeptData>();
  const [undeleted, setUndeleted] = useState<Undeleted>();
  // ListKept covers every region, and lists the oldest first.
  const rows = query.data?.kept.filter((k) => k.deleted && k.stream === fullName(plainName(k.stream))).reverse();

  function onUndeleted(next: Undeleted) {
    setUndeleted(next);
    query.refresh();
    live.refresh();
  }

  async function undelete(kept: KeptData) {
    const { stream, streamId } = kept;
    try {
      onUndeleted({ name: plainName(stream), result: await undo.undeleteStream({ stream, streamId }) });
    } catch (error) {
      // An operator may use another name without the right to undelete under the old one.
      const taken = live.data?.some(({ name, id }) => name === stream && id !== streamId);
      if (!isInUse(error) && !(taken && isDenied(error))) throw error;
      setRenaming(kept);
    }
  }

  return (
    <>
      {undeleted && <UndeletedNotice {...undeleted} />}
      {!live.error && !isDenied(query.error) && <ErrorNotice error={query.error} retry={query.refresh} />}
      {!!rows?.length && (
        <Card flush title="Deleted streams" description="They are purged earlier if their space is needed.">
          <Table
            label="Deleted streams"
            rows={rows}
            rowKey={(k) => k.streamId}
            columns={[
              { header: "Name", cell: (k) => plainName(k.stream), sort: (k) => k.stream },
              { header: "Deleted", width: 180, cell: (k) => fmt.dateTime(k.sinceMs) },
              { header: "Kept until", width: 180, cell: (k) => fmt.dateTime(k.untilMs) },
              {
                header: "",
                width: 180,
                align: "right",
                cell: (k) => (
                  <>
                    <Button small onClick={() => undelete(k)}>
                      Undelete
                    </Button>{" "}
                    <PurgeButton kept={k} onPurged={query.refresh} />
                  </>
                ),
              },
            ]}
          />
        </Card>
      )}
      {renaming && <RenameDialog kept={renaming} onUndeleted={onUndeleted} onClose={() => setRenaming(undefined)} />}
    </>
  );
}

import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { useMemo, useState } from "preact/hooks";
import { client } from "../../api";
import type { BrowsedRecord } from "../../gen/runnel/v1/browse_pb";
import { RecordService } from "../../gen/runnel/v1/record_pb";
import { CopyButton, Field, fmt, FormDialog, Input, Segmented, TextArea, toast } from "../../ui";
import { putCommand } from "./commands";
import { asText, isJson } from "./data";

export interface Draft {
  key: string;
  text: string;
  encoding: "text" | "base64";
}

export const example: Draft = { key: "test", text: '{"message": "Hello from the console"}', encoding: "text" };
const encodings = [
  { id: "text", label: "Text or JSON" },
  { id: "base64", label: "Base64" },
];

export function draftOf({ partitionKey: key, data }: BrowsedRecord): Draft {
  const text = asText(data);
  return text === undefined ? { key, text: base64Encode(data), encoding: "base64" } : { key, text, encoding: "text" };
}

function encode({ text, encoding }: Draft): Uint8Array | undefined {
  try {
    return encoding === "base64" ? base64Decode(text) : new TextEncoder().encode(text);
  } catch {
    return undefined;
  }
}

export function PutDialog({
  stream,
  initial,
  onPut,
  onClose,
}: {
  stream: string;
  initial: Draft;
  onPut: (draft: Draft) => void;
  onClose: () => void;
}) {
  const [draft, setDraft] = useState(initial);
  const change = (part: Partial<Draft>) => setDraft((old) => ({ ...old, ...part }));
  const data = useMemo(() => encode(draft), [draft]);
  const kind = useMemo(
    () => (draft.encoding === "base64" ? "Binary" : isJson(draft.text) ? "Valid JSON" : "Text, not JSON"),
    [draft],
  );

  async function put() {
    const { sequence } = await client(RecordService).putRecord({ stream, record: { partitionKey: draft.key, data } });
    toast(`Record stored in shard ${sequence?.shard}`);
    onPut(draft);
  }

  return (
    <FormDialog title="Put a record" submit="Put record" disabled={!data} onSubmit={put} onClose={onClose}>
      <Field label="Partition key" hint="Records with the same key go to the same shard, in order.">
        <Input required value={draft.key} onValue={(key) => change({ key })} />
      </Field>
      <Field label="Data" hint={`${kind} · ${fmt.bytes(data?.length)}`} error={!data && "This is not valid base64."}>
        <TextArea mono rows={8} value={draft.text} onValue={(text) => change({ text })} />
      </Field>
      <div class="row">
        <Segmented
          label="Encoding"
          value={draft.encoding}
          items={encodings}
          onChange={(encoding) => change({ encoding })}
        />
        <span class="grow" />
        {data && <CopyButton text={() => putCommand(stream, draft.key, data)}>Copy as AWS CLI</CopyButton>}
      </div>
      <p class="muted">Every consumer of the stream receives this record, and it cannot be deleted.</p>
    </FormDialog>
  );
}

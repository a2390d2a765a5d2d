import { useState } from "preact/hooks";
import { client, plainName } from "../../api";
import type { Delivery } from "../../gen/runnel/v1/delivery_pb";
import { RecordService } from "../../gen/runnel/v1/record_pb";
import { Field, fmt, FormDialog, Notice, TextArea, toast } from "../../ui";
import { deliveries } from "./api";

const products = ["kettle", "lantern", "paddle", "compass", "hammock"];
const below = (n: number) => Math.floor(Math.random() * n);
const order = () =>
  JSON.stringify({
    product: products[below(products.length)],
    quantity: 1 + below(4),
    price: (500 + below(9000)) / 100,
    time: new Date().toISOString(),
  });

export function DemoDialog({ delivery, onClose }: { delivery: Delivery; onClose: () => void }) {
  const [text, setText] = useState(() => Array.from({ length: 50 }, order).join("\n"));
  const lines = text.split("\n").filter(Boolean);

  async function send() {
    const end = delivery.destination.includes('"AppendDelimiterToRecord"') ? "" : "\n";
    const records = lines.map((line) => new TextEncoder().encode(line + end));
    const { results } = delivery.source
      ? await client(RecordService).putRecords({
          stream: delivery.source,
          records: records.map((data, i) => ({ data, partitionKey: `demo-${i}` })),
        })
      : await deliveries.putDelivery({ name: delivery.name, records });
    const error = results.find((result) => result.error)?.error;
    if (error) {
      setText(lines.filter((_, i) => results[i]?.error).join("\n"));
      throw new Error(`The records that remain above failed: ${error.message}`);
    }
    toast(`Sent ${fmt.plural(lines.length, "record")}`);
  }

  return (
    <FormDialog
      wide
      title="Send demo data"
      submit={`Send ${fmt.plural(lines.length, "record")}`}
      disabled={lines.length === 0}
      onSubmit={send}
      onClose={onClose}
    >
      {delivery.source && (
        <Notice tone="info">
          The records go into the stream {plainName(delivery.source)}, so its other consumers get them too.
        </Notice>
      )}
      <Field label="Records" hint="One record per line, 500 at most. Send these random orders, or paste your own.">
        <TextArea mono rows={12} wrap="off" value={text} onValue={setText} />
      </Field>
    </FormDialog>
  );
}

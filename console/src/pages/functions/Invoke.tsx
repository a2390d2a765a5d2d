import { base64Encode } from "@bufbuild/protobuf/wire";
import { useState } from "preact/hooks";
import { arn, region, useAction } from "../../api";
import type { InvokeFunctionResponse } from "../../gen/runnel/v1/function_pb";
import { Button, Card, CodeBlock, ErrorNotice, Field, fmt, JsonView, Segmented, StatusBadge, TextArea } from "../../ui";
import { isJson, visible } from "../records/data";
import { functions, target } from "./api";

const encode = (text: string) => new TextEncoder().encode(text);

/** Returns the event that a trigger would send for one record. */
function kinesisEvent(data: string) {
  const sequenceNumber = "1".padEnd(56, "0");
  const record = {
    kinesis: {
      kinesisSchemaVersion: "1.0",
      partitionKey: "test",
      sequenceNumber,
      data: base64Encode(encode(data)),
      approximateArrivalTimestamp: Date.now() / 1000,
    },
    eventSource: "aws:kinesis",
    eventVersion: "1.0",
    eventID: `shardId-000000000000:${sequenceNumber}`,
    eventName: "aws:kinesis:record",
    invokeIdentityArn: "",
    awsRegion: region(),
    eventSourceARN: arn("kinesis", "stream/test"),
  };
  return JSON.stringify({ Records: [record] }, null, 2);
}

export function Invoke({ name }: { name: string }) {
  const [mode, setMode] = useState("record");
  const [data, setData] = useState('{"message": "hello"}');
  const [edited, setEdited] = useState<string>();
  const [result, setResult] = useState<InvokeFunctionResponse>();
  const event = mode === "event" && edited !== undefined ? edited : kinesisEvent(data);
  const valid = isJson(event);
  const invoke = useAction(async () => {
    setResult(undefined);
    setResult(await functions.invokeFunction({ ...target(name), payload: encode(event) }));
  });
  return (
    <div class="columns">
      <Card
        title="Test event"
        actions={
          <Segmented
            label="Input"
            value={mode}
            onChange={setMode}
            items={[
              { id: "record", label: "Record" },
              { id: "event", label: "Whole event" },
            ]}
          />
        }
      >
        {mode === "record" ? (
          <Field label="Record data" hint="The function gets it in a Kinesis event. Nothing is put into a stream.">
            <TextArea mono rows={12} value={data} onValue={setData} />
          </Field>
        ) : (
          <Field label="Event JSON" error={!valid && "The event is not valid JSON."}>
            <TextArea mono rows={20} value={event} onValue={setEdited} onFocus={() => setEdited(event)} />
          </Field>
        )}
        <div class="row">
          <Button variant="primary" icon="play" disabled={!valid} onClick={() => invoke.run()}>
            Invoke
          </Button>
        </div>
      </Card>
      <Card
        title="Result"
        actions={
          <span class="row" role="status">
            {result && (
              <>
                <span class="muted">{fmt.duration(result.durationMs)}</span>
                <StatusBadge status={result.failed ? "FAILED" : "SUCCEEDED"} />
              </>
            )}
          </span>
        }
      >
        {result ? (
          <>
            <JsonView text={new TextDecoder().decode(result.payload)} />
            {result.logTail && <CodeBlock text={visible(result.logTail)} />}
          </>
        ) : invoke.error ? (
          <ErrorNotice error={invoke.error} />
        ) : (
          <p class="muted">Invoke the function to see its response and output. It runs with all its side effects.</p>
        )}
      </Card>
    </div>
  );
}

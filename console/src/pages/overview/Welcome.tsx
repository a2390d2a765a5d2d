import { useState } from "preact/hooks";
import { region } from "../../api";
import { links, navigate } from "../../app/router";
import { Button, Card, CodeBlock, confirm, Icon, Input, Notice, Select, shellQuote, toast } from "../../ui";
import { deleteSample, useSending, SAMPLE, SEND_MINUTES, startSending, stopSending } from "./sample";

const STAGES = [
  ["stream", "streams", "Stream", "Receives orders"],
  ["application", "sql", "SQL application", "Sums revenue by city"],
  ["delivery", "delivery", "Delivery streams", "Batch and compress"],
  ["bucket", "buckets", "Bucket", "Keeps the results"],
] as const;

/** Shown in place of the graph while the region is empty. */
export function Welcome({ busy, onCreate }: { busy: boolean; onCreate: () => void }) {
  const aws = `aws --endpoint-url ${shellQuote(location.origin)} --region ${shellQuote(region())}`;
  return (
    <>
      <Card flush>
        <div class="overview-welcome">
          <h2>Nothing flows in {region()} yet</h2>
          <p class="muted">
            Start a sample pipeline to explore the console with live data. You can delete it here at any time.
          </p>
          <ol>
            {STAGES.map(([kind, icon, caption, text]) => (
              <li key={kind} class="overview-node" data-kind={kind}>
                <span class="overview-kind">
                  <Icon name={icon} />
                  {caption}
                </span>
                {text}
              </li>
            ))}
          </ol>
          <div class="row">
            <Button variant="primary" icon="play" busy={busy} onClick={onCreate}>
              Start a sample pipeline
            </Button>
            <Button to="/streams?create=1">Create a stream</Button>
          </div>
        </div>
      </Card>
      <Card title="Connect a client" description="AWS SDKs and tools need only this node's address.">
        <CodeBlock text={`${aws} \\\n  kinesis create-stream --stream-name orders --shard-count 2`} />
      </Card>
    </>
  );
}

/** The page's actions while the sample pipeline exists. */
export function SampleActions({ onDeleted }: { onDeleted: () => void }) {
  const sending = useSending();
  function toggle() {
    if (sending) {
      stopSending();
    } else {
      startSending();
      announceSending();
    }
  }
  async function remove() {
    const body = `This deletes ${Object.values(SAMPLE).join(", ")} and their records. Delivered objects stay in the bucket.`;
    if (!(await confirm({ title: "Delete the sample pipeline?", body, action: "Delete" }))) return;
    await deleteSample();
    onDeleted();
  }
  return (
    <>
      <Button icon={sending ? "pause" : "play"} onClick={toggle}>
        {sending ? "Stop sample data" : "Send sample data"}
      </Button>
      <Button icon="trash" onClick={remove}>
        Delete sample
      </Button>
    </>
  );
}

export function announceSending() {
  toast(`This tab sends sample orders for ${String(SEND_MINUTES)} minutes`);
}

const OPENABLE = [
  { value: "stream", label: "Stream" },
  { value: "records", label: "Records of a stream" },
  { value: "queue", label: "Queue" },
  { value: "function", label: "Function" },
  { value: "delivery", label: "Delivery stream" },
  { value: "application", label: "SQL application" },
  { value: "bucket", label: "Bucket" },
  { value: "table", label: "Table" },
] as const;

/** A key that may use a resource but not list it can still open it by name. */
export function LimitedAccess({ actions }: { actions: string[] }) {
  const [kind, setKind] = useState("stream");
  const [name, setName] = useState("");
  function open(event: Event) {
    event.preventDefault();
    const chosen = OPENABLE.find(({ value }) => value === kind);
    if (chosen) navigate(links[chosen.value](name.trim()));
  }
  return (
    <Card title="Open a resource by name">
      <div class="stack">
        <Notice tone="info" title="This key cannot list everything">
          For a full overview, ask an operator to allow {actions.join(", ")}.
        </Notice>
        <form class="overview-open" onSubmit={open}>
          <Select label="Resource type" options={[...OPENABLE]} value={kind} onValue={setKind} />
          <Input label="Resource name" placeholder="Name" value={name} onValue={setName} />
          <Button type="submit" disabled={!name.trim()}>
            Open
          </Button>
        </form>
      </div>
    </Card>
  );
}

import { useState } from "preact/hooks";
import { plainName } from "../../api";
import { path } from "../../app/router";
import type { Shard } from "../../gen/runnel/v1/stream_pb";
import { Button, Dialog, Facts, Field, fmt, FormDialog, Input, Select, toast } from "../../ui";
import { isActive, isOnDemand, streams, type TabProps } from "./data";
import { StateBadge } from "./parts";
import { firstKey, formatShare, lastKey, parentsOf, type ShardRow, span, toKey } from "./shards";

interface Props extends TabProps {
  row: ShardRow;
  shards: Shard[];
  /** Shows another shard, or closes the dialog for "". */
  onSelect: (id: string) => void;
}

export function ShardDialog({
  stream,
  shards,
  row: { shard, state, rates, iteratorAgeMs },
  onChange,
  onSelect,
}: Props) {
  const [step, setStep] = useState<"split" | "merge">();
  const close = () => onSelect("");
  const [first, last] = [firstKey(shard), lastKey(shard)];
  const adjacent = shards.filter((s) => !s.closed && (firstKey(s) === last + 1n || lastKey(s) === first - 1n));
  const change = { stream, shard, onChange, onClose: close };
  if (step === "split") return <SplitDialog {...change} />;
  if (step === "merge") return <MergeDialog {...change} adjacent={adjacent} />;

  const name = plainName(stream.name);
  const children = shards.filter((s) => parentsOf(s).includes(shard.id)).map((s) => s.id);
  const list = (ids: string[]) => (ids.length ? <span class="mono">{ids.join(", ")}</span> : "None");
  const flow = (records = 0, bytes = 0) => `${fmt.compact(records)} records/s, ${fmt.byteRate(bytes)}`;
  return (
    <Dialog
      wide
      title={shard.id}
      onClose={close}
      footer={
        <>
          <Button to={path(["streams", name, "records"], { shard: shard.id })}>View records</Button>
          <Button to={path(["streams", name, "lineage"], { family: shard.id })}>View lineage</Button>
          {!shard.closed && !isOnDemand(stream) && (
            <>
              <Button disabled={!isActive(stream) || !adjacent.length} onClick={() => setStep("merge")}>
                Merge
              </Button>
              <Button variant="primary" disabled={!isActive(stream) || first === last} onClick={() => setStep("split")}>
                Split
              </Button>
            </>
          )}
        </>
      }
    >
      <Facts
        items={[
          ["State", <StateBadge state={state} />],
          ["Written", flow(rates?.inRecords, rates?.inBytes)],
          ["Read", flow(rates?.outRecords, rates?.outBytes)],
          ["Throttled writes", fmt.rate(rates?.writeThrottled ?? 0)],
          ["Throttled reads", fmt.rate(rates?.readThrottled ?? 0)],
          ["Iterator age", fmt.duration(iteratorAgeMs)],
          ["Share of keys", formatShare(span(shard).share)],
          ["First hash key", <span class="mono">{String(first)}</span>],
          ["Last hash key", <span class="mono">{String(last)}</span>],
          [
            "Open",
            `${fmt.dateTime(Number(shard.openedMs))} to ${shard.closed ? fmt.dateTime(Number(shard.closedMs)) : "now"}`,
          ],
          ["Parents", list(parentsOf(shard))],
          ["Children", list(children)],
        ]}
      />
    </Dialog>
  );
}

type ChangeProps = TabProps & { shard: Shard; onClose: () => void };

function SplitDialog({ stream, shard, onChange, onClose }: ChangeProps) {
  const [first, last] = [firstKey(shard), lastKey(shard)];
  const [text, setText] = useState(String((first + last + 1n) / 2n));
  const at = /^\d+$/.test(text.trim()) ? BigInt(text) : -1n;
  const valid = first < at && at <= last;
  const lower = Number(at - first) / Number(last - first + 1n);

  async function split() {
    await streams.splitShard({ stream: stream.name, shard: shard.id, at: toKey(at) });
    toast(`Split ${shard.id}`);
    onChange();
  }

  return (
    <FormDialog title={`Split ${shard.id}`} submit="Split shard" disabled={!valid} onSubmit={split} onClose={onClose}>
      <p>
        The shard closes, and two new shards share its keys. All records of one partition key still go to one shard, so
        a split does not spread a single hot key.
      </p>
      <Field
        label="First hash key of the upper shard"
        hint={valid ? `Divides the keys ${formatShare(lower)} to ${formatShare(1 - lower)}.` : undefined}
        error={valid ? undefined : `Enter a whole number from ${first + 1n} to ${last}.`}
      >
        <Input mono inputMode="numeric" value={text} onValue={setText} />
      </Field>
    </FormDialog>
  );
}

function MergeDialog({ stream, shard, adjacent, onChange, onClose }: ChangeProps & { adjacent: Shard[] }) {
  const [other, setOther] = useState(adjacent[0]?.id ?? "");

  async function merge() {
    await streams.mergeShards({ stream: stream.name, shard: shard.id, adjacentShard: other });
    toast("Merged the shards");
    onChange();
  }

  return (
    <FormDialog title={`Merge ${shard.id}`} submit="Merge shards" onSubmit={merge} onClose={onClose}>
      <p>Both shards close, and one new shard takes their keys with half of their combined capacity.</p>
      <Field label="Adjacent shard">
        <Select
          value={other}
          onValue={setOther}
          options={adjacent.map((s) => ({ value: s.id, label: `${s.id} (${formatShare(span(s).share)} of keys)` }))}
        />
      </Field>
    </FormDialog>
  );
}

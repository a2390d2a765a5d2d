import { useState } from "preact/hooks";
import { From_Kind } from "../../gen/runnel/v1/record_pb";
import { Field, FormDialog, Input, Notice, Select, toast } from "../../ui";
import { groups } from "./groups";

const targets = [
  { kind: From_Kind.TRIM_HORIZON, label: "The oldest record", effect: "All retained records are processed again." },
  { kind: From_Kind.LATEST, label: "The end of the stream", effect: "All unprocessed records are skipped." },
  {
    kind: From_Kind.AT_TIMESTAMP,
    label: "A point in time",
    effect: "Earlier records are skipped, and later ones are processed again.",
  },
  {
    kind: From_Kind.AT_SEQUENCE,
    label: "A sequence number",
    effect: "Earlier records are skipped; that record and later ones are processed again.",
  },
] as const;

interface Props {
  stream: string;
  group: string;
  /** The only shard to reset; all if absent. */
  shard?: string;
  onDone: () => void;
  onClose: () => void;
}

export function ResetDialog({ stream, group, shard, onDone, onClose }: Props) {
  const [label, setLabel] = useState<string>(targets[0].label);
  const [time, setTime] = useState("");
  const [sequence, setSequence] = useState("");
  const { kind, effect } = targets.find((target) => target.label === label) ?? targets[0];
  const [atTime, atSequence] = [kind === From_Kind.AT_TIMESTAMP, kind === From_Kind.AT_SEQUENCE];

  async function reset() {
    const to = {
      kind,
      timestampMs: atTime ? BigInt(Date.parse(time)) : 0n,
      sequence: atSequence ? sequence.trim() : "",
    };
    await groups.resetGroup({ stream, group, to, shards: shard ? [shard] : [] });
    toast(`Reset ${shard ?? group}`);
    onDone();
  }

  return (
    <FormDialog
      danger
      title={`Reset ${shard ?? group}`}
      submit={shard ? "Reset shard" : "Reset all shards"}
      onSubmit={reset}
      onClose={onClose}
    >
      <Field label="Continue from">
        <Select
          value={label}
          onValue={setLabel}
          options={targets.filter((t) => shard || t.kind !== From_Kind.AT_SEQUENCE).map((t) => t.label)}
        />
      </Field>
      {atTime && (
        <Field label="Arrival time" hint={`In your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`}>
          <Input required type="datetime-local" step={1} max="9999-12-31T23:59" value={time} onValue={setTime} />
        </Field>
      )}
      {atSequence && (
        <Field label="Sequence number">
          <Input required mono inputMode="numeric" value={sequence} onValue={setSequence} />
        </Field>
      )}
      <Notice tone="warn" title={effect}>
        The current checkpoints are lost. Running members move at their next heartbeat.
      </Notice>
    </FormDialog>
  );
}

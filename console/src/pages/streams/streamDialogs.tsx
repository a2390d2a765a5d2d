import { useState } from "preact/hooks";
import { aws, fullName } from "../../api";
import { links, navigate } from "../../app/router";
import { StreamMode } from "../../gen/runnel/v1/stream_pb";
import { Field, fmt, FormDialog, Input, Select, toast } from "../../ui";
import { isOnDemand, nameError, streams, type TabProps } from "./data";
import { UndoNotice } from "./undo";

type Props = TabProps & { onClose: () => void };

const maxScaleTarget = 10_000;
const maxShardLimit = 1_000_000;

interface CountProps {
  label: string;
  hint: string;
  min: number;
  max: number;
  value: string;
  onValue: (text: string) => void;
}

/** A whole number. The browser keeps the form from being submitted while it is out of range. */
function CountField({ label, hint, ...input }: CountProps) {
  return (
    <Field label={label} hint={hint}>
      <Input type="number" required step={1} {...input} />
    </Field>
  );
}

function RetentionField(props: Pick<CountProps, "value" | "onValue">) {
  return (
    <CountField label="Retention in hours" hint="From 24 to 8,760. A week has 168." min={24} max={8760} {...props} />
  );
}

function capacity(text: string): string {
  const shards = Math.max(1, Math.floor(Number(text)));
  return `Takes up to ${fmt.number(1000 * shards)} records and ${fmt.number(shards)} MiB per second.`;
}

export function CreateDialog({ onClose }: { onClose: () => void }) {
  const [name, setName] = useState("");
  const [mode, setMode] = useState("Provisioned");
  const [shards, setShards] = useState("1");
  const [hours, setHours] = useState("24");
  const onDemand = mode === "On-demand";
  const error = nameError(name);

  async function create() {
    await streams.createStream({
      name: fullName(name),
      mode: onDemand ? StreamMode.ON_DEMAND : StreamMode.PROVISIONED,
      shards: onDemand ? 0 : Number(shards),
      retentionHours: Number(hours),
    });
    toast(`Created stream ${name}`);
    onClose(); // first, so that going back does not reopen the dialog
    navigate(links.stream(name));
  }

  return (
    <FormDialog title="Create stream" submit="Create" disabled={!!error} onSubmit={create} onClose={onClose}>
      <Field label="Name" error={error}>
        <Input required placeholder="orders" value={name} onValue={setName} />
      </Field>
      <Field
        label="Capacity mode"
        hint={
          onDemand
            ? "Starts with 4 shards, and scales with its traffic."
            : "You choose the capacity, and can change it later."
        }
      >
        <Select options={["Provisioned", "On-demand"]} value={mode} onValue={setMode} />
      </Field>
      {!onDemand && (
        <CountField
          label="Shards"
          hint={capacity(shards)}
          min={1}
          max={maxShardLimit}
          value={shards}
          onValue={setShards}
        />
      )}
      <RetentionField value={hours} onValue={setHours} />
    </FormDialog>
  );
}

export function ReshardDialog({ stream, onChange, onClose }: Props) {
  const min = Math.ceil(stream.openShards / 2);
  const max = Math.min(2 * stream.openShards, maxScaleTarget);
  const [target, setTarget] = useState(String(max));

  async function reshard() {
    await streams.updateShardCount({ stream: stream.name, target: Number(target) });
    toast(`Resharding to ${fmt.plural(Number(target), "shard")}`);
    onChange();
  }

  return (
    <FormDialog title="Reshard" submit="Reshard" onSubmit={reshard} onClose={onClose}>
      <p>
        The stream has {fmt.plural(stream.openShards, "open shard")}. Resharding divides its keys evenly while writes
        continue. Existing records stay readable in the closed shards.
      </p>
      <CountField
        label="Open shards"
        hint={`From ${fmt.number(min)} to ${fmt.number(max)} in one step. ${capacity(target)}`}
        min={min}
        max={max}
        value={target}
        onValue={setTarget}
      />
    </FormDialog>
  );
}

export function RetentionDialog({ stream, onChange, onClose }: Props) {
  const [text, setText] = useState(String(stream.retentionHours));
  const hours = Number(text);
  const shorter = hours >= 24 && hours < stream.retentionHours;

  // These two operations need only the right for their direction, and an increase cannot delete
  // records if someone else has raised the retention meanwhile. SetRetention has neither property.
  async function save() {
    await aws("kinesis", `${shorter ? "Decrease" : "Increase"}StreamRetentionPeriod`, {
      StreamARN: stream.arn,
      RetentionPeriodHours: hours,
    });
    toast("Changed the retention period");
    onChange();
  }

  return (
    <FormDialog
      title="Change retention"
      submit={shorter ? "Shorten retention" : "Save"}
      danger={shorter}
      disabled={hours === stream.retentionHours}
      onSubmit={save}
      onClose={onClose}
    >
      <RetentionField value={text} onValue={setText} />
      {shorter && (
        <>
          <p>
            Records older than {fmt.plural(hours, "hour")} become unreadable at once, even if no consumer has read them.
          </p>
          <UndoNotice stream={stream} />
        </>
      )}
    </FormDialog>
  );
}

export function ModeDialog({ stream, onChange, onClose }: Props) {
  const toOnDemand = !isOnDemand(stream);
  const target = toOnDemand ? "on-demand" : "provisioned";

  async function save() {
    const value = toOnDemand ? StreamMode.ON_DEMAND : StreamMode.PROVISIONED;
    await streams.updateStream({ stream: stream.name, change: { case: "mode", value } });
    toast(`Switched to ${target} mode`);
    onChange();
  }

  return (
    <FormDialog title="Change capacity mode" submit={`Switch to ${target}`} onSubmit={save} onClose={onClose}>
      <p>
        {toOnDemand
          ? "Runnel will split and merge shards to follow the traffic, and you can no longer reshard by hand."
          : `The stream will keep its ${fmt.plural(stream.openShards, "open shard")} until you reshard it.`}{" "}
        Kinesis quotas allow two switches in 24 hours.
      </p>
    </FormDialog>
  );
}

export function RecordSizeDialog({ stream, onChange, onClose }: Props) {
  const [kib, setKib] = useState(String(stream.maxRecordBytes / 1024));

  async function save() {
    await streams.updateStream({ stream: stream.name, change: { case: "maxRecordKib", value: Number(kib) } });
    toast("Changed the maximum record size");
    onChange();
  }

  return (
    <FormDialog title="Change record size" submit="Save" onSubmit={save} onClose={onClose}>
      <CountField
        label="Maximum size in KiB"
        hint="From 1,024 to 10,240."
        min={1024}
        max={10_240}
        value={kib}
        onValue={setKib}
      />
    </FormDialog>
  );
}

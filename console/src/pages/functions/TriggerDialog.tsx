import { useState } from "preact/hooks";
import { region } from "../../api";
import type { Trigger } from "../../gen/runnel/v1/function_pb";
import { Checkbox, Field, FormDialog, Input, TextArea } from "../../ui";
import { useSourceFields } from "../streams/useSourceFields";
import { functions, streamName, target } from "./api";

const unlimited = -1;

const numbers = {
  batchSize: { label: "Batch size", min: 1, max: 10_000, initial: 100 },
  batchWindowSeconds: { label: "Batch window (seconds)", min: 0, max: 300, initial: 0 },
  parallelization: { label: "Concurrent batches per shard", min: 1, max: 10, initial: 1 },
  maxRetries: { label: "Retries", min: 0, max: 10_000, initial: unlimited },
  maxRecordAgeSeconds: { label: "Maximum record age (seconds)", min: 60, max: 604_800, initial: unlimited },
};

interface Props {
  name: string;
  /** The trigger to change. Without one, the dialog creates a trigger. */
  trigger?: Trigger;
  onSaved: () => void;
  onClose: () => void;
}

export function TriggerDialog({ name, trigger, onSaved, onClose }: Props) {
  const old = trigger?.settings;
  const source = useSourceFields(!trigger);
  // Only what the user edits is sent, so the rest keeps its value or gets the server's default.
  const [typed, setTyped] = useState<Record<string, string>>({});
  const [bisect, setBisect] = useState<boolean>();
  const [partialFailures, setPartialFailures] = useState<boolean>();
  const [failureBucket, setFailureBucket] = useState<string>();
  const [filters, setFilters] = useState<string>();

  async function save() {
    const settings = {
      ...Object.fromEntries(Object.entries(typed).map(([key, text]) => [key, text ? Number(text) : unlimited])),
      bisect,
      partialFailures,
      failureBucket,
      filters: filters === undefined ? undefined : { patterns: filters.split("\n").filter((line) => line.trim()) },
    };
    if (trigger) await functions.updateTrigger({ region: region(), id: trigger.id, settings });
    else await functions.createTrigger({ ...target(name), source: source.name, from: source.from, settings });
    onSaved();
  }

  function number(key: keyof typeof numbers) {
    const { label, min, max, initial } = numbers[key];
    const value = old?.[key] ?? initial;
    return (
      <Field label={label}>
        <Input
          type="number"
          min={min}
          max={max}
          required={initial !== unlimited}
          placeholder={initial === unlimited ? "Unlimited" : undefined}
          value={typed[key] ?? (value === unlimited ? "" : value)}
          onValue={(text) => setTyped({ ...typed, [key]: text })}
        />
      </Field>
    );
  }
  return (
    <FormDialog
      wide
      title={trigger ? `Edit the trigger on ${streamName(trigger)}` : "Add trigger"}
      submit={trigger ? "Save" : "Add"}
      onSubmit={save}
      onClose={onClose}
    >
      {source.fields}
      <div class="columns">
        {number("batchSize")}
        {number("batchWindowSeconds")}
        {number("parallelization")}
      </div>
      <div class="columns">
        {number("maxRetries")}
        {number("maxRecordAgeSeconds")}
        <Field label="Bucket for failures">
          <Input mono placeholder="None" value={failureBucket ?? old?.failureBucket ?? ""} onValue={setFailureBucket} />
        </Field>
      </div>
      <p class="muted">
        A failing batch blocks its shard until it reaches one of these limits. It is then skipped, and saved in the
        bucket if there is one.
      </p>
      <Checkbox
        label="Split a failed batch and retry its halves"
        checked={bisect ?? old?.bisect ?? false}
        onValue={setBisect}
      />
      <Checkbox
        label="The function returns batchItemFailures"
        checked={partialFailures ?? old?.partialFailures ?? false}
        onValue={setPartialFailures}
      />
      <Field
        label="Filters"
        hint="One event pattern on each line. If there are any, records that match none are skipped."
      >
        <TextArea
          mono
          rows={2}
          placeholder='{"data": {"status": ["paid"]}}'
          onValue={setFilters}
          value={filters ?? old?.filters?.patterns.map((pattern) => pattern.replace(/\s*\n\s*/g, " ")).join("\n") ?? ""}
        />
      </Field>
    </FormDialog>
  );
}

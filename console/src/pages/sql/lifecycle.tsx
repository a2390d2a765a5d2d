import { useState } from "preact/hooks";
import {
  SqlPosition_Kind as Position,
  SqlRowtime,
  type Application,
  type SqlDefinition,
} from "../../gen/runnel/v1/sql_pb";
import { Facts, Field, fmt, FormDialog, Input, Notice, Select } from "../../ui";
import type { Change } from "./draft";

export function SettingsFields({
  definition,
  running,
  onChange,
}: {
  definition: SqlDefinition;
  running?: boolean;
  onChange: Change;
}) {
  const effect =
    definition.rowtime === SqlRowtime.ARRIVAL
      ? "Old records fall into the same windows as in a preview."
      : "A backlog falls into the current window.";
  return (
    <>
      <Field label="Description">
        <Input
          placeholder="Optional"
          value={definition.description}
          onValue={(description) => onChange({ description })}
        />
      </Field>
      <Field label="ROWTIME" hint={running ? "Stop the application to change this." : effect}>
        <Select
          disabled={running}
          value={String(definition.rowtime)}
          onValue={(mode) => onChange({ rowtime: Number(mode) })}
          options={[
            { value: String(SqlRowtime.ARRIVAL), label: "When the record was stored" },
            { value: String(SqlRowtime.PROCESSING), label: "When the record is read, as on AWS" },
          ]}
        />
      </Field>
    </>
  );
}

export function SettingsDialog(props: {
  application: Application;
  definition: SqlDefinition;
  onChange: Change;
  onClose: () => void;
}) {
  const { application: a } = props;
  const [changes, setChanges] = useState<Partial<SqlDefinition>>({});
  return (
    <FormDialog title="Settings" submit="Apply" onSubmit={async () => props.onChange(changes)} onClose={props.onClose}>
      <SettingsFields
        definition={{ ...props.definition, ...changes }}
        running={a.status !== "READY"}
        onChange={(more) => setChanges({ ...changes, ...more })}
      />
      <Facts
        items={[
          ["Version", String(a.version)],
          ["Updated", fmt.dateTime(Number(a.updatedMs))],
          ["ARN", <span class="mono">{a.arn}</span>],
        ]}
      />
    </FormDialog>
  );
}

const positions = [
  {
    kind: Position.LAST_STOPPED_POINT,
    label: "Where it last stopped",
    hint: "Resumes with its open windows. A first start reads only new records.",
  },
  { kind: Position.NOW, label: "New records", hint: "Skips the records that the source already holds." },
  {
    kind: Position.TRIM_HORIZON,
    label: "Oldest record",
    hint: "Reads all that the source holds, including records that an earlier run has processed.",
  },
  { kind: Position.AT_TIMESTAMP, label: "A time", hint: "Reads the records stored since then." },
];

interface StartProps {
  unsaved: boolean;
  hasOutput: boolean;
  onStart: (from: { kind: Position; timestampMs: bigint }) => Promise<void>;
  onClose: () => void;
}

export function StartDialog({ unsaved, hasOutput, onStart, onClose }: StartProps) {
  const [kind, setKind] = useState(Position.LAST_STOPPED_POINT);
  const [time, setTime] = useState("");
  const timed = kind === Position.AT_TIMESTAMP;
  return (
    <FormDialog
      title="Start application"
      submit={unsaved ? "Save and start" : "Start"}
      onClose={onClose}
      onSubmit={async () => onStart({ kind, timestampMs: BigInt(timed ? Date.parse(time) : 0) })}
    >
      <Field label="Start from" hint={positions.find((p) => p.kind === kind)?.hint}>
        <Select
          value={String(kind)}
          onValue={(value) => setKind(Number(value))}
          options={positions.map((p) => ({ value: String(p.kind), label: p.label }))}
        />
      </Field>
      {timed && (
        <Field label="Local time">
          <Input type="datetime-local" required max="9999-12-31T23:59" value={time} onValue={setTime} />
        </Field>
      )}
      {!hasOutput && (
        <Notice tone="info" title="No output is connected">
          You can watch the results here, but nothing stores them.
        </Notice>
      )}
    </FormDialog>
  );
}

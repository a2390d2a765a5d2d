import { useState } from "preact/hooks";
import { arn } from "../../api";
import { Link, path } from "../../app/router";
import type { Queue } from "../../gen/runnel/v1/queue_pb";
import { Field, FormDialog, Input, Notice } from "../../ui";
import { isOnDemand } from "../streams/data";
import { useSourceFields } from "../streams/useSourceFields";
import { queues } from "./api";

interface Props {
  /** The queue to change. Without one, the dialog creates a queue. */
  queue?: Queue;
  onSaved: (name: string) => void;
  onClose: () => void;
}

export function QueueDialog({ queue, onSaved, onClose }: Props) {
  const [name, setName] = useState(queue?.name ?? "");
  const [visibility, setVisibility] = useState(String(queue?.visibilityTimeoutSeconds ?? 30));
  const [receives, setReceives] = useState(String(queue?.maxReceiveCount ?? 6));
  const source = useSourceFields(!queue);

  async function save() {
    const settings = { visibilityTimeoutSeconds: Number(visibility), maxReceiveCount: Number(receives) };
    if (queue) await queues.updateQueue({ queue: queue.arn, settings });
    else
      await queues.createQueue({ name, stream: arn("kinesis", `stream/${source.name}`), from: source.from, settings });
    onSaved(name);
  }

  return (
    <FormDialog
      title={queue ? `Edit ${name}` : "Create queue"}
      submit={queue ? "Save" : "Create"}
      onSubmit={save}
      onClose={onClose}
    >
      {!queue && (
        <Field label="Name">
          <Input mono required value={name} onValue={setName} />
        </Field>
      )}
      {source.fields}
      {source.stream && !isOnDemand(source.stream) && (
        <Notice tone="warn">
          A queue needs an on-demand stream. Change the mode in{" "}
          <Link to={path(["streams", source.name, "settings"])}>the settings of {source.name}</Link>.
        </Notice>
      )}
      <Field
        label="Visibility timeout (seconds)"
        hint="A received record is delivered again unless it is acknowledged in this time."
      >
        <Input required type="number" min={0} max={43_200} value={visibility} onValue={setVisibility} />
      </Field>
      <Field label="Maximum receives" hint="After this many deliveries, a record becomes a dead letter. 0 means never.">
        <Input required type="number" min={0} max={1000} value={receives} onValue={setReceives} />
      </Field>
    </FormDialog>
  );
}

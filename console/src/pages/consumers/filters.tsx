import { useState } from "preact/hooks";
import { client } from "../../api";
import { FilterService } from "../../gen/runnel/v1/filter_pb";
import { Field, FormDialog, TextArea, toast } from "../../ui";

export const filters = client(FilterService);

interface Props {
  /** The stream's full name. */
  stream: string;
  kind: "consumer" | "group";
  name: string;
  current: string;
  onDone: () => void;
  onClose: () => void;
}

const effects = {
  consumer: "Its subscriptions, including those of the KCL and the AWS SDKs, receive only the records that match.",
  group: "Stop the group's members first. It keeps its checkpoints, and then admits only members with this filter.",
};

export function FilterDialog({ stream, kind, name, current, onDone, onClose }: Props) {
  const [text, setText] = useState(current);
  const pattern = text.trim();

  async function save() {
    if (kind === "consumer") await filters.setConsumerFilter({ stream, consumer: name, pattern });
    else await filters.setGroupFilter({ stream, group: name, pattern });
    toast(`${pattern ? "Changed" : "Removed"} the filter of ${name}`);
    onDone();
  }

  return (
    <FormDialog
      title={`Filter of ${name}`}
      submit="Save"
      disabled={pattern === current}
      onSubmit={save}
      onClose={onClose}
    >
      <p>{effects[kind]} Records that were skipped are not sent again when the filter changes.</p>
      <Field
        label="Pattern"
        hint="In the syntax of Lambda's event filters, on partitionKey and data. Empty for no filter."
      >
        <TextArea mono rows={5} placeholder='{"data": {"status": ["failed"]}}' value={text} onValue={setText} />
      </Field>
    </FormDialog>
  );
}

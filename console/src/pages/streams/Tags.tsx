import { useState } from "preact/hooks";
import { aws, useQuery } from "../../api";
import { Button, Card, confirm, Field, FormDialog, Input, Loaded, Table } from "../../ui";

interface Tag {
  Key: string;
  Value?: string;
}

const maxTags = 50;

export function Tags({ arn }: { arn: string }) {
  const [editing, setEditing] = useState<Tag>();
  const query = useQuery(
    (signal) => aws<{ Tags: Tag[] }>("kinesis", "ListTagsForStream", { StreamARN: arn, Limit: maxTags }, signal),
    [arn],
  );

  async function save(key: string, value: string) {
    await aws("kinesis", "AddTagsToStream", { StreamARN: arn, Tags: { [key]: value } });
    query.refresh();
  }

  async function remove({ Key }: Tag) {
    if (
      !(await confirm({
        title: "Remove tag?",
        body: `The stream will no longer have the tag ${Key}.`,
        action: "Remove",
      }))
    )
      return;
    await aws("kinesis", "RemoveTagsFromStream", { StreamARN: arn, TagKeys: [Key] });
    query.refresh();
  }

  return (
    <Card
      flush
      title="Tags"
      actions={
        <Button icon="plus" onClick={() => setEditing({ Key: "" })}>
          Add tag
        </Button>
      }
    >
      <Loaded query={query}>
        {({ Tags }) => (
          <Table
            label="Tags"
            rows={Tags}
            rowKey={(tag) => tag.Key}
            empty="No tags. Add one to record an owner or an environment."
            columns={[
              { header: "Key", cell: (tag) => tag.Key },
              { header: "Value", cell: (tag) => tag.Value },
              {
                header: "",
                width: 110,
                align: "right",
                cell: (tag) => (
                  <>
                    <Button
                      small
                      variant="ghost"
                      icon="edit"
                      label={`Edit ${tag.Key}`}
                      onClick={() => setEditing(tag)}
                    />
                    <Button
                      small
                      variant="ghost"
                      icon="trash"
                      label={`Remove ${tag.Key}`}
                      onClick={() => remove(tag)}
                    />
                  </>
                ),
              },
            ]}
          />
        )}
      </Loaded>
      {editing && <TagDialog tag={editing} onSave={save} onClose={() => setEditing(undefined)} />}
    </Card>
  );
}

interface DialogProps {
  tag: Tag;
  onSave: (key: string, value: string) => Promise<void>;
  onClose: () => void;
}

function TagDialog({ tag, onSave, onClose }: DialogProps) {
  const [key, setKey] = useState(tag.Key);
  const [value, setValue] = useState(tag.Value ?? "");
  return (
    <FormDialog
      title={tag.Key ? "Edit tag" : "Add tag"}
      submit="Save"
      onSubmit={() => onSave(key, value)}
      onClose={onClose}
    >
      <Field label="Key">
        <Input required disabled={!!tag.Key} value={key} onValue={setKey} />
      </Field>
      <Field label="Value">
        <Input value={value} onValue={setValue} />
      </Field>
    </FormDialog>
  );
}

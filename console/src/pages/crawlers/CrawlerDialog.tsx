import { useState } from "preact/hooks";
import { aws } from "../../api";
import { Field, FormDialog, Input, Select, TextArea } from "../../ui";
import { foldersOf, schedules, type Crawler } from "./crawler";

interface Props {
  /** The crawler to change. Without one, the dialog creates a crawler. */
  crawler?: Crawler;
  folder?: string;
  onSaved: (name: string) => void;
  onClose: () => void;
}

export function CrawlerDialog({ crawler, folder, onSaved, onClose }: Props) {
  const oldSchedule = crawler?.Schedule?.ScheduleExpression ?? "";
  const [name, setName] = useState(crawler?.Name ?? "");
  const [folders, setFolders] = useState(folder ?? foldersOf(crawler).join("\n"));
  const [database, setDatabase] = useState(crawler?.DatabaseName ?? "default");
  const [prefix, setPrefix] = useState(crawler?.TablePrefix ?? "");
  const [schedule, setSchedule] = useState(oldSchedule);
  const [custom, setCustom] = useState(!schedules.some(({ value }) => value === oldSchedule));
  const paths = folders
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);

  async function save() {
    const settings = {
      Name: name,
      DatabaseName: database,
      TablePrefix: prefix,
      // A target keeps the settings that this form does not show, and a paused schedule stays paused.
      Targets: {
        S3Targets: paths.map((Path) => crawler?.Targets?.S3Targets?.find((old) => old.Path === Path) ?? { Path }),
      },
      Schedule: schedule === oldSchedule ? undefined : schedule,
    };
    // The API requires a role, although a crawler runs with its creator's rights.
    if (crawler) await aws("glue", "UpdateCrawler", settings);
    else await aws("glue", "CreateCrawler", { ...settings, Role: "runnel" });
    onSaved(name);
  }

  function chooseSchedule(value: string) {
    setCustom(value === "custom");
    setSchedule(value === "custom" ? schedule || "cron(30 2 * * ? *)" : value);
  }

  return (
    <FormDialog
      title={crawler ? `Edit ${name}` : "Create crawler"}
      submit={crawler ? "Save" : "Create"}
      disabled={!name || !database || !paths.length}
      onSubmit={save}
      onClose={onClose}
    >
      {!crawler && (
        <Field label="Name">
          <Input mono value={name} onValue={setName} />
        </Field>
      )}
      <Field label="Folders" hint="One on each line. Subfolders with similar files become the partitions of one table.">
        <TextArea mono rows={2} placeholder="s3://bucket/folder/" value={folders} onValue={setFolders} />
      </Field>
      <div class="columns">
        <Field label="Database">
          <Input mono value={database} onValue={setDatabase} />
        </Field>
        <Field label="Table prefix">
          <Input mono placeholder="None" value={prefix} onValue={setPrefix} />
        </Field>
      </div>
      <Field label="Schedule">
        <Select
          value={custom ? "custom" : schedule}
          options={[...schedules, { value: "custom", label: "Custom" }]}
          onValue={chooseSchedule}
        />
      </Field>
      {custom && (
        <Field
          label="Cron expression"
          hint="Minutes, hours, day of the month, month, day of the week and year, in UTC."
        >
          <Input mono value={schedule} onValue={setSchedule} />
        </Field>
      )}
    </FormDialog>
  );
}

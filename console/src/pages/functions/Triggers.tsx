import { useState } from "preact/hooks";
import { region, useQuery } from "../../api";
import { Link, links } from "../../app/router";
import type { Trigger } from "../../gen/runnel/v1/function_pb";
import { Badge, Button, Card, confirm, fmt, Loaded, Notice, StatusBadge, Table } from "../../ui";
import { functions, listTriggers, problemOf, streamName } from "./api";
import { TriggerDialog } from "./TriggerDialog";

function lag({ progress }: Trigger) {
  if (!progress) return "–";
  if (!progress.lagRecords) return "Up to date";
  return fmt.plural(progress.lagRecords, "record") + (progress.lagMs ? `, ${fmt.duration(progress.lagMs)}` : "");
}

export function Triggers({ name }: { name: string }) {
  const query = useQuery((signal) => listTriggers(name, signal), [name], { every: 2000 });
  const [editing, setEditing] = useState<{ trigger?: Trigger }>();

  function controls(trigger: Trigger) {
    const target = { region: region(), id: trigger.id };
    const enabled = trigger.settings?.enabled;
    const toggle = () => functions.updateTrigger({ ...target, settings: { enabled: !enabled } }).then(query.refresh);
    async function remove() {
      const body = "Its position in the stream is lost. To keep the position, disable the trigger instead.";
      if (!(await confirm({ title: `Delete the trigger on ${streamName(trigger)}?`, body, action: "Delete trigger" })))
        return;
      await functions.deleteTrigger(target).then(query.refresh);
    }
    return (
      <>
        <Button
          small
          variant="ghost"
          icon={enabled ? "pause" : "play"}
          label={enabled ? "Disable trigger" : "Enable trigger"}
          onClick={toggle}
        />
        <Button small variant="ghost" icon="edit" label="Edit trigger" onClick={() => setEditing({ trigger })} />
        <Button small variant="ghost" icon="trash" label="Delete trigger" onClick={remove} />
      </>
    );
  }
  return (
    <>
      {query.data?.filter(problemOf).map((t) => (
        <Notice key={t.id} tone="bad" title={`Last result for ${streamName(t)}`}>
          {problemOf(t)}
        </Notice>
      ))}
      <Card
        flush
        title="Triggers"
        actions={
          <Button small icon="plus" onClick={() => setEditing({})}>
            Add trigger
          </Button>
        }
      >
        <Loaded query={query}>
          {(triggers) => (
            <Table
              label="Triggers"
              rows={triggers}
              rowKey={(t) => t.id}
              empty="No triggers. Add one to invoke this function with the records of a stream."
              columns={[
                { header: "Stream", cell: (t) => <Link to={links.stream(streamName(t))}>{streamName(t)}</Link> },
                { header: "Status", width: 130, cell: (t) => <StatusBadge status={t.state} /> },
                { header: "Batch size", width: 110, cell: (t) => fmt.number(t.settings?.batchSize) },
                { header: "Lag", cell: lag },
                {
                  header: "Last result",
                  cell: (t) => (problemOf(t) ? <Badge tone="bad">Failed</Badge> : (t.progress?.lastResult ?? "–")),
                },
                { header: "Actions", width: 130, align: "right", cell: controls },
              ]}
            />
          )}
        </Loaded>
      </Card>
      {editing && (
        <TriggerDialog
          name={name}
          trigger={editing.trigger}
          onSaved={query.refresh}
          onClose={() => setEditing(undefined)}
        />
      )}
    </>
  );
}

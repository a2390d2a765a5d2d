import { useState } from "preact/hooks";
import { useAction } from "../../api";
import { QueueSettlement_Action as Action, type QueueRecord } from "../../gen/runnel/v1/queue_pb";
import {
  Button,
  Card,
  confirm,
  Dialog,
  download,
  Empty,
  ErrorNotice,
  Facts,
  fmt,
  JsonView,
  Table,
  toast,
} from "../../ui";
import { asText, hexDump, visible } from "../records/data";
import { useDeadLetters } from "./useDeadLetters";

const restore = {
  action: Action.RESTORE,
  verb: "Restore",
  past: "Restored",
  body: "Workers will receive them again, so fix the cause first.",
};
const discard = {
  action: Action.ACKNOWLEDGE,
  verb: "Discard",
  past: "Discarded",
  body: "This queue will never deliver them again. The stream keeps the records.",
};
type Choice = typeof restore;

const preview = ({ data }: QueueRecord) =>
  visible(asText(data.subarray(0, 300), data.length > 300) ?? `${fmt.bytes(data.length)} of binary data`);

export function DeadLetters({ queue, count, onChange }: { queue: string; count: number; onChange: () => void }) {
  const { holder, letters } = useDeadLetters(queue);
  const [open, setOpen] = useState<QueueRecord>();
  const work = useAction((task: () => Promise<void>) => task().finally(onChange));

  const show = () =>
    work.run(async () => {
      if (!(await holder.show())) toast("No dead letter is visible. Another receiver or tab may hold them.");
    });
  async function settleAll({ action, verb, past, body }: Choice) {
    const all = fmt.plural(count, "dead letter");
    if (!(await confirm({ title: `${verb} ${all}?`, body, action: verb }))) return;
    await work.run(async () => toast(`${past} ${fmt.number(await holder.settleAll(action, count))} of ${all}`));
  }
  async function settleOne({ action, past }: Choice, letter: QueueRecord) {
    await holder.settle(action, [letter]).finally(onChange);
    toast(`${past} the dead letter`);
  }

  const actions = count > 0 && (
    <>
      {letters.length > 0 && (
        <Button small icon="refresh" disabled={work.busy} onClick={show}>
          Refresh
        </Button>
      )}
      {[discard, restore].map((choice) => (
        <Button small key={choice.verb} disabled={work.busy} onClick={() => settleAll(choice)}>
          {choice.verb} all
        </Button>
      ))}
    </>
  );
  const empty = count ? (
    <Empty
      icon="warning"
      title={fmt.plural(count, "dead letter")}
      action={
        <Button disabled={work.busy} onClick={show}>
          Show dead letters
        </Button>
      }
    >
      While this page shows a dead letter, other receivers do not get it.
    </Empty>
  ) : (
    <Empty icon="check" title="No dead letters">
      Records that reach the maximum receives without an acknowledgement appear here.
    </Empty>
  );
  return (
    <>
      {work.error && <ErrorNotice error={work.error} />}
      <Card
        flush
        title="Dead letters"
        actions={actions}
        description={
          letters.length > 0 &&
          `Showing ${letters.length} of ${fmt.number(Math.max(count, letters.length))}. Select one to restore or discard it.`
        }
      >
        <Table
          label="Dead letters"
          rows={letters}
          rowKey={(l) => l.receiptHandle}
          onRowClick={setOpen}
          empty={empty}
          columns={[
            { header: "Arrived", width: 180, cell: (l) => fmt.dateTime(l.arrivedMs) },
            { header: "Partition key", mono: true, cell: (l) => visible(l.partitionKey) },
            { header: "Data", width: "3fr", mono: true, cell: preview },
            { header: "Receives", width: 100, align: "right", cell: (l) => l.receiveCount },
          ]}
        />
      </Card>
      {open && letters.includes(open) && (
        <Dialog
          wide
          title="Dead letter"
          onClose={() => setOpen(undefined)}
          footer={
            <>
              <Button icon="download" onClick={() => download("dead-letter.bin", open.data.slice())}>
                Download
              </Button>
              <Button icon="trash" onClick={() => settleOne(discard, open)}>
                Discard
              </Button>
              <Button variant="primary" onClick={() => settleOne(restore, open)}>
                Restore
              </Button>
            </>
          }
        >
          <JsonView text={asText(open.data) ?? hexDump(open.data.subarray(0, 4096))} />
          <Facts
            items={[
              ["Partition key", <span class="mono">{visible(open.partitionKey)}</span>],
              ["Size", fmt.bytes(open.data.length)],
              ["Arrived", fmt.dateTime(open.arrivedMs)],
              ["First received", fmt.dateTime(open.firstReceivedMs)],
            ]}
          />
        </Dialog>
      )}
    </>
  );
}

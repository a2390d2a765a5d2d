import { useEffect, useRef, useState } from "preact/hooks";
import { useAction, useQuery } from "../../api";
import { Link } from "../../app/router";
import type { Delivery } from "../../gen/runnel/v1/delivery_pb";
import type { DeadLetter, DeadLetterPosition } from "../../gen/runnel/v1/delivery_status_pb";
import {
  Button,
  Card,
  confirm,
  Dialog,
  Empty,
  ErrorNotice,
  Facts,
  fmt,
  JsonView,
  Loaded,
  Notice,
  Table,
} from "../../ui";
import { objectLink } from "../buckets/api";
import { Pager } from "../buckets/Pager";
import { asText, hexDump } from "../buckets/preview/text";
import { deliveries, statuses } from "./api";

/** Retries one error object after another. Stopping, or leaving the page, lets the current one finish. */
function useRetry(name: string, onEnd: () => void) {
  const [progress, setProgress] = useState<{ delivered: bigint; failed: bigint; reason: string }>();
  const stopped = useRef(false);
  const stop = () => void (stopped.current = true);
  useEffect(() => stop, []);
  const action = useAction(async () => {
    stopped.current = false;
    let sum = { delivered: 0n, failed: 0n, reason: "" };
    setProgress(undefined);
    try {
      for (let after = ""; !stopped.current;) {
        const { object, records, failed, reason } = await deliveries.retryDelivery({ name, after });
        sum = {
          delivered: sum.delivered + records - failed,
          failed: sum.failed + failed,
          reason: reason || sum.reason,
        };
        setProgress(sum);
        if (!object) break;
        after = object;
      }
    } finally {
      onEnd();
    }
  });
  return { ...action, progress, stop };
}

export function DeadLetters({ delivery: { name, paused } }: { delivery: Delivery }) {
  const [trail, setTrail] = useState<DeadLetterPosition[]>([]);
  const [open, setOpen] = useState<DeadLetter>();
  // Reads are audited and can list a large bucket, so the page does not poll.
  const query = useQuery((signal) => statuses.readDeadLetters({ name, from: trail.at(-1) }, { signal }), [name, trail]);
  const { progress, ...retry } = useRetry(name, () => setTrail([]));

  async function retryAll() {
    const body =
      "They go through the current processors to the current destination, so fix the cause first. Records that arrive are removed from the error output.";
    if (await confirm({ title: "Retry all dead letters?", body, action: "Retry" })) void retry.run();
  }

  return (
    <>
      {retry.error && <ErrorNotice error={retry.error} />}
      {progress && (
        <Notice
          tone={retry.busy ? "info" : progress.failed ? "warn" : "ok"}
          title={`Delivered ${fmt.plural(progress.delivered, "record")}${retry.busy ? " so far" : ""}`}
        >
          {progress.failed > 0 && `Some records failed again and stay here: ${progress.reason}`}
        </Notice>
      )}
      <Loaded query={query}>
        {({ bucket, letters, next }) => (
          <Card
            flush
            title="Dead letters"
            description={`Records that could not be delivered, kept in the ${bucket ? `bucket ${bucket}` : "cluster"}.`}
            actions={
              <>
                <Button small icon="refresh" onClick={query.refresh}>
                  Refresh
                </Button>
                {retry.busy && (
                  <Button small icon="stop" onClick={retry.stop}>
                    Stop
                  </Button>
                )}
                <Button
                  small
                  icon="delivery"
                  busy={retry.busy}
                  disabled={!!paused || letters.length + trail.length === 0}
                  onClick={retryAll}
                >
                  Retry all
                </Button>
              </>
            }
          >
            <Table
              label="Dead letters"
              rows={letters}
              rowKey={(l) => `${l.line} ${l.object}`}
              onRowClick={setOpen}
              empty={
                <Empty icon="check" title={trail.length ? "No more dead letters" : "No dead letters"}>
                  Records that a processor or the destination rejects appear here.
                </Empty>
              }
              columns={[
                { header: "Arrived", width: 180, cell: (l) => fmt.dateTime(l.arrivedMs) },
                { header: "Error", width: "2fr", cell: (l) => (l.unreadable ? "Unreadable object" : l.code) },
                { header: "Reason", width: "2fr", cell: (l) => l.message },
                {
                  header: "Data",
                  width: "2fr",
                  mono: true,
                  cell: (l) => asText(l.data.subarray(0, 300), l.size > 300) ?? `${fmt.bytes(l.size)} of binary data`,
                },
              ]}
            />
            <Pager trail={trail} next={next} onChange={setTrail} />
            {open && (
              <Dialog wide title="Dead letter" onClose={() => setOpen(undefined)}>
                <Notice tone="bad" title={open.code}>
                  {open.message}
                </Notice>
                {!open.unreadable && (
                  <JsonView text={asText(open.data, open.size > open.data.length) ?? hexDump(open.data)} />
                )}
                <Facts
                  items={[
                    [
                      "Size",
                      fmt.bytes(open.size) +
                        (open.size > open.data.length ? `, of which ${fmt.bytes(open.data.length)} are shown` : ""),
                    ],
                    ["Sequence number", <span class="mono">{open.record}</span>],
                    [
                      "Stored in",
                      bucket ? (
                        <Link to={objectLink(bucket, open.object)}>Line {open.line} of its error object</Link>
                      ) : (
                        "The cluster"
                      ),
                    ],
                  ]}
                />
              </Dialog>
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}

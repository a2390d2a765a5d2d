import { useState } from "preact/hooks";
import { fullName, useQuery } from "../../api";
import { links, navigate, path, type RouteProps } from "../../app/router";
import type { Delivery } from "../../gen/runnel/v1/delivery_pb";
import { Button, Card, confirm, Facts, fmt, JsonView, Loaded, Notice, Page, Tabs, toast } from "../../ui";
import { ObjectList } from "../buckets/ObjectList";
import { control, deliveries } from "./api";
import { DeadLetters } from "./DeadLetters";
import { Source, State } from "./DeliveryList";
import { DemoDialog } from "./DemoDialog";
import { destinationOf } from "./destinations";
import { EditDialog } from "./forms";
import { Monitoring } from "./Monitoring";

const tabs = Object.entries({
  monitoring: "Monitoring",
  objects: "Objects",
  "dead-letters": "Dead letters",
  configuration: "Configuration",
});

function Objects({ delivery }: { delivery: Delivery }) {
  const { bucket, prefix, bufferMs } = destinationOf(delivery);
  return (
    <Card
      flush
      title={`${bucket}/${prefix}`}
      description={
        delivery.bucket
          ? "Everything under this delivery stream's prefix."
          : "This bucket holds only backups, staged files and dead letters."
      }
      actions={
        <Button small icon="folder" to={links.bucket(bucket, prefix)}>
          Browse bucket
        </Button>
      }
    >
      <ObjectList
        key={`${bucket}/${prefix}`}
        bucket={bucket}
        prefix={prefix}
        recursive
        expected
        empty={`No objects yet. Records are buffered for up to ${fmt.duration(bufferMs)}.`}
      />
    </Card>
  );
}

export function DeliveryPage({ params: { name = "", tab = "monitoring" } }: RouteProps) {
  const request = { name: fullName(name) };
  const query = useQuery((signal) => deliveries.describeDelivery(request, { signal }), [name], { every: 2000 });
  const [dialog, setDialog] = useState<"demo" | "edit">();
  const delivery = query.data?.delivery;
  const destination = delivery && destinationOf(delivery);
  const active = delivery?.status === "ACTIVE";

  function closeDialog() {
    setDialog(undefined);
    query.refresh();
  }

  async function togglePause() {
    if (delivery?.paused) await control.resumeDelivery(request);
    else if (
      await confirm({
        title: `Pause ${name}?`,
        body: "Records wait until you resume. Those that expire meanwhile are lost.",
        action: "Pause",
      })
    )
      await control.pauseDelivery(request);
    query.refresh();
  }

  async function remove() {
    const body = `${delivery?.source ? "The source stream keeps its records." : "Undelivered records are lost."} Dead letters in the cluster are deleted. Delivered data stays.`;
    if (!(await confirm({ title: `Delete ${name}?`, body, action: "Delete", typed: name }))) return;
    await deliveries.deleteDelivery(request);
    toast(`Deleting ${name}`);
    navigate("/delivery");
  }

  return (
    <Page
      title={name}
      crumbs={[{ label: "Delivery", to: "/delivery" }]}
      badge={delivery && <State delivery={delivery} />}
      description={
        destination && (
          <>
            <Source delivery={delivery} /> → {destination.kind.label} <span class="mono">{destination.address}</span>
          </>
        )
      }
      actions={
        delivery && (
          <>
            <Button variant="danger" onClick={remove}>
              Delete
            </Button>
            <Button icon="edit" disabled={!active} onClick={() => setDialog("edit")}>
              Edit
            </Button>
            <Button icon={delivery.paused ? "play" : "pause"} disabled={!active} onClick={togglePause}>
              {delivery.paused ? "Resume" : "Pause"}
            </Button>
            <Button variant="primary" icon="send" disabled={!active} onClick={() => setDialog("demo")}>
              Send demo data
            </Button>
          </>
        )
      }
    >
      <Loaded query={query}>
        {({ shards }) =>
          delivery && (
            <>
              <Tabs
                label="Delivery stream"
                value={tab}
                items={tabs
                  .filter(([id]) => id !== "objects" || destination?.bucket)
                  .map(([id, label]) => ({ id, label, to: path(["delivery", name, id]) }))}
              />
              {delivery.paused && (
                <Notice tone="warn" title="Nothing is being delivered">
                  {delivery.paused}
                </Notice>
              )}
              {tab === "objects" ? (
                <Objects delivery={delivery} />
              ) : tab === "dead-letters" ? (
                <DeadLetters delivery={delivery} />
              ) : tab === "configuration" ? (
                <>
                  <Card title="Settings">
                    <Facts
                      items={[
                        ["Source", <Source delivery={delivery} />],
                        ["Created", fmt.dateTime(delivery.createdMs)],
                        ["Version", delivery.version],
                        ["Encryption key", delivery.source ? "That of the source" : delivery.key || "None"],
                      ]}
                    />
                  </Card>
                  <Card title="Destination" description="Secrets are not shown.">
                    <JsonView value={destination?.config} />
                  </Card>
                </>
              ) : (
                <Monitoring delivery={delivery} shards={shards} />
              )}
            </>
          )
        }
      </Loaded>
      {delivery && dialog === "demo" && <DemoDialog delivery={delivery} onClose={closeDialog} />}
      {delivery && dialog === "edit" && <EditDialog delivery={delivery} onClose={closeDialog} />}
    </Page>
  );
}

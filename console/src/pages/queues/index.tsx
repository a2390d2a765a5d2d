import { region } from "../../api";
import { links, navigate, useParam, type Route } from "../../app/router";
import { Button, Empty, Page } from "../../ui";
import { QueueDialog } from "./QueueDialog";
import { QueueList } from "./QueueList";
import { QueuePage } from "./QueuePage";

function Queues() {
  const [creating, setCreating] = useParam("create");
  return (
    <Page
      title="Queues"
      description="A queue shares a stream's records among workers, and redelivers each until it is acknowledged."
      actions={
        <Button variant="primary" icon="plus" onClick={() => setCreating("1")}>
          Create queue
        </Button>
      }
    >
      <QueueList
        empty={
          <Empty icon="queues" title={`No queues in ${region()}`}>
            Create one on an on-demand stream. Its workers need no shards, leases or checkpoints.
          </Empty>
        }
      />
      {creating && (
        <QueueDialog
          onSaved={(name) => navigate(links.queue(name), { replace: true })}
          onClose={() => setCreating("")}
        />
      )}
    </Page>
  );
}

export const routes: Route[] = [
  { path: "/queues", component: Queues },
  { path: "/queues/:name", component: QueuePage },
];

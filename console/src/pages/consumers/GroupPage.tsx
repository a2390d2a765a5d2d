import { useState } from "preact/hooks";
import { fullName, isNotFound, useQuery } from "../../api";
import { Link, links, navigate, type RouteProps } from "../../app/router";
import { Button, Card, CodeBlock, confirm, Empty, fmt, Loaded, Notice, Page, Table, toast } from "../../ui";
import { FilterDialog } from "./filters";
import { deliveryOf, groups, isTriggerGroup, leasesOf, useTriggerFunctions } from "./groups";
import { LeaseView } from "./LeaseView";
import { ResetDialog } from "./ResetDialog";

export function GroupPage({ params: { stream = "", group = "" } }: RouteProps) {
  const target = { stream: fullName(stream), group };
  const [resetting, setResetting] = useState<{ shard?: string }>();
  const [filtering, setFiltering] = useState(false);
  const [every, setEvery] = useState(3000);
  const query = useQuery(
    async (signal) => {
      const state = await groups.describeGroup(target, { signal });
      if (state.shards.length > 1000) setEvery(15_000); // measuring lag reads from every shard
      return { members: state.members, leases: leasesOf(state), filter: state.group?.filter ?? "" };
    },
    [stream, group],
    { every },
  );
  const delivery = deliveryOf(group);
  const triggered = useTriggerFunctions([group]).get(group);
  const gone = isNotFound(query.error);

  async function remove() {
    const body = "This deletes the group's checkpoints; the stream's records stay. Stop the group's members first.";
    if (!(await confirm({ title: `Delete ${group}?`, body, action: "Delete group", typed: group }))) return;
    await groups.deleteGroup(target);
    toast(`Deleted group ${group}`);
    navigate(links.consumers(stream));
  }

  return (
    <Page
      title={group}
      crumbs={[{ label: "Consumers", to: "/consumers" }]}
      description={
        <>
          Consumer group of <Link to={links.stream(stream)}>{stream}</Link>
        </>
      }
      actions={
        query.data &&
        !gone && (
          <>
            {!delivery && !isTriggerGroup(group) && (
              <>
                <Button variant="danger" onClick={remove}>
                  Delete group
                </Button>
                <Button onClick={() => setFiltering(true)}>Change filter</Button>
              </>
            )}
            <Button variant="primary" onClick={() => setResetting({})}>
              Reset group
            </Button>
          </>
        )
      }
    >
      {delivery && !gone && (
        <Notice tone="info" title="A delivery stream reads through this group">
          Its lag includes the records that <Link to={links.delivery(delivery)}>{delivery}</Link> is buffering. A reset
          makes it deliver records twice or skip them.
        </Notice>
      )}
      {isTriggerGroup(group) && !gone && (
        <Notice tone="info" title="A function's trigger reads through this group">
          A reset makes {triggered ? <Link to={links.function(triggered)}>{triggered}</Link> : "the function"} process
          records twice or skip them.
        </Notice>
      )}
      {gone ? (
        <Card>
          <Empty icon="consumers" title="Group not found" action={<Button to="/consumers">View all consumers</Button>}>
            The group or its stream may have been deleted, or be in another region.
          </Empty>
        </Card>
      ) : (
        <Loaded query={query}>
          {({ members, leases, filter }) => (
            <>
              {filter && (
                <Card title="Filter" description="Members receive only the records that match. Lag counts all records.">
                  <CodeBlock text={filter} />
                </Card>
              )}
              <LeaseView
                name={group}
                leases={leases}
                members={{ label: "Members", count: members.length }}
                onReset={(shard) => setResetting({ shard })}
              />
              <Card flush title="Members">
                <Table
                  label="Members"
                  rows={members}
                  rowKey={(m) => m.id}
                  empty="Nobody is reading. The next member to join continues from the checkpoints."
                  columns={[
                    { header: "Member", cell: (m) => m.label || m.id, sort: (m) => m.label },
                    { header: "ID", mono: true, cell: (m) => m.id },
                    {
                      header: "Shards",
                      width: 100,
                      align: "right",
                      cell: (m) => fmt.number(m.shards),
                      sort: (m) => m.shards,
                    },
                    { header: "Joined", width: 140, align: "right", cell: (m) => fmt.ago(Number(m.joinedMs)) },
                    {
                      header: "Last heartbeat",
                      width: 140,
                      align: "right",
                      cell: (m) => fmt.ago(Number(m.lastHeartbeatMs)),
                    },
                  ]}
                />
              </Card>
            </>
          )}
        </Loaded>
      )}
      {filtering && (
        <FilterDialog
          stream={target.stream}
          kind="group"
          name={group}
          current={query.data?.filter ?? ""}
          onDone={query.refresh}
          onClose={() => setFiltering(false)}
        />
      )}
      {resetting && (
        <ResetDialog
          {...target}
          shard={resetting.shard}
          onDone={query.refresh}
          onClose={() => setResetting(undefined)}
        />
      )}
    </Page>
  );
}

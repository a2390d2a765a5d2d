import type { GroupHealth, NodeHealth, ReplicaHealth } from "../../gen/runnel/v1/doctor_pb";
import { Badge, Card, fmt, Table } from "../../ui";
import { sentence } from "./diagnosis";

function Replica({ replica }: { replica: ReplicaHealth | undefined }) {
  if (!replica) return <span class="muted">–</span>;
  const { state, lagEntries } = replica;
  if (state === "leader") return <Badge tone="info">Leader</Badge>;
  const tone = state === "follower" ? "neutral" : state === "unreachable" || state === "quarantined" ? "bad" : "warn";
  return (
    <span>
      <Badge tone={tone}>{sentence(state)}</Badge>{" "}
      {lagEntries !== undefined && (
        <span class="muted">{lagEntries ? `${fmt.compact(Number(lagEntries))} behind` : "in sync"}</span>
      )}
    </span>
  );
}

function contents({ id, keyValue, shards }: GroupHealth): string {
  if (id === 0) return "Metadata";
  return keyValue ? "Key-value store" : fmt.plural(shards, "shard");
}

/** A row for each Raft group and a column for each node. */
export function Replicas({ nodes, groups }: { nodes: NodeHealth[]; groups: GroupHealth[] }) {
  return (
    <Card
      flush
      title="Replicas"
      description="The leader of each Raft group, and how many log entries its followers lack."
    >
      <Table
        label="Replicas"
        rows={groups}
        rowKey={(group) => String(group.id)}
        columns={[
          {
            header: "Group",
            width: "140px",
            cell: (group) => (
              <span>
                {group.id} {!group.leader && <Badge tone="bad">No leader</Badge>}
              </span>
            ),
          },
          { header: "Holds", width: "160px", cell: contents },
          ...nodes.map(({ id }) => ({
            header: id,
            width: "2fr",
            cell: (group: GroupHealth) => <Replica replica={group.replicas.find(({ node }) => node === id)} />,
          })),
        ]}
      />
    </Card>
  );
}

import { client, useQuery } from "../../api";
import { BalanceService, type GetBalanceResponse } from "../../gen/runnel/v1/balance_pb";
import { Card, fmt, Loaded, Notice, Table } from "../../ui";
import { sentence } from "./diagnosis";

function summary({ state, reason, enabled }: GetBalanceResponse) {
  return `${sentence(state)}${enabled ? "" : " (balancing is off)"}${reason && `: ${reason}`}.`;
}

/** Each node's share of the last minute's puts. */
export function Load() {
  const query = useQuery((signal) => client(BalanceService).getBalance({}, { signal }), [], { every: 3000 });
  const hot = query.data?.hotShards ?? [];
  return (
    <>
      {hot.length > 0 && (
        <Notice tone="warn" title="Too hot for any move to help">
          {hot.map(({ stream, shard, node, rate }) => (
            <div key={`${stream}/${shard}`}>
              <code>{shard}</code> of stream <code>{stream}</code> has {fmt.percent(rate?.share)} of the load, on node{" "}
              <code>{node}</code>.
            </div>
          ))}
        </Notice>
      )}
      <Card flush title="Load" description={query.data && summary(query.data)}>
        <Loaded query={query}>
          {({ nodes }) => (
            <Table
              label="Load"
              rows={nodes}
              rowKey={(n) => n.node}
              empty="The load has not been measured."
              columns={[
                { header: "Node", mono: true, width: 170, cell: (n) => n.node },
                { header: "Shards led", align: "right", cell: (n) => fmt.number(n.shards) },
                { header: "Bytes", align: "right", cell: (n) => fmt.byteRate(n.led?.bytesPerSecond) },
                { header: "Records", align: "right", cell: (n) => fmt.rate(n.led?.recordsPerSecond) },
                { header: "As leader", align: "right", cell: (n) => fmt.percent(n.led?.share) },
                { header: "As any replica", align: "right", cell: (n) => fmt.percent(n.replicaShare) },
                { header: "Fair share", align: "right", cell: (n) => fmt.percent(n.fairShare) },
                { header: "Stored", align: "right", cell: (n) => fmt.bytes(Number(n.storedBytes)) },
              ]}
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}

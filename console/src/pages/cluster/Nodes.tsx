import type { DiagnoseResponse, DiskHealth, NodeHealth } from "../../gen/runnel/v1/doctor_pb";
import { Badge, fmt, Meter } from "../../ui";
import { sentence } from "./diagnosis";

function State({ node }: { node: NodeHealth }) {
  if (!node.reached) return <Badge tone="bad">Unreachable</Badge>;
  if (node.notReady) return <Badge tone="bad">Not ready</Badge>;
  return node.draining ? <Badge tone="warn">Draining</Badge> : <Badge tone="ok">Ready</Badge>;
}

function Disk({ disk }: { disk: DiskHealth }) {
  const [free, total] = [Number(disk.freeBytes), Number(disk.totalBytes)];
  if (!total) return null;
  const used = 1 - free / total;
  return (
    <div class="cluster-disk">
      <span class="muted">Disk</span>
      <span>
        {fmt.bytes(free)} free of {fmt.bytes(total)}
      </span>
      <Meter
        label="Disk space in use"
        value={used}
        tone={disk.spareBytes <= 0 ? "bad" : used > 0.9 ? "warn" : undefined}
      />
    </div>
  );
}

function facts(node: NodeHealth, { groups, standalone }: DiagnoseResponse) {
  const led = groups.filter(({ leader }) => leader === node.id);
  const shards = led.reduce((sum, group) => sum + group.shards, 0);
  const member = node.reached && !standalone;
  const retries = node.sdkRetries;
  return Object.entries({
    Zone: !standalone && (node.zone || "None"),
    "gRPC address": node.grpcAddress && <span class="mono">{node.grpcAddress}</span>,
    Leads: member && `${fmt.plural(led.length, "group")}, ${fmt.plural(shards, "shard")}`,
    Version: node.version,
    "Newest format": node.supports,
    Uptime: node.disk && fmt.duration(Number(node.uptimeMs)),
    "Clock skew": member && `${String(node.clockSkewMs)} ms`,
    "Mean disk sync": node.disk && `${node.disk.syncMs.toFixed(1)} ms`,
    "SDK retry window": retries && (retries.enabled ? fmt.duration(retries.windowMs) : "Off"),
    "Duplicates avoided": retries?.enabled && fmt.plural(retries.duplicatesAvoided, "record"),
  }).filter(([, value]) => value);
}

export function Nodes({ nodes, cluster }: { nodes: NodeHealth[]; cluster: DiagnoseResponse }) {
  return (
    <ul class="cluster-nodes" aria-label="Nodes">
      {nodes.map((node) => (
        <li key={node.id} data-reached={node.reached}>
          <div class="row">
            <h2 class="mono">{node.id}</h2>
            <span class="muted grow">{node.id === cluster.node && "this node"}</span>
            <State node={node} />
          </div>
          {node.notReady && <p>{sentence(node.notReady)}</p>}
          <dl>
            {facts(node, cluster).map(([label, value]) => (
              <div key={label}>
                <dt class="muted">{label}</dt>
                <dd>{value}</dd>
              </div>
            ))}
          </dl>
          {node.disk && <Disk disk={node.disk} />}
        </li>
      ))}
    </ul>
  );
}

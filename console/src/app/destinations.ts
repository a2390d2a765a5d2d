import { client, isDenied, isDisabled, plainName, region } from "../api";
import { BucketService } from "../gen/runnel/v1/bucket_pb";
import { DeliveryService } from "../gen/runnel/v1/delivery_pb";
import { FunctionService } from "../gen/runnel/v1/function_pb";
import { QueueService } from "../gen/runnel/v1/queue_pb";
import { SqlService } from "../gen/runnel/v1/sql_pb";
import { StreamService } from "../gen/runnel/v1/stream_pb";
import { TableService } from "../gen/runnel/v1/table_pb";
import { listAlarms } from "../pages/alarms/api";
import { listJobs } from "../pages/jobs/api";
import { listGroups } from "../pages/logs/api";
import { listRoles } from "../pages/roles/api";
import { isDeleted, listStacks } from "../pages/stacks/api";
import { listVideoStreams } from "../pages/video/api";
import { listWorkflows } from "../pages/workflows/api";
import type { IconName } from "../ui";
import { links } from "./router";

export interface Destination {
  name: string;
  kind: string;
  icon: IconName;
  to: string;
}

const maxPerKind = 10_000;

/** An item is a plain name, which can have slashes, or a resource with a full name. */
type Lister = (after: string) => Promise<{ items: (string | { name: string })[]; next?: string }>;

async function list(kind: string, icon: IconName, link: (name: string) => string, page: Lister) {
  const found: Destination[] = [];
  let after = "";
  do {
    const { items, next = "" } = await page(after);
    for (const item of items) {
      const name = typeof item === "string" ? item : plainName(item.name);
      found.push({ name, kind, icon, to: link(name) });
    }
    after = next;
  } while (after && found.length < maxPerKind);
  return found;
}

/** Lists the resources in the current region, except the kinds that the user may not list. */
export async function listDestinations(signal: AbortSignal) {
  const results = await Promise.allSettled([
    list("Stream", "streams", links.stream, async () => ({
      items: (await client(StreamService).listStreams({ limit: maxPerKind }, { signal })).streams,
    })),
    list("Queue", "queues", links.queue, async () => ({
      items: (await client(QueueService).listQueues({ region: region() }, { signal })).queues,
    })),
    list("Video stream", "video", links.video, async () => ({
      items: (await listVideoStreams(signal)).map((stream) => stream.StreamName),
    })),
    list("Function", "functions", links.function, async (after) => {
      const { functions, next } = await client(FunctionService).listFunctions({ region: region(), after }, { signal });
      return { items: functions, next };
    }),
    list("SQL application", "sql", links.application, async (after) => {
      const { applications, next } = await client(SqlService).listApplications({ after }, { signal });
      return { items: applications, next };
    }),
    list("Delivery stream", "delivery", links.delivery, async () => ({
      items: (await client(DeliveryService).listDeliveries({}, { signal })).deliveries,
    })),
    list("Bucket", "buckets", links.bucket, async () => ({
      items: (await client(BucketService).listBuckets({ region: region() }, { signal })).buckets,
    })),
    list("Table", "tables", links.table, async (after) => {
      const { tables, next } = await client(TableService).listTables({ after }, { signal });
      return { items: tables.map(plainName), next };
    }),
    list("Job", "jobs", links.job, async () => ({ items: (await listJobs(signal)).map((job) => job.Name) })),
    list("Workflow", "workflows", links.workflow, async () => ({ items: await listWorkflows(signal) })),
    list("Stack", "stacks", links.stack, async () => ({
      items: (await listStacks(signal)).filter((stack) => !isDeleted(stack)).map((stack) => stack.StackName),
    })),
    list("Log group", "file", links.logGroup, async () => ({
      items: (await listGroups(signal)).map((group) => group.logGroupName),
    })),
    list("Alarm", "alarms", links.alarm, async () => ({
      items: (await listAlarms({}, signal)).map((alarm) => alarm.AlarmName),
    })),
    list("Role", "roles", links.role, async () => ({ items: (await listRoles(signal)).map((role) => role.RoleName) })),
  ]);
  return {
    found: results.flatMap((result) => (result.status === "fulfilled" ? result.value : [])),
    incomplete: results.some(
      (result) => result.status === "rejected" && !isDenied(result.reason) && !isDisabled(result.reason),
    ),
  };
}

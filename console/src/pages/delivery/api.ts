import { client } from "../../api";
import { DeliveryControlService, DeliveryService, type DeliveryShard } from "../../gen/runnel/v1/delivery_pb";
import { DeliveryStatusService } from "../../gen/runnel/v1/delivery_status_pb";

export const deliveries = client(DeliveryService);
export const control = client(DeliveryControlService);
export const statuses = client(DeliveryStatusService);

/** Returns the number of undelivered records and the age of the oldest. */
export const backlog = (shards: DeliveryShard[]) => ({
  records: shards.reduce((sum, shard) => sum + Number(shard.lagRecords), 0),
  ageMs: shards.reduce((age, shard) => Math.max(age, Number(shard.lagMs)), 0),
});

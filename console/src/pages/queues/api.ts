import { client, region } from "../../api";
import { type GetQueueStatsResponse, type Queue, QueueService } from "../../gen/runnel/v1/queue_pb";

export const queues = client(QueueService);

export interface QueueState {
  queue: Queue;
  /** Missing if the counts were not requested or could not be read. */
  stats?: GetQueueStatsResponse;
}

/** Lists the queues of a stream or of the region, and counts the records of the first ones, one call at a time. */
export async function listQueues(stream: string, counted: number, signal: AbortSignal): Promise<QueueState[]> {
  const list = await queues.listQueues({ region: region(), stream }, { signal });
  const states: QueueState[] = list.queues.map((queue) => ({ queue }));
  for (const state of states.slice(0, counted)) {
    state.stats = await queues.getQueueStats({ queue: state.queue.arn }, { signal }).catch(() => undefined);
  }
  return states;
}

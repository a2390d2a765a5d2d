import { useEffect, useMemo } from "preact/hooks";
import { Store, useStore } from "../../app/store";
import { QueueSettlement_Action as Action, type QueueRecord } from "../../gen/runnel/v1/queue_pb";
import { queues } from "./api";

const holdSeconds = 30;
const shownLetters = 100;
const batchLetters = 1000;

/**
 * Dead letters can only be read by receiving them, which hides them from other receivers. The page holds
 * those that it shows for a short time, and renews the hold, so that a closed tab soon releases them.
 */
class Holder {
  readonly letters = new Store<QueueRecord[]>([]);
  private closed = false;

  constructor(private readonly queue: string) {}

  private async receive(limit: number) {
    const request = {
      queue: this.queue,
      limit,
      waitMs: 1000,
      visibilityTimeoutSeconds: holdSeconds,
      deadLetters: true,
    };
    return (await queues.receiveQueueRecords(request)).records;
  }

  private async send(action: Action, letters: QueueRecord[], visibilityTimeoutSeconds = 0) {
    if (!letters.length) return [];
    const receiptHandles = letters.map((letter) => letter.receiptHandle);
    const settlement = { action, receiptHandles, visibilityTimeoutSeconds, deadLetters: true };
    return (await queues.settleQueueRecords({ queue: this.queue, settlement })).failures;
  }

  private forget(letters: (QueueRecord | undefined)[]) {
    this.letters.set(this.letters.value.filter((letter) => !letters.includes(letter)));
  }

  /** Sets the hold of the shown letters, and forgets those that were lost. If the call fails, the hold runs out. */
  async hold(seconds: number) {
    const letters = this.letters.value;
    const failures = await this.send(Action.SET_VISIBILITY, letters, seconds).catch(() => []);
    this.forget(failures.map(({ index }) => letters[index]));
  }

  /** Replaces the shown letters, and returns their number. */
  async show() {
    await this.hold(0);
    this.letters.set([]);
    this.letters.set(await this.receive(shownLetters));
    if (this.closed) await this.hold(0);
    return this.letters.value.length;
  }

  async settle(action: Action, letters: QueueRecord[]) {
    const failures = await this.send(action, letters);
    this.forget(letters);
    if (failures[0]) throw new Error(`${failures.length} of ${letters.length} failed: ${failures[0].error?.message}`);
    return letters.length;
  }

  /** Stops at count, because restored records can become dead letters again while it runs. */
  async settleAll(action: Action, count: number) {
    let done = await this.settle(action, this.letters.value.slice(0, count));
    while (done < count && !this.closed) {
      const letters = await this.receive(Math.min(count - done, batchLetters));
      if (!letters.length) break;
      done += await this.settle(action, letters);
    }
    return done;
  }

  close() {
    this.closed = true;
    void this.hold(0);
  }
}

export function useDeadLetters(queue: string) {
  const holder = useMemo(() => new Holder(queue), [queue]);
  useEffect(() => {
    const timer = setInterval(() => void holder.hold(holdSeconds), (1000 * holdSeconds) / 3);
    return () => {
      clearInterval(timer);
      holder.close();
    };
  }, [holder]);
  return { holder, letters: useStore(holder.letters) };
}

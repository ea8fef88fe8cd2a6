import type { PartitionReader } from '../../../broker/topics/streams/ports.js';
import type { Offset } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { KafkaContext } from '../route.js';

const WAITING_MAX = 64;
/** A shard that does not get to a range within this time is busy, and drops it. */
const DELAY_MS_MAX = 20;
/** Verifying this much takes about a millisecond. */
const TURN_BYTES = 4 * 2 ** 20;

/** The part of a partition that a consumer will probably ask for next. */
export interface NextRange {
  /** Returns an error code if the partition is no longer here. */
  readonly findLog: () => PartitionReader | number;
  readonly offset: Offset;
  readonly bytes: number;
}

/**
 * Has the journal verify a lagging consumer's next batches while the consumer is busy with its response, so that its next Fetch does not
 * wait for the checksums. It never waits for the disk.
 */
export class ReadAhead {
  readonly #waiting: { readonly range: NextRange; readonly untilMs: number }[] = [];

  add(kafka: KafkaContext, range: NextRange): void {
    if (this.#waiting.length >= WAITING_MAX) return;
    this.#waiting.push({ range, untilMs: kafka.broker.clock.monotonicMs() + DELAY_MS_MAX });
    if (this.#waiting.length === 1) kafka.broker.later(() => this.#readSome(kafka));
  }

  #readSome(kafka: KafkaContext): void {
    const { broker, topics } = kafka;
    const nowMs = broker.clock.monotonicMs();
    topics.lend((loan) => {
      const wantsMore = (): boolean => !loan.isSpent;
      for (let bytes = 0; bytes < TURN_BYTES && wantsMore() && this.#waiting.length > 0;) {
        const [{ range, untilMs }] = this.#waiting.splice(0, 1);
        const log = range.findLog();
        if (nowMs > untilMs || typeof log === 'number') continue;
        bytes += range.bytes;
        unlessBusy(() => log.read(range.offset, range.bytes, wantsMore, undefined, wantsMore), null);
      }
    }, false);
    if (this.#waiting.length > 0) broker.later(() => this.#readSome(kafka));
  }
}

import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { FETCH } from '../../../src/protocols/kafka/messages/records.js';
import type { KafkaClient } from './kafka-client.js';
import { fetchOf } from './requests.js';

/** isolation.level */
export const COMMITTED = 1;

export interface ReadPartition {
  readonly values: readonly string[];
  /** Behind the last record that was read. */
  readonly next: number;
  readonly stableEnd: number;
  readonly end: number;
}

/** Records from an offset on, as consumers see them that want committed ones alone: those that were aborted are told by the answers. */
export async function readPartition(client: KafkaClient, topic: string, partition: number, from = 0): Promise<ReadPartition> {
  const values: string[] = [];
  const passedOver = new Set<number>();
  const view = new BatchView();
  for (let next = from; ;) {
    const { responses } = await client.ask(FETCH, 11, fetchOf(topic, partition, next, { isolationLevel: COMMITTED }));
    const [{ records, lastStableOffset: stableEnd, highWatermark: end, abortedTransactions }] = responses[0].partitions;
    const aborted = [...(abortedTransactions ?? [])];
    const bytes = Buffer.from(records ?? []);
    for (let at = 0; at < bytes.length; at += view.byteLength) {
      view.reset(bytes, at, at + 12 + bytes.readInt32BE(at + 8));
      while (aborted.length > 0 && aborted[0].firstOffset <= view.baseOffset) passedOver.add(aborted.shift()?.producerId ?? -1);
      if (view.isControl) passedOver.delete(view.producerId);
      else if (!(view.isTransactional && passedOver.has(view.producerId)))
        while (view.next())
          if (view.offset >= next)
            values.push(Buffer.from(view.recordsBytes).toString('utf8', view.valueOffset, view.valueOffset + view.valueLength));
      next = view.lastOffset + 1;
    }
    if (bytes.length === 0 || next >= stableEnd) return { values, next, stableEnd, end };
  }
}

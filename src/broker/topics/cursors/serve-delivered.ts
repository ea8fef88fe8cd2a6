import { hashOfBytes } from '../../../base/fnv.js';
import { streamOf } from '../../../journal/partition-key.js';
import type { RecordBatch, Sequence, StreamId } from '../../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { topicOf } from '../messages/record.js';
import { ownTopicOf } from '../streams/held-topics.js';
import type { DeliveredRequest } from './requests.js';

/** @returns the topic under which a record was delivered, or null if the record names that topic itself. */
export type TopicFinder = (sequence: Sequence, partition: number, batch: RecordBatch) => Uint8Array | null;

/** A record of Kafka or RocketMQ whose key is no topic of its stream is delivered under the stream's own topic (publish/hand-out.ts). */
export function topicFinderOf({ broker }: ShardContext, { sequences, topicHashes }: DeliveredRequest): TopicFinder {
  const ownTopics = new Map<StreamId, Uint8Array | null>();
  const findOwn = (id: StreamId): Uint8Array | null => {
    for (const stream of broker.filters.versions.resolver.streams) {
      const own = stream.id === id ? ownTopicOf(stream.name) : null;
      if (own !== null) return Buffer.from(own);
    }
    return null;
  };
  let at = 0;
  return (sequence, partition, batch) => {
    while (sequences[at] < sequence) at += 1;
    const named = topicOf(batch);
    if (named !== null && (hashOfBytes(named, 0, named.length) | 0) === topicHashes[at]) return null;
    const stream = streamOf(partition);
    if (!ownTopics.has(stream)) ownTopics.set(stream, findOwn(stream));
    return ownTopics.get(stream) ?? null;
  };
}

import { type ProduceAsk, type Produced, STREAM_PRODUCE } from '../../../../admin/questions/stream-records.js';
import { BrokerError } from '../../../../base/errors.js';
import { partitionOfKey } from '../../../../base/murmur2.js';
import { APPENDED } from '../../../../broker/topics/publish/appended.js';
import { checkBatch } from '../../../../broker/topics/publish/checked-batch.js';
import type { StoredBatch } from '../../../../broker/topics/publish/ports.js';
import { DefinedTopic } from '../../../../broker/topics/streams/defined-topic.js';
import { batchOfRecords, type SingleRecord } from '../../../../broker/topics/streams/record-batch.js';
import { rulesOf } from '../../../../protocols/kafka/answers/topic-rules.js';
import { NO_TOPIC_ID } from '../../../../protocols/kafka/ports.js';
import { definitionOf } from '../../../core/threads/thread-catalogue.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { bytesOfPayload, REFUSALS } from './message-answers.js';

/** The record goes the way of a Kafka producer's batch: the stream's limits apply, and MQTT subscribers get it. */
async function produce(node: AskedNode, ask: ProduceAsk): Promise<Produced> {
  const { name, tenant } = ask;
  const stream = node.catalogue.get('stream', { tenant, name });
  if (stream === null) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
  const topic = new DefinedTopic(definitionOf(stream), NO_TOPIC_ID);
  if (topic.isInternal) throw new BrokerError('RMQ-1036', `(only the broker writes to the stream "${name}")`);
  const nowMs = Math.floor(node.clock.nowMs());
  const key = ask.key === null ? null : bytesOfPayload(ask.key);
  const partition = ask.partition ?? (key === null ? nowMs % stream.partitions : partitionOfKey(key, stream.partitions));
  if (partition >= stream.partitions)
    throw new BrokerError('RMQ-1036', `(partition: the stream "${name}" has partitions 0 to ${stream.partitions - 1})`);
  const checked = await checkBatch(batchOfRecords([recordOf(key, ask)], nowMs), rulesOf(topic), nowMs);
  if (checked.fault !== null) throw new BrokerError('RMQ-1036', `(${checked.why})`);
  const { bytes, recordCount, maxTimestampMs, mayRetain } = checked;
  const batch = { tenant, name, stream: stream.id, partition, bytes, recordCount, maxTimestampMs, mayRetain, topics: topic.records };
  const offset = offsetOf(await node.askAny('produce', { ...batch, takesRates: true }), ask);
  return { text: `produced a record to partition ${partition} of "${name}" at offset ${offset}`, partition, offset };
}

function recordOf(key: Uint8Array | null, { payload, headers }: ProduceAsk): SingleRecord {
  return {
    key,
    value: payload === null ? null : bytesOfPayload(payload),
    headers: headers.map(([name, value]) => [bytesOfPayload(name), value === null ? null : bytesOfPayload(value)]),
  };
}

/** @throws BrokerError if the record was not stored, or if that is unknown. */
function offsetOf(stored: StoredBatch | 'over-rate' | null, { name, tenant }: ProduceAsk): number {
  if (stored === 'over-rate') throw REFUSALS[stored]();
  if (stored === null) throw new BrokerError('RMQ-1023', `(stream "${name}")`);
  if (stored.outcome === APPENDED.durable) return stored.baseOffset;
  if (stored.fault !== undefined)
    throw new BrokerError('RMQ-1036', `(payload: it does not match the schema of the stream: ${stored.fault})`);
  if (stored.refusal === 'storage-quota')
    throw new BrokerError('RMQ-1031', `(the storage quota of the tenant "${tenant}" is used up)`, {
      cure: 'Raise the quota, or lower the retention of its streams',
    });
  if (stored.outcome === APPENDED.full) throw new BrokerError('RMQ-1019', '(the record was not stored)');
  throw new BrokerError('RMQ-1024', '(the record was not confirmed; it may have been stored)');
}

export const PRODUCE_ANSWERS: readonly Answerer[] = [answerer(STREAM_PRODUCE, produce)];

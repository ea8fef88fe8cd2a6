import assert from 'node:assert/strict';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { BATCH_HEAD_BYTES, CODEC } from '../../../src/journal/batch/layout.js';
import { withRecords } from '../../../src/journal/batch/recode.js';
import type { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import type { Draft } from '../../../src/protocols/kafka/wire/fields.js';
import type { KafkaClient } from './kafka-client.js';
import { NO_ID } from './requests.js';

/* Batches and requests of a chosen size. */

const ZSTD_BLOCK_BYTES = 2 ** 17;

/** A batch of `count` records that each have this value. */
export function batchOfValue(value: Uint8Array, count = 1): Uint8Array {
  const writer = new BatchWriter();
  const nowMs = Date.now();
  writer.begin(0, nowMs);
  for (let i = 0; i < count; i += 1) writer.append(nowMs, null, 0, 0, value, 0, value.length, null, 0, 0);
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

/** One record of `mebibytes` of zeros in a zstd frame of 32 bytes for each mebibyte: a raw block, then run-length blocks (RFC 8878). */
export function zstdBomb(mebibytes: number): Uint8Array {
  const zeros = mebibytes * 2 ** 20;
  const plain = batchOfValue(new Uint8Array(zeros - 1)); // The count of headers is the last zero.
  const head = plain.subarray(BATCH_HEAD_BYTES, plain.length - zeros);
  const block = (type: number, size: number, isLast: boolean, bytes: Uint8Array): Buffer => {
    const blockHead = Buffer.alloc(3);
    blockHead.writeUIntLE(size * 8 + type * 2 + Number(isLast), 0, 3);
    return Buffer.concat([blockHead, bytes]);
  };
  const count = zeros / ZSTD_BLOCK_BYTES;
  const runs = Array.from({ length: count }, (_, at) => block(1, ZSTD_BLOCK_BYTES, at === count - 1, Uint8Array.of(0)));
  return withRecords(plain, CODEC.zstd, Buffer.concat([Buffer.from('28b52ffd0038', 'hex'), block(0, head.length, false, head), ...runs]));
}

/** A Produce with one batch for each partition from 0 on. */
export function produceToAll(name: string, batches: readonly Uint8Array[], acks = -1): Draft<typeof PRODUCE.definition.request> {
  const partitionData = batches.map((records, index) => ({ index, records }));
  return { acks, timeoutMs: 30_000, topicData: [{ name, topicId: NO_ID, partitionData }] };
}

export async function createTopic(
  client: KafkaClient,
  name: string,
  numPartitions: number,
  settings: Readonly<Record<string, string>> = {},
): Promise<string> {
  const configs = Object.entries(settings).map(([setting, value]) => ({ name: setting, value }));
  const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs };
  const { topics } = await client.ask(CREATE_TOPICS, 7, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
  assert.equal(topics[0].errorCode, 0, topics[0].errorMessage ?? name);
  return topics[0].topicId;
}

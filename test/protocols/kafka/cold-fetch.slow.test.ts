import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { evict, UNLESS_EVICTABLE } from '../../durability/page-cache.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, produceOf } from './requests.js';

const TOPIC = 'old';
const PARTITIONS = [0, 1, 2, 3];
const BATCHES = 30;
// Default off: the four partitions must be on all shards.
const SMALL = [NO_PARTITION_BLOCKS, 'journal.segment_bytes=2MiB', 'journal.tail_bytes=1MiB', 'journal.cache_bytes=1MiB'];

test('kafka: a Fetch from the disk gets what one from memory gets, from all shards', { skip: UNLESS_EVICTABLE }, async (context) => {
  const broker = await BrokerProcess.start(context, ...SMALL, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  const topic = { name: TOPIC, numPartitions: PARTITIONS.length, replicationFactor: 1, assignments: [], configs: [] };
  await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
  for (let i = 0; i < BATCHES; i += 1)
    for (const partition of PARTITIONS) await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, batchOf(`${i} `.padEnd(100_000, 'x'))));

  const fetch = async (offset: number, maxBytes: number): Promise<Buffer[]> => {
    const asked = fetchOf(TOPIC, 0, offset);
    const [wanted] = asked.topics;
    const partitions = PARTITIONS.map((partition) => ({ ...wanted.partitions[0], partition, partitionMaxBytes: 2 ** 20 }));
    const { responses } = await client.ask(FETCH, 11, { ...asked, maxBytes, topics: [{ ...wanted, partitions }] });
    const answers = responses[0].partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
    for (const { errorCode, highWatermark } of answers) assert.deepEqual([errorCode, highWatermark], [0, BATCHES]);
    return answers.map(({ records }) => Buffer.from(records ?? []));
  };
  for (const [offset, maxBytes] of [
    [0, 2 ** 23],
    [12, 2 ** 21],
    [5, 1],
  ]) {
    evict(broker.dataPath);
    const cold = await fetch(offset, maxBytes);
    assert.ok(cold.some((bytes) => bytes.includes(`${offset} xxx`)));
    assert.ok(Buffer.concat(cold).equals(Buffer.concat(await fetch(offset, maxBytes))));
  }
});

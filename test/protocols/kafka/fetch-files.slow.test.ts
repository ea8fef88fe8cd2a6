import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { NO_PARTITION_BLOCKS } from '../../clients/three-shards.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../../resilience/deadline.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, NO_ID, produceOf } from './requests.js';

const TOPIC = 'long';
const PARTITIONS = [0, 1, 2, 3];
/** The bytes of each batch's value. Short batches are stored in LMDB, between those in the data file. */
const LENGTHS = [100_000, 60_000, 10, 300_000, 5000, 20, 200_000, 500_000, 600_000];
const SETTINGS = ['journal.tail_bytes=1MiB', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'http.enabled=true', 'http.port=0'];
const ALL_BYTES = 2 ** 23;

interface Filled {
  readonly broker: BrokerProcess;
  readonly client: KafkaClient;
  /** The batches of each partition, as they are stored. */
  readonly stored: readonly Buffer[][];
}

async function fill(context: TestContext, ...settings: string[]): Promise<Filled> {
  const broker = await BrokerProcess.start(context, ...SETTINGS, ...settings);
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  context.after(() => client.close());
  const topic = { name: TOPIC, numPartitions: PARTITIONS.length, replicationFactor: 1, assignments: [], configs: [] };
  await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false });
  const stored = PARTITIONS.map((): Buffer[] => []);
  for (const [offset, length] of LENGTHS.entries())
    for (const partition of PARTITIONS) {
      const batch = Buffer.from(batchOf(randomBytes(length / 2).toString('hex')));
      await client.ask(PRODUCE, 9, produceOf(TOPIC, partition, batch));
      batch.writeBigInt64BE(BigInt(offset));
      stored[partition].push(batch);
    }
  return { broker, client, stored };
}

async function fetchAll(client: KafkaClient, fetchOffset: number, partitionMaxBytes: number, maxBytes = ALL_BYTES): Promise<Buffer[]> {
  const partitions = PARTITIONS.map((partition) => ({ partition, fetchOffset, partitionMaxBytes }));
  const topics = [{ topic: TOPIC, topicId: NO_ID, partitions }];
  const { responses } = await client.ask(FETCH, 12, { ...fetchOf(TOPIC, 0, 0), maxBytes, topics });
  for (const { errorCode } of responses[0].partitions) assert.equal(errorCode, ERROR.none);
  return responses[0].partitions.map(({ records }) => Buffer.from(records ?? []));
}

/** Asserts that each partition returns exactly its first six batches. */
async function fetchFirstSix({ client, stored }: Filled): Promise<void> {
  const fetched = await fetchAll(client, 0, 500_000);
  for (const partition of PARTITIONS) assert.ok(fetched[partition].equals(Buffer.concat(stored[partition].slice(0, 6))));
}

async function fileBytesOf(broker: BrokerProcess): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${broker.portOf('http')}/metrics`)).text();
  return Number(/^robustmq_kafka_file_bytes_total\S* (\d+)/m.exec(metrics)?.[1]);
}

function dataFilesOf({ dataPath }: BrokerProcess): string[] {
  const names = readdirSync(join(dataPath, 'journal'), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.data')).map((name) => join(dataPath, 'journal', name));
}

test('kafka: a Fetch from the data files of three shards', async (context) => {
  // Default off: the four partitions must be in the files of all shards.
  const filled = await fill(context, NO_PARTITION_BLOCKS, 'runtime.transport=native');
  const { broker, client, stored } = filled;

  await context.test('has long batches from the files, and short ones between them', async () => {
    await fetchFirstSix(filled);
    const long = stored.flatMap((batches) => [batches[0], batches[1], batches[3]]);
    assert.equal(await fileBytesOf(broker), Buffer.concat(long).length);
  });

  await context.test('exceeds its limits only by its first batch', async () => {
    assert.ok(Buffer.concat(await fetchAll(client, 3, 1)).equals(stored[0][3]));
    assert.ok(Buffer.concat(await fetchAll(client, 0, ALL_BYTES, 150_000)).equals(stored[0][0]));
  });

  await context.test('keeps its bytes while an earlier request waits', async () => {
    await Promise.all([client.ask(FETCH, 11, fetchOf(TOPIC, 0, LENGTHS.length, { maxWaitMs: 300 })), fetchFirstSix(filled)]);
  });

  await context.test('takes nothing from other files at the same paths', async () => {
    const before = await fileBytesOf(broker);
    for (const path of dataFilesOf(broker)) {
      writeFileSync(`${path}.new`, readFileSync(path).fill(0));
      renameSync(`${path}.new`, path);
    }
    await fetchFirstSix(filled);
    assert.equal(await fileBytesOf(broker), before);
  });
});

test('kafka: a batch that is damaged in its data file is reported and not sent', async (context) => {
  // One shard: all partitions share one data file and one tail, which the damaged entry has left.
  const { broker, client, stored } = await fill(context, 'runtime.shards=1', 'runtime.transport=native');
  const [path] = dataFilesOf(broker);
  const bytes = readFileSync(path);
  bytes[bytes.indexOf(stored[0][3]) + 250_000] ^= 1;
  writeFileSync(path, bytes, { flag: 'r+' });
  const [beforeDamage] = await fetchAll(client, 0, 500_000);
  assert.ok(beforeDamage.equals(Buffer.concat(stored[0].slice(0, 3))));
  const { responses } = await client.ask(FETCH, 11, fetchOf(TOPIC, 0, 3));
  assert.equal(responses[0].partitions[0].errorCode, ERROR.kafkaStorageError);
  await eventually('the damage is logged', () => broker.output.includes('RMQ-1021'));
});

test('kafka: the fallback transport sends long batches from memory', async (context) => {
  const filled = await fill(context, 'runtime.shards=3', 'runtime.transport=node');
  await fetchFirstSix(filled);
  assert.equal(await fileBytesOf(filled.broker), 0);
});

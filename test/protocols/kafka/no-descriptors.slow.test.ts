import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, numbered, produceOf } from './requests.js';

/** It takes no MQTT topics, because the search for their last values would open its old segments in the background. */
const TOPIC = 'orders';
/** More than stay open. */
const SEGMENTS = 30;
const skip: string | false = spawnSync('prlimit', ['--version']).status === 0 ? false : 'needs prlimit';

test('kafka: while no file can be opened, who needs an old segment is told to try again, and then gets it', { skip }, async (context) => {
  const broker = await BrokerProcess.start(
    context,
    'runtime.shards=3',
    'journal.segment_bytes=1MiB',
    'journal.compression_rate=0', // It would open the old segments again.
    'kafka.tcp.enabled=true',
    'kafka.tcp.port=0',
  );
  await said(broker, 'stream', 'create', TOPIC, '--partitions', '1');
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  const produce = async (records: Uint8Array): Promise<number> =>
    (await client.ask(PRODUCE, 9, produceOf(TOPIC, 0, records))).responses[0].partitionResponses[0].errorCode;
  const { producerId } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId: null, transactionTimeoutMs: 60_000 });
  const first = numbered(batchOf('first'), producerId, 0, 0);
  assert.equal(await produce(first), ERROR.none);
  for (let i = 0; i < 2 * SEGMENTS; i += 1) assert.equal(await produce(batchOf('x'.repeat(600_000))), ERROR.none);
  const byTime = {
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: 1 }] }],
    replicaId: -1,
    isolationLevel: 0,
    timeoutMs: 0,
  };
  const codes = async (): Promise<number[]> => [
    (await client.ask(FETCH, 11, fetchOf(TOPIC, 0, 0))).responses[0].partitions[0].errorCode,
    (await client.ask(LIST_OFFSETS, 5, byTime)).topics[0].partitions[0].errorCode,
    await produce(first),
  ];
  const limit = (count: number): unknown => execFileSync('prlimit', [`--pid=${broker.pid}`, `--nofile=${count}:`]);

  limit(3);
  assert.deepEqual(await codes(), Array(3).fill(ERROR.kafkaStorageError));
  limit(1024);
  assert.deepEqual(await codes(), Array(3).fill(ERROR.none));
  const latest = { ...byTime, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] };
  assert.equal((await client.ask(LIST_OFFSETS, 5, latest)).topics[0].partitions[0].offset, 2 * SEGMENTS + 1, 'the first is there once');
});

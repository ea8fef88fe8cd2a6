import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { KAFKA_SINK, KAFKA_SOURCE } from '../../../src/connectors/kafka/kafka-types.js';
import { Unavailable } from '../../../src/connectors/ports.js';
import { FIND_COORDINATOR } from '../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_FETCH } from '../../../src/protocols/kafka/messages/offsets.js';
import { DELETE_RECORDS, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_PARTITIONS } from '../../../src/protocols/kafka/messages/topics.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../src/protocols/kafka/messages/transactions.js';
import { programPath } from '../../auth/sources/real-server.js';
import { freePort } from '../../harness/free-port.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { batchOf, produceOf, transactional } from '../../protocols/kafka/requests.js';
import { eventually } from '../../resilience/deadline.js';
import type { OtherBroker } from '../messaging/other-broker.js';
import { DEADLINE_MS, headersOf, MemoryInlet, NOW_MS, openAt, plainBatch, refusedRows, wrongSetup } from '../messaging/port-rig.js';
import { PASSWORD } from '../suite/stored-reading.js';
import { KafkaAdmin, untilNoError } from './kafka-admin.js';
import { startOtherKafka } from './other-kafka.js';

skipFileIf(withoutOpenssl());

const WITH_KCAT = { skip: programPath('kcat') === '' && 'kcat is not installed' };

let kafka: OtherBroker;
let admin: KafkaAdmin;
let url: string;

function kcat(input: string, ...args: readonly string[]): string[] {
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', 'sasl.username=admin', `sasl.password=${PASSWORD}`];
  const settings = [...login, 'partitioner=murmur2', 'fetch.wait.max.ms=10', 'check.crcs=true'].flatMap((setting) => ['-X', setting]);
  return execFileSync('kcat', ['-q', '-b', `127.0.0.1:${kafka.port}`, ...settings, ...args], { input, encoding: 'utf8', stdio: 'pipe' })
    .trim()
    .split('\n');
}

/** Writes one record in a transaction. @returns a function that ends it. */
async function beginTransaction(topic: string, value: string): Promise<(committed: boolean) => Promise<unknown>> {
  const transactionalId = topic;
  await untilNoError(() => admin.ask(FIND_COORDINATOR, 3, { key: transactionalId, keyType: 1, coordinatorKeys: [] }));
  const { producerId, producerEpoch } = await untilNoError(() =>
    admin.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 600_000 }),
  );
  await admin.ask(ADD_PARTITIONS_TO_TXN, 3, {
    transactions: [],
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: topic, partitions: [0] }],
  });
  const request = { ...produceOf(topic, 0, transactional(batchOf(value), producerId, producerEpoch, 0)), transactionalId };
  await untilNoError(async () => (await admin.ask(PRODUCE, 9, request)).responses[0].partitionResponses[0]);
  return (committed) => untilNoError(() => admin.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed }));
}

describe('kafka connectors', { concurrency: 4 }, () => {
  before(async () => {
    kafka = await startOtherKafka();
    admin = new KafkaAdmin(kafka.port);
    url = `kafka://127.0.0.1:${kafka.port}`;
  });
  after(() => kafka.close());

  test('sink: waits for a fixed topic, and refuses rows that name a missing or invalid one', async (context) => {
    await admin.create('to-a', 1);
    const fixed = await openAt(context, KAFKA_SINK, url, { topic: 'missing' });
    assert.match((await fixed.check())[0], /does not exist/);
    const writer = await openAt(context, KAFKA_SINK, url, { topic: `to-\${site}` });
    const write = (...values: string[]) => writer.write(plainBatch(values.map((value) => ({ value: Buffer.from(value) }))));
    await assert.rejects(write('{"site":"a"}', '{"site":"a b"}', '{}', 'text'), refusedRows(1, 2, 3));
    await Promise.all([
      assert.rejects(fixed.write(plainBatch([{}])), wrongSetup(/UNKNOWN_TOPIC/)),
      assert.rejects(write('{"site":"a"}', '{"site":"b"}'), refusedRows(1)),
    ]);
    await write('{"site": "a"}');
    assert.deepEqual(await admin.values('to-a'), ['{"site": "a"}']);
  });

  test('source: finds new partitions, and shows its offsets in the remote group', async (context) => {
    await admin.create('growing', 1);
    await admin.produce('growing', 0, 'before');
    const inlet = new MemoryInlet();
    await inlet.during(await openAt(context, KAFKA_SOURCE, url, { topic: 'growing', to_stream: 's', start: 'latest' }), async () => {
      await eventually('the start is stored', () => inlet.position !== null, DEADLINE_MS);
      await admin.ask(CREATE_PARTITIONS, 2, { topics: [{ name: 'growing', count: 2 }], timeoutMs: DEADLINE_MS, validateOnly: false });
      await admin.produce('growing', 1, 'a', 'b');
      const request = { groupId: 'robustmq.default.test', groups: [], topics: [{ name: 'growing', partitionIndexes: [0, 1] }] };
      const offsets = async () =>
        (await admin.ask(OFFSET_FETCH, 5, request)).topics[0]?.partitions.map((one) => one.committedOffset).sort();
      await eventually('the group has the offsets', async () => (await offsets())?.join() === '1,2', DEADLINE_MS);
    });
    assert.deepEqual([inlet.values, inlet.lag, inlet.gaps], [['a', 'b'], 0, []]);
  });

  test("sink: librdkafka reads each compression, and agrees on Java's partitions", WITH_KCAT, async (context) => {
    await admin.create('keyed', 7);
    const keys = Array.from({ length: 20 }, (_, number) => `gerät/${number * 37}`);
    kcat(keys.map((key) => `${key}:x\n`).join(''), '-P', '-t', 'keyed', '-K:');
    for (const compression of ['none', 'gzip', 'snappy', 'lz4']) {
      const writer = await openAt(context, KAFKA_SINK, url, { topic: 'keyed', compression, key: `\${topic}` });
      await writer.write(plainBatch(keys.map((topic) => ({ topic, value: null, userHeaders: [['ü', Buffer.from('"1"')]] }))));
    }
    const lines = kcat('', '-C', '-e', '-t', 'keyed', '-f', '%k %p|%S %T %h\n');
    assert.equal(lines.length, 100);
    assert.equal(new Set(lines.map((line) => line.split('|')[0])).size, 20);
    assert.equal(lines.filter((line) => line.includes(`|-1 ${NOW_MS} ü="1",robustmq-id=id-0-`)).length, 80);
  });

  test("sink: a sender's header with the name mq:origin is renamed, and does not spoil its batch", WITH_KCAT, async (context) => {
    await admin.create('origins', 1);
    const writer = await openAt(context, KAFKA_SINK, url, { topic: 'origins' });
    assert.deepEqual(await writer.write(plainBatch([{ userHeaders: [['mq:origin', Buffer.from('forged')]] }])), []);
    assert.match(kcat('', '-C', '-e', '-t', 'origins', '-f', '%h\n').join(), /^mq:user:mq:origin=forged,robustmq-id=/);
  });

  test('sink: leaves out exactly the records that are too large or lack a key, and keeps the order', async (context) => {
    await admin.create('strict', 1, { 'max.message.bytes': '2000', 'cleanup.policy': 'compact' });
    const writer = await openAt(context, KAFKA_SINK, url, { topic: 'strict' });
    const numbers = Array.from({ length: 100 }, (_, number) => number);
    const records = numbers.map((at) => ({
      key: at === 70 ? null : Buffer.from(`k${at}`),
      ...(at === 3 && { value: Buffer.alloc(3000) }),
    }));
    assert.equal((await writer.write(plainBatch(records))).map(({ row }) => row).join(), '3,70');
    assert.deepEqual(await admin.values('strict'), numbers.filter((at) => at !== 3 && at !== 70).map(String));
  });

  test('each mechanism logs in over TLS, and a wrong password or certificate is a wrong setup', async (context) => {
    await admin.create('secure', 1);
    const secure = `kafkas://localhost:${kafka.tlsPort}`;
    const options = { topic: 'secure', tls_ca: kafka.ca };
    for (const sasl of ['plain', 'scram-sha-256', 'scram-sha-512']) {
      assert.deepEqual(await (await openAt(context, KAFKA_SINK, secure, { ...options, sasl })).check(), []);
      await assert.rejects(openAt(context, KAFKA_SINK, secure, { ...options, sasl }, { password: 'wrong' }), wrongSetup(/AUTHENTICATION/));
    }
    await assert.rejects(openAt(context, KAFKA_SINK, secure, { topic: 'secure' }), wrongSetup(/certificate/));
    await assert.rejects(openAt(context, KAFKA_SINK, `kafkas://other.test:${kafka.tlsPort}`, options), wrongSetup(/altnames/));
    await assert.rejects(openAt(context, KAFKA_SINK, url, options), wrongSetup(/kafkas:/));
  });

  test('a second bootstrap server stands in, and advertised hosts must pass the reach', async (context) => {
    await admin.create('reached', 1);
    const dead = `kafka://allowed.test:${await freePort()}`;
    await assert.rejects(openAt(context, KAFKA_SINK, dead, { topic: 'reached' }), Unavailable);
    const resolve = async (host: string) => (host === 'allowed.test' ? '127.0.0.1' : Promise.reject(new Error('it is forbidden')));
    const writer = await openAt(context, KAFKA_SINK, dead, { topic: 'reached', servers: `allowed.test:${kafka.port}` }, { resolve });
    await assert.rejects(writer.check(), /forbidden/);
    await assert.rejects(writer.write(plainBatch([{}])), wrongSetup(/forbidden/));
  });

  test('a server of another protocol is refused at its first bytes', async (context) => {
    const port = await freePort();
    const server = createServer((socket) =>
      socket
        .on('error', () => {})
        .resume()
        .write('HTTP/1.1 400'),
    ).listen(port, '127.0.0.1');
    context.after(() => server.close());
    await assert.rejects(openAt(context, KAFKA_SINK, `kafka://127.0.0.1:${port}`, { topic: 't' }), wrongSetup(/no Kafka answer/));
  });

  test("source: keeps librdkafka's keys and headers, and marks tombstones", WITH_KCAT, async (context) => {
    await admin.create('foreign', 1);
    const long = 'v'.repeat(500);
    for (const codec of ['gzip', 'snappy', 'lz4', 'zstd'])
      kcat(`a:${long}\n$&:\n`, '-P', '-t', 'foreign', '-K:', '-Z', '-z', codec, '-H', 'h=1', '-H', 'h', '-H', 'content-type=text/plain');
    const inlet = new MemoryInlet();
    await inlet.during(await openAt(context, KAFKA_SOURCE, url, { topic: 'foreign', to_topic: `in/\${key}` }), () => inlet.until(8));
    assert.deepEqual(inlet.values, [long, '', long, '', long, '', long, '']);
    const last = inlet.messages[7];
    assert.deepEqual([last.destination.name, String(Buffer.from(last.contentType ?? []))], ['in/$&', 'text/plain']);
    assert.match(headersOf(last).join(), /^h=1,h=,kafka-timestamp=\d{13},kafka-tombstone=true$/);
  });

  test('source: reads committed transactions only', async (context) => {
    await admin.create('transactions', 1);
    await (await beginTransaction('transactions', 'aborted'))(false);
    await (await beginTransaction('transactions', 'committed'))(true);
    const end = await beginTransaction('transactions', 'open');
    await admin.produce('transactions', 0, 'plain');
    const inlet = new MemoryInlet();
    await inlet.during(await openAt(context, KAFKA_SOURCE, url, { topic: 'transactions', to_stream: 's' }), async () => {
      await inlet.until(1);
      await end(false);
      await inlet.until(2);
    });
    assert.deepEqual(inlet.values, ['committed', 'plain']);
  });

  test('source: reports deleted records and a recreated topic, and goes on at the oldest record', async (context) => {
    const inlet = new MemoryInlet();
    const readUntil = async (count: number) =>
      inlet.during(await openAt(context, KAFKA_SOURCE, url, { topic: 'gaps', to_stream: 's' }), () => inlet.until(count));
    await admin.create('gaps', 1);
    await admin.produce('gaps', 0, 'a');
    await readUntil(1);
    await admin.produce('gaps', 0, 'b', 'c', 'd');
    await admin.ask(DELETE_RECORDS, 1, {
      topics: [{ name: 'gaps', partitions: [{ partitionIndex: 0, offset: 3 }] }],
      timeoutMs: DEADLINE_MS,
    });
    await readUntil(2);
    await admin.drop('gaps');
    await admin.create('gaps', 1);
    await admin.produce('gaps', 0, ...'12345');
    await readUntil(7);
    assert.equal(inlet.values.join(''), 'ad12345');
    assert.match(inlet.gaps.join('\n'), /^2,Kafka deleted the offsets 1 to 2 .*\n0,.*created again.*$/);
  });

  test('source: resumes within a large batch after a store whose answer was lost', async (context) => {
    await admin.create('large', 1, { 'max.message.bytes': '5000000' });
    const values = [...'abcdefghij'].map((letter) => letter.repeat(300_000));
    await admin.produce('large', 0, ...values);
    const open = () => openAt(context, KAFKA_SOURCE, url, { topic: 'large', to_stream: 's' });
    const inlet = new MemoryInlet();
    const store = inlet.store.bind(inlet);
    inlet.store = async (messages, position) => {
      await store(messages, position);
      if (inlet.messages.length === 4) throw new Unavailable('the answer was lost');
    };
    await assert.rejects((await open()).run(inlet), /was lost/);
    await inlet.during(await open(), () => inlet.until(10));
    assert.ok(inlet.values.join() === values.join());
  });
});

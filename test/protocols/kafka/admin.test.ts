import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamTopic } from '../../../src/broker/topics/streams/ports.js';
import { BatchView } from '../../../src/journal/batch/batch-view.js';
import { AT, CODEC } from '../../../src/journal/batch/layout.js';
import { applyConfigChanges } from '../../../src/protocols/kafka/answers/topic-settings.js';
import { DESCRIBE_CLUSTER, LIST_PARTITION_REASSIGNMENTS } from '../../../src/protocols/kafka/messages/cluster.js';
import { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from '../../../src/protocols/kafka/messages/configs.js';
import { DELETE_RECORDS, FETCH, OFFSET_FOR_LEADER_EPOCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { CREATE_PARTITIONS, CREATE_TOPICS, METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { crc32c } from '../../../src/wire/crc32c.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { sharedNode } from '../../runtime/shared-node.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, produceOf } from './requests.js';

const TOPIC = 2;
const BROKER = 4;
/** As Kafka's ConfigSource: of the broker's own settings. */
const STATIC = 4;
const INVALID_CONFIG = 40;
const INVALID_PARTITIONS = 37;

/** A client, and the topic `kept` with its own settings. */
async function withTopic(): Promise<KafkaClient> {
  const { port } = listenerOf(await sharedNode('runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'), 'kafka.tcp');
  const client = await KafkaClient.connect(port);
  await client.ask(METADATA, 12, metadataOf(['kept'], true));
  return client;
}

async function settingsOf(client: KafkaClient, names: readonly string[] | null = null): Promise<Record<string, string | null>> {
  const resources = [{ resourceType: TOPIC, resourceName: 'kept', configurationKeys: names }];
  const { results } = await client.ask(DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: false, includeDocumentation: false });
  assert.equal(results[0].errorCode, 0);
  return Object.fromEntries(results[0].configs.map(({ name, value }) => [name, value]));
}

test('kafka admin: settings of a topic are shown, changed one by one or as a whole, and refused by name', async () => {
  const client = await withTopic();
  const usual = await settingsOf(client);
  assert.deepEqual([usual['cleanup.policy'], usual['retention.bytes'], usual['max.message.bytes']], ['delete', '-1', '1048588']);
  const set = async (name: string, value: string | null, configOperation = 0): Promise<readonly [number, string | null]> => {
    const resources = [{ resourceType: TOPIC, resourceName: 'kept', configs: [{ name, configOperation, value }] }];
    const { responses } = await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false });
    return [responses[0].errorCode, responses[0].errorMessage];
  };
  assert.deepEqual(await set('retention.ms', '3600000'), [0, null]);
  assert.deepEqual(await set('cleanup.policy', 'compact'), [0, null]);
  assert.deepEqual(await settingsOf(client, ['retention.ms', 'cleanup.policy']), {
    'retention.ms': '3600000',
    'cleanup.policy': 'compact',
  });
  assert.deepEqual(await set('remote.storage', 'true'), [INVALID_CONFIG, 'unknown topic setting "remote.storage"']);
  assert.match((await set('compression.type', 'rar')).join(), /^40,invalid value "rar" for compression.type: it must be one of producer,/);
  assert.deepEqual(await set('compression.type', 'producer'), [0, null]);
  assert.deepEqual(await set('max.compaction.lag.ms', '1000'), [0, null]);
  const impossible = 'min.compaction.lag.ms cannot be longer than max.compaction.lag.ms';
  assert.deepEqual(await set('min.compaction.lag.ms', '1001'), [INVALID_CONFIG, impossible]);
  assert.deepEqual(await set('retention.ms', null, 1), [0, null]);
  assert.deepEqual(await settingsOf(client, ['retention.ms']), { 'retention.ms': usual['retention.ms'] });
  assert.deepEqual(await set('cleanup.policy', 'delete', 2), [0, null]);
  assert.deepEqual(await settingsOf(client, ['cleanup.policy']), { 'cleanup.policy': 'compact,delete' });
  assert.equal((await set('retention.ms', '1', 2))[0], INVALID_CONFIG, 'it is no list');

  const whole = [{ resourceType: TOPIC, resourceName: 'kept', configs: [{ name: 'retention.bytes', value: '1000000' }] }];
  assert.equal((await client.ask(ALTER_CONFIGS, 2, { resources: whole, validateOnly: false })).responses[0].errorCode, 0);
  const now = await settingsOf(client);
  const other = [{ resourceType: TOPIC, resourceName: 'kept', configs: [{ name: 'retention.ms', value: '3600000' }] }];
  await client.ask(ALTER_CONFIGS, 2, { resources: other, validateOnly: false });
  assert.equal((await settingsOf(client))['retention.bytes'], '-1', 'who does not speak of a limit gets none');
  assert.deepEqual([now['retention.bytes'], now['cleanup.policy'], now['retention.ms']], ['1000000', 'delete', usual['retention.ms']]);
  client.close();
});

test('kafka admin: the broker says by which address clients reach it', async () => {
  const client = await withTopic();
  const resources = [{ resourceType: BROKER, resourceName: '0', configurationKeys: ['advertised.listeners'] }];
  const { results } = await client.ask(DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: false, includeDocumentation: false });
  const [{ value, readOnly, configSource }] = results[0].configs;
  const { host, port } = (await client.ask(METADATA, 12, metadataOf([]))).brokers[0];
  assert.deepEqual([value, readOnly, configSource], [`PLAINTEXT://${host}:${port}`, true, STATIC]);
  client.close();
});

test('kafka admin: the broker says how long it keeps offsets, producer ids and transactional ids', async () => {
  const client = await withTopic();
  const configurationKeys = ['offsets.retention.minutes', 'producer.id.expiration.ms', 'transactional.id.expiration.ms'];
  const resources = [{ resourceType: BROKER, resourceName: '0', configurationKeys }];
  const { results } = await client.ask(DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: false, includeDocumentation: false });
  assert.deepEqual(
    results[0].configs.map(({ value }) => value),
    ['10080', '86400000', '604800000'],
  );
  client.close();
});

test('kafka admin: a topic gets more partitions, and never fewer', async () => {
  const client = await withTopic();
  const countOf = async (): Promise<number> => (await client.ask(METADATA, 12, metadataOf(['kept']))).topics[0].partitions.length;
  const before = await countOf();
  const grow = async (count: number): Promise<number> => {
    const topics = [{ name: 'kept', count, assignments: null }];
    return (await client.ask(CREATE_PARTITIONS, 3, { topics, timeoutMs: 30_000, validateOnly: false })).results[0].errorCode;
  };
  assert.deepEqual([await grow(before + 3), await countOf()], [0, before + 3]);
  assert.deepEqual([await grow(1), await countOf()], [INVALID_PARTITIONS, before + 3]);
  client.close();
});

test('kafka admin: the cluster is this node, and has one leader epoch', async () => {
  const client = await withTopic();
  const cluster = await client.ask(DESCRIBE_CLUSTER, 1, { includeClusterAuthorizedOperations: false, includeFencedBrokers: false });
  assert.deepEqual([cluster.brokers.length, cluster.controllerId], [1, cluster.brokers[0].brokerId]);
  assert.deepEqual((await client.ask(LIST_PARTITION_REASSIGNMENTS, 0, { topics: null })).topics, []);
  await client.ask(PRODUCE, 9, produceOf('kept', 0, batchOf('one', 'two')));
  const { topics } = await client.ask(OFFSET_FOR_LEADER_EPOCH, 4, {
    topics: [{ topic: 'kept', partitions: [0, 7].map((leaderEpoch) => ({ partition: 0, leaderEpoch })) }],
  });
  const [ours, unknown] = topics[0].partitions;
  assert.ok(ours.endOffset >= 2);
  assert.equal(unknown.endOffset, -1);
  client.close();
});

test('kafka admin: what a topic says of its batches is kept to', async () => {
  const client = await withTopic();
  const create = async (name: string, configs: Record<string, string>): Promise<void> => {
    const said = Object.entries(configs).map(([config, value]) => ({ name: config, value }));
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: said };
    assert.equal((await client.ask(CREATE_TOPICS, 4, { topics: [topic], timeoutMs: 30_000, validateOnly: false })).topics[0].errorCode, 0);
  };
  const produce = async (name: string, batch: Uint8Array) =>
    (await client.ask(PRODUCE, 9, produceOf(name, 0, batch))).responses[0].partitionResponses[0];
  const stored = async (name: string): Promise<BatchView> => {
    const { responses } = await client.ask(FETCH, 11, fetchOf(name, 0, 0, { partitionMaxBytes: 2 ** 24 }));
    const records = responses[0].partitions[0].records ?? new Uint8Array(0);
    const view = new BatchView();
    view.reset(records, 0, records.length);
    assert.ok(view.isIntact && view.next());
    return view;
  };
  const long = 'x'.repeat(4 * 2 ** 20);
  await create('long', { 'max.message.bytes': '5000000' });
  assert.equal((await produce('long', batchOf(long))).errorCode, 0);
  assert.equal((await stored('long')).valueLength, long.length);
  assert.equal((await produce('kept', batchOf(long))).errorCode, 10, 'others have a limit of 1 MiB');

  const before = Date.now();
  await create('timed', { 'message.timestamp.type': 'LogAppendTime' });
  const { logAppendTimeMs } = await produce('timed', batchOf('now'));
  const { timestamp } = await stored('timed');
  assert.ok(timestamp >= before - 1000 && timestamp === logAppendTimeMs, `${timestamp} ${logAppendTimeMs}`);

  await create('strict', { 'message.timestamp.before.max.ms': '1000', 'compression.type': 'gzip' });
  const old = Buffer.from(batchOf('old'));
  old.writeBigInt64BE(1n, AT.baseTimestamp);
  old.writeUInt32BE(crc32c(old, AT.attributes, old.length), AT.crc);
  assert.equal((await produce('strict', old)).errorCode, 32);
  assert.equal((await produce('strict', batchOf('packed'))).errorCode, 0);
  assert.equal((await stored('strict')).codec, CODEC.gzip);
  for (const name of ['snappy', 'lz4'] as const) {
    await create(name, { 'compression.type': name });
    await produce(name, batchOf('packed'));
    assert.equal((await stored(name)).codec, CODEC[name]);
  }
  const text = Array.from({ length: 5000 }, (_, i) => `${(i * i) % 977}`).join();
  const lengths: number[] = [];
  for (const level of ['1', '9']) {
    await create(`level-${level}`, { 'compression.type': 'gzip', 'compression.gzip.level': level });
    await produce(`level-${level}`, batchOf(text));
    lengths.push((await stored(`level-${level}`)).byteLength);
  }
  assert.ok(lengths[1] < lengths[0], `${lengths}`);

  await create('compacted', { 'cleanup.policy': 'compact' });
  const refused = await produce('compacted', batchOf('a', 'b', 'c'));
  const faulty = refused.recordErrors.map(({ batchIndex }) => batchIndex);
  assert.deepEqual([refused.errorCode, faulty], [87, [0, 1, 2]], 'none has a key: producers send the others again');
  client.close();
});

test('kafka admin: records before an offset are deleted for good', async () => {
  const client = await withTopic();
  await client.ask(METADATA, 12, metadataOf(['emptied'], true));
  await client.ask(PRODUCE, 9, produceOf('emptied', 0, batchOf('a', 'b', 'c')));
  const deleteBelow = async (offset: number): Promise<readonly [number, number]> => {
    const topics = [{ name: 'emptied', partitions: [{ partitionIndex: 0, offset }] }];
    const [{ errorCode, lowWatermark }] = (await client.ask(DELETE_RECORDS, 2, { topics, timeoutMs: 30_000 })).topics[0].partitions;
    return [errorCode, lowWatermark];
  };
  assert.deepEqual(await deleteBelow(4), [1, -1]);
  assert.deepEqual(await deleteBelow(2), [0, 2]);
  assert.equal((await client.ask(FETCH, 11, fetchOf('emptied', 0, 1))).responses[0].partitions[0].errorCode, 1);
  assert.equal((await client.ask(FETCH, 11, fetchOf('emptied', 0, 2))).responses[0].partitions[0].logStartOffset, 2);
  assert.deepEqual(await deleteBelow(-1), [0, 3]);
  client.close();
});

test('kafka admin: a fetch session is told what is new, and one that is not known begins anew', async () => {
  const client = await withTopic();
  await client.ask(METADATA, 12, metadataOf(['followed', 'quiet'], true));
  const both = ['followed', 'quiet'].flatMap((topic) => fetchOf(topic, 0, 0).topics);
  const first = await client.ask(FETCH, 11, { ...fetchOf('followed', 0, 0), topics: both, sessionId: 0, sessionEpoch: 0 });
  assert.ok(first.sessionId > 0);
  assert.deepEqual(
    first.responses.map(({ topic }) => topic),
    ['followed', 'quiet'],
  );
  const next = (sessionEpoch: number, topics: typeof both = []) =>
    client.ask(FETCH, 11, { ...fetchOf('followed', 0, 0), topics, sessionId: first.sessionId, sessionEpoch });
  assert.deepEqual((await next(1)).responses, []);
  await client.ask(PRODUCE, 9, produceOf('followed', 0, batchOf('one')));
  const told = await next(2);
  assert.deepEqual(
    told.responses.map(({ topic, partitions }) => [topic, partitions[0].highWatermark]),
    [['followed', 1]],
  );
  assert.deepEqual((await next(3, [...fetchOf('followed', 0, 1).topics])).responses, [], 'the client has it');
  assert.equal((await next(3)).errorCode, 71);
  const unknown = await client.ask(FETCH, 11, { ...fetchOf('followed', 0, 0), topics: [], sessionId: 7, sessionEpoch: 1 });
  assert.equal(unknown.errorCode, 70);
  const [{ partitions: one, ...topic }] = both;
  const many = (first: number) => [
    { ...topic, partitions: Array.from({ length: 70_000 }, (_, at) => ({ ...one[0], partition: first + at })) },
  ];
  const errors: number[] = [];
  for (const at of [0, 1, 2]) errors.push((await next(4 + at, many(at * 70_000))).errorCode);
  assert.deepEqual([errors[0], errors[2]], [0, 70], 'a session does not grow without end');
  client.close();
});

test('kafka admin: changes of one topic that are made at the same time all hold', async () => {
  const wanted = { 'retention.ms': '-1', 'max.message.bytes': '5000', 'delete.retention.ms': '1000' };
  const client = await withTopic();
  await Promise.all(
    Object.entries(wanted).map(([name, value]) => {
      const resources = [{ resourceType: TOPIC, resourceName: 'kept', configs: [{ name, value, configOperation: 0 }] }];
      return client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false });
    }),
  );
  assert.deepEqual(await settingsOf(client, Object.keys(wanted)), wanted);
  client.close();
});

test('kafka admin: the retention that an operator gave a compacted topic outlives a change of another setting', () => {
  for (const [policy, timeMs] of [
    ['compact,delete', 0],
    ['compact', 5000],
  ] as const) {
    const settings = { isCompacted: true, retention: { timeMs, bytes: 0, records: 0 }, tombstoneMs: 1, flush: 'commit' };
    const topic = { settings, topicConfigs: [{ name: 'cleanup.policy', value: policy }] } as unknown as StreamTopic;
    const changed = applyConfigChanges(topic, [{ name: 'delete.retention.ms', operation: 'set', value: '7' }]);
    assert.equal(typeof changed === 'string' ? changed : changed.retentionMs, timeMs, policy);
  }
});

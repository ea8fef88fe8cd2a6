import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { MqttClient } from 'mqtt';
import { CONSUMER_LIST, type ConsumerRow } from '../../../../../src/admin/questions/consumers.js';
import { GROUP_LIST, GROUP_PARTITIONS, GROUP_RESET, GROUP_SHOW } from '../../../../../src/admin/questions/groups.js';
import { TOKEN_ADD, TOKEN_DELETE } from '../../../../../src/admin/questions/operators.js';
import { STREAM_PRODUCE, STREAM_RECORDS } from '../../../../../src/admin/questions/stream-records.js';
import { STORAGE_SHOW } from '../../../../../src/admin/questions/stream-storage.js';
import { STREAM_CREATE, STREAM_DELETE, STREAM_LIST, STREAM_SHOW } from '../../../../../src/admin/questions/streams.js';
import { TENANT_USAGE_LIST } from '../../../../../src/admin/questions/tenant-usage.js';
import { TRANSACTION_LIST } from '../../../../../src/admin/questions/transactions.js';
import { partitionOfKey } from '../../../../../src/base/murmur2.js';
import { matchesAtMost } from '../../../../../src/broker/topics/cursors/filter-overlap.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { connectClient, connectInbox, urlOf } from '../../../../clients/running-broker.js';
import { connectOf, openTenant } from '../../../../clients/tenant-client.js';
import { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { readPartition } from '../../../../protocols/kafka/read-partition.js';
import { eventually } from '../../../../resilience/deadline.js';
import { listenerOf } from '../../../listener-rig.js';
import { sharedNode } from '../../../shared-node.js';
import { askOf, beginTransaction, commitOffsets, produceAged } from './consumer-rig.js';

/* Lag, open transactions and produced records, on three shards. Each test has streams and consumers with a prefix of its own. */

const HOUR_MS = 3_600_000;
const PERSISTENT = { protocolVersion: 5, clean: false, properties: { sessionExpiryInterval: 600 } } as const;
let node: RunningNode;
let client: KafkaClient;

before(async () => {
  node = await sharedNode('node.id=consumers', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'http.enabled=true', 'http.port=0');
  client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
});
after(() => client.close());

async function leaveSubscribed(context: TestContext, clientId: string, filters: string[]): Promise<void> {
  const subscriber = await connectClient(context, urlOf(node), { ...PERSISTENT, clientId });
  await subscriber.subscribeAsync(filters, { qos: 1 });
  await subscriber.endAsync();
}

async function allConsumers(given: object): Promise<ConsumerRow[]> {
  const rows: ConsumerRow[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Awaited<ReturnType<typeof CONSUMER_LIST.answers.parse>> = await askOf(node, CONSUMER_LIST, { ...given, after });
    rows.push(...page.items);
    after = page.next;
  }
  return rows;
}

test('consumers: groups, sessions and shared subscriptions are in one list, by lag in records or in time, on any page size', async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'one-orders', partitions: 4 });
  await produceAged(client, 'one-orders', 0, 5, 2 * HOUR_MS);
  for (const partition of [0, 1, 2, 3]) await produceAged(client, 'one-orders', partition, 500, HOUR_MS);
  await commitOffsets(client, 'one-billing', 'one-orders', [5, 0, 0, 0]);
  await commitOffsets(client, 'one-archive', 'one-orders', [0]);
  await commitOffsets(client, 'one-current', 'one-orders', [505, 500, 500, 500]);
  await leaveSubscribed(context, 'one-device', ['one/#']);
  await leaveSubscribed(context, 'one-idle', ['nothing/#']);
  await leaveSubscribed(context, 'one-twice', ['one/#', 'one/+']);
  await leaveSubscribed(context, 'worker', ['$share/one-workers/one/b']);
  const publisher = await connectClient(context, urlOf(node));
  // More than the list of sessions counts in one log.
  await Promise.all(Array.from({ length: 1500 }, (_, at) => publisher.publishAsync(at < 1200 ? 'one/a' : 'one/b', 'x', { qos: 1 })));

  const expected = [
    ['one-billing', 'consumer-group', 'kafka', 2000, false],
    ['one-device', 'session', 'mqtt', 1500, false],
    ['one-twice', 'session', 'mqtt', 1500, true],
    ['one-archive', 'consumer-group', 'kafka', 505, false],
    ['one-workers', 'shared-subscription', 'mqtt', 300, false],
    ['one-current', 'consumer-group', 'kafka', 0, false],
    ['one-idle', 'session', 'mqtt', 0, false],
  ];
  const summary = (rows: readonly ConsumerRow[]) => rows.map((row) => [row.name, row.kind, row.protocol, row.lag, row.isLowerBound]);
  await eventually('the sessions are surveyed', async () => (await allConsumers({ match: 'one-device' }))[0].lag === 1500);
  for (const limit of [1, 2, 50]) {
    assert.deepEqual(summary(await allConsumers({ match: 'one-*', limit })), expected);
    const { total, totalLag, isTotalLowerBound } = await askOf(node, CONSUMER_LIST, { match: 'one-*', limit });
    assert.deepEqual([total, totalLag, isTotalLowerBound], [7, 5805, true]);
  }
  const byTime = await allConsumers({ match: 'one-*', sort: 'lagMs', limit: 3 });
  const hours = byTime.map(({ lagMs }) => (lagMs === null ? null : Math.round(lagMs / HOUR_MS)));
  assert.deepEqual([byTime[0].name, byTime[1].name, hours], ['one-archive', 'one-billing', [2, 1, 0, 0, 0, null, null]]);
  const byName = await allConsumers({ match: 'one-*', sort: 'name', limit: 1 });
  assert.deepEqual(
    byName.map(({ name }) => name),
    expected.map(([name]) => name).sort(),
  );
  assert.deepEqual(summary(await allConsumers({ match: 'one-*', kind: 'shared-subscription' })), [expected[4]]);
  assert.deepEqual(summary(await allConsumers({ stream: 'one-orders' })), [expected[0], expected[3], expected[5]]);

  const first = await askOf(node, GROUP_LIST, { match: 'one-*', sort: 'lag', limit: 2 });
  const second = await askOf(node, GROUP_LIST, { match: 'one-*', sort: 'lag', limit: 2, after: first.next });
  assert.deepEqual(
    [...first.items, ...second.items].map(({ group, lag }) => `${group} ${lag}`),
    ['one-billing 2000', 'one-archive 505', 'one-current 0'],
  );
  const [partition] = (await askOf(node, GROUP_PARTITIONS, { group: 'one-archive' })).items;
  assert.equal(Math.round((partition.lagMs ?? 0) / HOUR_MS), 2);
  const [stream] = (await askOf(node, STREAM_LIST, { match: 'one-orders', activity: true })).items;
  assert.deepEqual([stream.activity?.groups[0], stream.activity?.groupCount], [{ group: 'one-billing', lag: 2000 }, 3]);
});

test('consumers: the number of filters that one topic can match is never underestimated', () => {
  assert.equal(matchesAtMost(['a/b', 'a/c']), 1);
  assert.equal(matchesAtMost(['a/+', 'b/#', 'a/b/c']), 1);
  assert.equal(matchesAtMost(['a', 'a/#']), 2);
  assert.equal(matchesAtMost(['#', 'a', 'b', 'c']), 2);
  assert.equal(matchesAtMost(['a/+', '+/b', 'a/b', 'c/d']), 3);
});

test('transactions: an open one is listed with its id and the groups that it blocks, and its stream and these groups name it', async () => {
  await askOf(node, STREAM_CREATE, { name: 'payments', partitions: 4 });
  for (const partition of [0, 1, 2, 3]) await produceAged(client, 'payments', partition, 3);
  const open = await beginTransaction(client, 'payment-service', 'payments', [1, 2]);
  await produceAged(client, 'payments', 1, 10);
  await commitOffsets(client, 'ledger', 'payments', [3, 3, 3, 3]);
  await commitOffsets(client, 'reads-uncommitted', 'payments', [3, 15, 5, 3]);
  await commitOffsets(client, 'other-partition', 'payments', [0]);

  const { items, total } = await askOf(node, TRANSACTION_LIST, {});
  const [{ ageMs, ...row }] = items;
  assert.ok(total === 1 && ageMs !== null && ageMs < 600_000);
  assert.deepEqual(row, {
    tenant: 'default',
    transactionalId: 'payment-service',
    producerId: open.producerId,
    epoch: 0,
    state: 'Ongoing',
    timeoutMs: 600_000,
    partitions: [
      { stream: 'payments', partition: 1, firstOffset: 3, heldRecords: 12 },
      { stream: 'payments', partition: 2, firstOffset: 3, heldRecords: 2 },
    ],
    partitionCount: 2,
    heldRecords: 14,
    blockedGroups: ['ledger'],
    blockedGroupCount: 1,
  });
  for (const filter of [{ stream: 'mqtt' }, { group: 'reads-uncommitted' }, { tenant: 'acme' }, { match: 'other*' }])
    assert.equal((await askOf(node, TRANSACTION_LIST, filter)).total, 0, JSON.stringify(filter));
  assert.equal((await askOf(node, STREAM_SHOW, { name: 'payments' })).transactions[0].transactionalId, 'payment-service');
  assert.equal((await askOf(node, GROUP_SHOW, { group: 'ledger' })).transactions[0].transactionalId, 'payment-service');
  const partitions = await askOf(node, GROUP_PARTITIONS, { group: 'ledger' });
  assert.deepEqual(
    partitions.items.map(({ isBlocked }) => isBlocked),
    [false, true, true, false],
  );
  const blocked = async (): Promise<string[]> =>
    (await allConsumers({ stream: 'payments' })).flatMap(({ name, blockedMs }) => (blockedMs === null ? [] : [name]));
  assert.deepEqual(await blocked(), ['ledger']);

  await open.commit();
  assert.deepEqual([(await askOf(node, TRANSACTION_LIST, {})).items, await blocked()], [[], []]);
});

test('produce: a record keeps its key and headers, goes to the partition of its key, and reaches Kafka and MQTT clients', async (context) => {
  await askOf(node, STREAM_CREATE, { name: 'produced', partitions: 8 });
  const { client: subscriber, inbox } = await connectInbox(context, urlOf(node));
  await subscriber.subscribeAsync('produced', { qos: 1 });
  const headers = [
    ['trace', 'ü-1'],
    ['empty', null],
    ['bytes', { base64: '/wA=' }],
  ];
  const { partition, offset } = await askOf(node, STREAM_PRODUCE, { name: 'produced', key: 'customer-7', payload: 'hello', headers });
  assert.deepEqual([partition, offset], [partitionOfKey(Buffer.from('customer-7'), 8), 0]);
  assert.deepEqual((await readPartition(client, 'produced', partition)).values, ['hello']);
  await inbox.until(1);
  assert.equal(String(inbox.messages[0].payload), 'hello');
  assert.equal((await askOf(node, STREAM_PRODUCE, { name: 'produced', payload: null, partition })).offset, 1);
  const { items } = await askOf(node, STREAM_RECORDS, { name: 'produced' });
  assert.deepEqual(
    items.map((row) => [row.key, row.payload, row.headers]),
    [
      ['customer-7', { text: 'hello' }, headers],
      [null, null, []],
    ],
  );
});

test('produce: a record that the stream would refuse from a producer is refused with the reason', async () => {
  await askOf(node, STREAM_CREATE, { name: 'compacted', partitions: 2, compact: true });
  await assert.rejects(askOf(node, STREAM_PRODUCE, { name: 'compacted', payload: 'x' }), /RMQ-1036 .*key/);
  await assert.rejects(askOf(node, STREAM_PRODUCE, { name: 'compacted', key: 'k', partition: 2 }), /partitions 0 to 1/);
  await assert.rejects(askOf(node, STREAM_PRODUCE, { name: 'compacted', key: 'k', payload: 'x'.repeat(2 ** 21) }), /RMQ-1036 .*bytes/);
  await assert.rejects(askOf(node, STREAM_PRODUCE, { name: 'mqtt.retained', key: 'k' }), /only the broker writes/);
  await assert.rejects(askOf(node, STREAM_PRODUCE, { name: 'missing' }), /RMQ-1023/);
  assert.equal((await askOf(node, STREAM_SHOW, { name: 'compacted' })).records, 0);
});

test('streams: the list is sorted by size or rate, and the records of a deleted stream count as overhead of the journal', async () => {
  for (const [name, count] of [
    ['sized-a', 10],
    ['sized-b', 20_000],
    ['sized-c', 100],
  ] as const) {
    await askOf(node, STREAM_CREATE, { name, partitions: 2 });
    await produceAged(client, name, 1, count);
  }
  const first = await askOf(node, STREAM_LIST, { match: 'sized-*', sort: 'bytes', limit: 2 });
  const second = await askOf(node, STREAM_LIST, { match: 'sized-*', sort: 'bytes', limit: 2, after: first.next });
  assert.deepEqual([first.total, [...first.items, ...second.items].map(({ name }) => name)], [3, ['sized-b', 'sized-c', 'sized-a']]);

  await askOf(node, STREAM_CREATE, { name: 'rated-a' });
  await askOf(node, STREAM_CREATE, { name: 'rated-b' });
  await eventually('the stream that grows comes first', async () => {
    await produceAged(client, 'rated-b', 0, 10);
    const { items } = await askOf(node, STREAM_LIST, { match: 'rated-*', sort: 'rate' });
    return items[0].name === 'rated-b' && (items[0].activity?.recordsRate ?? 0) > 0 && items[1].activity?.recordsRate === 0;
  });

  const withStream = await askOf(node, STORAGE_SHOW, {});
  await askOf(node, STREAM_DELETE, { name: 'sized-b' });
  await eventually('its records are not readable', async () => {
    const { streamsBytes, internalBytes, overheadBytes, journalBytes } = await askOf(node, STORAGE_SHOW, {});
    const isGone = streamsBytes === withStream.streamsBytes - first.items[0].bytes && internalBytes === withStream.internalBytes;
    return isGone && overheadBytes > withStream.overheadBytes && journalBytes === streamsBytes + internalBytes + overheadBytes;
  });
});

test('tenants: the use of each quota is counted over all shards, also without quotas', async (context) => {
  await openTenant(context, node, 'plant');
  await askOf(node, STREAM_CREATE, { tenant: 'plant', name: 'readings', filters: ['readings/#'] });
  const devices: MqttClient[] = [];
  for (let device = 0; device < 6; device += 1) {
    const connected = await connectOf(context, node, 'plant', { ...PERSISTENT, clientId: `device-${device}` });
    await connected.subscribeAsync([`commands/${device}`, 'commands/all'], { qos: 1 });
    await connected.publishAsync(`readings/${device}`, 'x'.repeat(1000), { qos: 1, retain: device < 4 });
    devices.push(connected);
  }
  await devices[5].endAsync();
  const usageNow = async () => (await askOf(node, TENANT_USAGE_LIST, { tenant: 'plant' })).items[0].usage;
  await eventually('the rates are measured', async () => {
    await devices[0].publishAsync('other', 'x', { qos: 0 });
    const { connections, messagesPerSecond, bytesPerSecond } = await usageNow();
    return connections === 5 && messagesPerSecond > 0 && bytesPerSecond > 0;
  });
  const { sessions, subscriptions, retained, streams, storageBytes } = await usageNow();
  assert.deepEqual({ sessions, subscriptions, retained, streams }, { sessions: 6, subscriptions: 12, retained: 4, streams: 2 });
  assert.ok(storageBytes > 10_000 && storageBytes < 12_000, `six records and four retained messages take ${storageBytes} bytes`);
});

test('roles: viewers read, operators also produce, and a token of one tenant sees nothing of the others', async (context) => {
  await openTenant(context, node, 'acme');
  for (const tenant of ['default', 'acme']) {
    await askOf(node, STREAM_CREATE, { tenant, name: 'guarded', partitions: 1 });
    await askOf(node, GROUP_RESET, { tenant, group: `of-${tenant}`, topic: 'guarded', to: 'earliest' });
  }
  const open = await beginTransaction(client, 'of-default', 'guarded', [0]);
  const callerOf = async (role: string, tenant: string | null) => {
    const name = `${role}-${tenant}`;
    const { token } = await askOf(node, TOKEN_ADD, { name, role, tenant });
    context.after(() => askOf(node, TOKEN_DELETE, { name }).catch(() => {}));
    return async (path: string, body?: object): Promise<readonly [status: number, text: string]> => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
      const request = body === undefined ? { headers } : { headers, method: 'POST', body: JSON.stringify(body) };
      const reply = await fetch(`http://${node.httpAddress}/api/v1${path}`, request);
      return [reply.status, await reply.text()];
    };
  };
  const [viewer, ofAcme] = [await callerOf('viewer', null), await callerOf('operator', 'acme')];
  for (const path of ['/consumers', '/transactions', '/streams?match=guarded&activity=true', '/tenant-usage']) {
    assert.match((await viewer(path))[1], /default/, path);
    const [status, text] = await ofAcme(path);
    assert.deepEqual([status, text.includes('default')], [200, false], path);
  }
  assert.match((await ofAcme('/consumers'))[1], /of-acme/);
  assert.equal((await askOf(node, CONSUMER_LIST, { tenant: 'a*' })).total, 0, 'the name of a tenant is not a pattern');
  assert.deepEqual([(await viewer('/storage'))[0], (await ofAcme('/storage'))[0]], [200, 403]);
  assert.equal((await viewer('/streams/guarded/records', { payload: 'x' }))[0], 403);
  assert.equal((await ofAcme('/streams/guarded/records', { payload: 'x', tenant: 'default' }))[0], 403);
  assert.equal((await ofAcme('/streams/guarded/records', { payload: 'x' }))[0], 200);
  assert.equal((await askOf(node, STREAM_SHOW, { tenant: 'acme', name: 'guarded' })).records, 1);
  await open.commit();
});

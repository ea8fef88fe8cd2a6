import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BRIDGE_LIST } from '../../../../src/admin/questions/bridges.js';
import { CLIENT_DETAILS } from '../../../../src/admin/questions/clients.js';
import { CLUSTER_LANES } from '../../../../src/admin/questions/cluster-lanes.js';
import { CLIENT_DISCONNECT } from '../../../../src/admin/questions/mqtt-clients.js';
import { PUBLISH } from '../../../../src/admin/questions/mqtt-messages.js';
import { RETAINED_LIST } from '../../../../src/admin/questions/mqtt-retained.js';
import { TENANTS } from '../../../../src/admin/questions/mqtt-rules.js';
import { SESSIONS } from '../../../../src/admin/questions/mqtt-sessions.js';
import { OVERVIEW } from '../../../../src/admin/questions/overview.js';
import { RATES } from '../../../../src/admin/questions/rates.js';
import { STREAM_SHOW } from '../../../../src/admin/questions/streams.js';
import { TENANT_USAGE_LIST } from '../../../../src/admin/questions/tenant-usage.js';
import type { BridgeReport } from '../../../../src/connectors/mqtt/bridge.js';
import { groupOf } from '../../../../src/journal/placement.js';
import { withImpliedCommands } from '../../../../src/metadata/implied-commands.js';
import { COUNT } from '../../../../src/telemetry/metrics/slots.js';
import { eventually } from '../../../resilience/deadline.js';
import { copyOf, type Reply } from '../../fake-cluster-view.js';
import { fakeMembers } from '../../fake-member.js';

const FRONTS = [10_000, 10_001, 20_000, 20_001, 30_000, 30_001];
const LANES = [0, 1, 2, 3];

function sessionOf(clientId: string): object {
  const times = { sinceMs: 1, expirySeconds: 60, endsAtMs: null, behindMs: null };
  const counts = { subscriptions: 0, queued: 0, inFlight: 0, drops: 0, rank: 0 };
  return { key: clientId, clientId, tenant: 'default', state: 'away', version: 5, isDurable: true, position: null, ...times, ...counts };
}

/** Each shard has one session, which is named after it. */
const oneSessionEach: Reply = (shard) => ({ sessions: [sessionOf(`s${shard}`)], total: 1 });

test('cluster answers: sessions come from all fronts and lanes, and name their node', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.reply = oneSessionEach;
  const page = await members[1].ask(SESSIONS);
  assert.deepEqual(views.asked, [...FRONTS, ...LANES]);
  assert.deepEqual([page.total, page.silent, page.silentNames], [10, [], undefined]);
  const nodes = Object.fromEntries(page.items.map(({ clientId, node }) => [clientId, node]));
  assert.deepEqual([nodes.s30001, nodes.s10000, nodes.s1, nodes.s3], ['n3', 'n1', 'n2', 'n1']);
});

test('cluster answers: a node without a link and a lane without a leader are named, and the rest is shown', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.reply = oneSessionEach;
  views.down.add(2);
  views.reports[1] = null;
  const page = await members[0].ask(SESSIONS);
  assert.deepEqual([page.total, page.silent, page.silentNames], [7, [20_000, 1], ['node n2', 'lane 1']]);
  views.reply = () => false;
  await assert.rejects(
    members[0].ask(CLIENT_DISCONNECT, { clientId: 'c' }),
    /RMQ-1024 .*\(node n2, lane 1 do not answer; no other shard has/,
  );
});

test('cluster answers: questions about logs go to the lanes alone, so they are complete while a node is down', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(3);
  views.change(2, { leader: 1 });
  views.reply = (_, { kind }) => (kind === 'transactions' ? { parts: [], coordinated: [], isPartial: false } : []);
  const { partitionRows, silent } = await members[0].ask(STREAM_SHOW, { name: 'mqtt' });
  assert.deepEqual([silent, partitionRows.length], [[], 16]);
  for (const { partition, shard, node } of partitionRows) {
    assert.equal(shard, groupOf(1, partition, { groups: 8, groupLanes: 4, lanes: 4 }) % 4, 'the shape is that of the cluster');
    assert.equal(node, shard === 1 ? 'n2' : 'n1');
  }
  views.reply = () => ({ retained: [], isCut: false });
  assert.deepEqual((await members[0].ask(RETAINED_LIST)).silent, []);
  assert.deepEqual([...new Set(views.asked)], LANES);
});

test('cluster answers: an offline session is shown while another node is down', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(3);
  const counters = { acknowledged: 0, received: 0, gap: 0 };
  const session = { ...sessionOf('away'), queuedBytes: 0, filters: [], cursors: [], will: null, counters };
  views.reply = (shard, question) => (question.kind !== 'session' ? [] : shard === 1 && question.clientId === 'away' ? session : null);
  const details = await members[0].ask(CLIENT_DETAILS, { clientId: 'away' });
  assert.deepEqual([details.state, details.silentNames], ['offline', ['node n3']]);
  await assert.rejects(members[0].ask(CLIENT_DETAILS, { clientId: 'other' }), /node n3 does not answer; the other shards have no client/);
});

test('cluster answers: an operator publishes what no stream stores through a front of the node that is asked', async (context) => {
  const { views, members } = await fakeMembers(context);
  const replies = [[null], [{ outcome: 'published', place: null, hasSubscribers: true }]];
  views.reply = () => replies.shift();
  await members[2].ask(PUBLISH, { topic: 'a', payload: 'x' });
  assert.deepEqual(views.asked, [30_000, 30_000]);
});

test('cluster answers: a node that becomes a member asks the cluster from then on', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.reply = oneSessionEach;
  views.isFormed = false;
  const alone = await members[0].ask(SESSIONS);
  assert.deepEqual([alone.items.map(({ shard }) => shard), 'node' in alone.items[0], views.asked], [[0, 1], false, []]);
  assert.equal('nodes' in (await members[0].ask(OVERVIEW)), false);
  assert.deepEqual(await members[0].ask(CLUSTER_LANES), { isReplicated: false, replicas: 1, nodes: [], lanes: [] });
  assert.equal(views.nodeCalls, 0);
  views.isFormed = true;
  assert.equal((await members[0].ask(SESSIONS)).total, 10);
});

test('cluster answers: a change is confirmed when the threads of the other linked nodes have it', async (context) => {
  const { views, members } = await fakeMembers(context);
  const [first, second] = members;
  views.down.add(3);
  let isConfirmed = false;
  const change = first.ask(TENANTS.put, { name: 'plant' }).finally(() => {
    isConfirmed = true;
  });
  await eventually('the second node is asked', () => views.nodeCalls === 1);
  await second.ask(OVERVIEW);
  assert.deepEqual([isConfirmed, second.lastOrder('query')], [false, undefined]);
  const { revision: _, ...value } = first.catalogue.copy.reader.get('tenant', { name: 'plant' }) ?? assert.fail();
  second.catalogue.apply(withImpliedCommands(second.catalogue.copy.reader, [{ kind: 'put-tenant', value, expected: null }]));
  assert.equal((await change).text, 'saved tenant "plant". The change is not yet confirmed by node n3');
  assert.equal(second.lastOrder('query')?.question.kind, 'orders-done');
});

test('cluster answers: the overview and its charts add up the nodes that answer', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  for (const [at, { counters }] of members.entries()) {
    counters.metrics[0].counts[COUNT.connections] = 10 ** at;
    counters.metrics[1].counts[COUNT.messagesReceived] = 2 * 10 ** at;
  }
  pass(1);
  const all = await members[1].ask(OVERVIEW);
  assert.deepEqual([all.node.name, all.totals.connections, all.rates.messagesIn, all.protocols[0].messagesIn], ['n2', 111, 222, 222]);
  assert.deepEqual((await members[1].ask(RATES, { seconds: 3 })).series.connections, [null, null, 111]);
  views.down.add(3);
  const rest = await members[1].ask(OVERVIEW);
  assert.deepEqual([rest.totals.connections, rest.silentNames], [11, ['node n3']]);
  assert.deepEqual(
    rest.nodes?.map(({ name, totals }) => `${name} ${totals?.connections}`),
    ['n1 1', 'n2 10', 'n3 undefined'],
  );
});

test('cluster answers: the charts keep the past of a node that has stopped', async (context) => {
  const { views, members, pass } = await fakeMembers(context);
  for (const [at, { counters }] of members.entries()) counters.metrics[0].counts[COUNT.connections] = 10 ** at;
  const chart = async () => (await members[0].ask(RATES, { seconds: 12 })).series.connections;
  for (let second = 0; second < 20; second += 1) {
    pass(1);
    await chart();
  }
  views.down.add(3);
  pass(2);
  const points = await chart();
  // The last seconds before the stop may not have been copied.
  assert.deepEqual([points.slice(0, 5), points.slice(-2)], [Array(5).fill(111), [11, 11]]);
});

test('cluster answers: a bridge is shown once, with the report of the node that runs it', async (context) => {
  const { views, members } = await fakeMembers(
    context,
    'mqtt.bridges=[{"name":"hq","url":"mqtt://127.0.0.1:1","topics":[{"direction":"out","filter":"a/#"}]}]',
  );
  views.reply = () => null;
  const texts = { name: 'hq', state: 'running', lastDropped: '', lastFault: '', offer: null } as const;
  const report = { ...texts, sinceMs: 1, sent: 7, received: 0, inFlight: 0, held: 0, dropped: {}, lastFaultAtMs: 0 } as BridgeReport;
  members[2].bridges = [{ shard: 1, report }];
  const { items } = await members[0].ask(BRIDGE_LIST);
  assert.deepEqual(
    items.map(({ name, state, node, sent }) => [name, state, node, sent]),
    [['hq', 'running', 'n3', 7]],
  );
});

test('cluster answers: one node exports the metrics of streams for the whole cluster', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.reply = () => [{ stream: 1, records: 5, bytes: 50, appended: 5, copyBytes: 0 }];
  const records = async (at: number): Promise<number | undefined> =>
    (await members[at].answers.samples('streams')).find(({ name }) => name === 'robustmq_stream_records')?.samples[0][1];
  assert.deepEqual([await records(0), await records(1)], [20, undefined]);
  views.down.add(1);
  views.change(0, { leader: 2 });
  assert.equal(await records(1), 20);
});

test('cluster answers: a quota that holds for each node is compared with the busiest node', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.isFormed = false;
  await members[0].ask(TENANTS.put, { name: 'plant', quotas: { sessions: 9, retained: 99, storageBytes: 99 } });
  views.isFormed = true;
  const rates = { messagesPerSecond: 0, bytesPerSecond: 0 };
  views.reply = () => [{ ...rates, connections: 1, sessions: 1, subscriptions: 0, retained: 1, storageBytes: 1 }];
  const [{ usage }] = (await members[0].ask(TENANT_USAGE_LIST, { tenant: 'plant' })).items;
  assert.deepEqual(
    [usage.sessions, usage.connections, usage.retained, usage.storageBytes],
    [4, 10, 10, 10],
    'n1 has two fronts and two lanes',
  );
});

test('cluster-lanes: nodes, leaders, lag and the progress of new copies', async (context) => {
  const { views, members } = await fakeMembers(context);
  views.down.add(3);
  views.change(0, { term: 4, copies: [copyOf(1), copyOf(2, { state: 'behind', lagEntries: 9 }), copyOf(3, { state: 'unreachable' })] });
  views.change(1, { copies: [copyOf(1, { state: 'filling', isVoter: false, copiedBytes: 1, totalBytes: 4 }), copyOf(2)] });
  views.reports[2] = null;
  const { nodes, lanes } = await members[1].ask(CLUSTER_LANES);
  assert.deepEqual(
    nodes.map(({ name, zone, isSelf, isLinked, leads, copies }) => [name, zone, isSelf, isLinked, leads, copies]),
    [
      ['n1', 'z1', false, true, 2, 4],
      ['n2', 'z2', true, true, 1, 4],
      ['n3', 'z3', false, false, 0, 4],
    ],
  );
  assert.deepEqual(
    lanes.map(({ groups, state, leader, term, copies }) => [groups, state, leader, term, copies.map((copy) => copy.state).join()]),
    [
      [[0, 4], 'under-replicated', 'n1', 4, 'in-sync,behind,unreachable'],
      [[1, 5], 'under-replicated', 'n2', 1, 'filling,in-sync,planned'],
      [[2, 6], 'no-leader', null, null, 'unknown,unknown,unknown'],
      [[3, 7], 'healthy', 'n1', 1, 'in-sync,in-sync,in-sync'],
    ],
  );
  assert.deepEqual([lanes[0].copies[1].lagEntries, lanes[1].copies[0].copiedBytes, lanes[1].copies[0].totalBytes], [9, 1, 4]);
});

test('peer requests: one that this version does not know is refused, and changes nothing', async (context) => {
  const { views, members } = await fakeMembers(context);
  const serve = views.servers.get(1) ?? assert.fail();
  const trace = { name: 't', kind: 'topic', value: 'a/#/b', tenant: 'default', payloadBytesMax: 0 };
  const requests = [
    null,
    'overview',
    { kind: 'later' },
    { kind: 'catch-up', revision: 'newest' },
    { kind: 'ask', question: 'tenant-put', ask: { name: 'x' } },
    { kind: 'ask', question: 'rates', ask: { seconds: -1 } },
    { kind: 'ask', question: 'mqtt-trace-read', ask: { name: '../other' } },
    { kind: 'watch', waitsForShards: false, watch: { from: 9, traces: [], channels: [] } },
    { kind: 'watch', waitsForShards: false, watch: { from: 2, traces: [trace], channels: [] } },
  ];
  for (const request of requests)
    assert.match(JSON.stringify(await serve(request)), /^{"error":{"code":"RMQ-1036"/, JSON.stringify(request));
  assert.deepEqual([members[0].orders, members[0].catalogue.deltas], [[], []]);
});

test('peer requests: a node that answers in another form counts as silent', async (context) => {
  const { views, members } = await fakeMembers(context);
  for (const reply of [undefined, 7, { body: { totals: 'many' } }, { error: { code: 'RMQ-9999' } }]) {
    views.servers.set(3, () => Promise.resolve(reply));
    assert.deepEqual((await members[0].ask(OVERVIEW)).silentNames, ['node n3', 'node n3']);
  }
});

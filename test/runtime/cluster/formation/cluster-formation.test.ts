import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LEVEL_MAX, levelOfVersion } from '../../../../src/base/features.js';
import { PRODUCT_VERSION } from '../../../../src/base/version.js';
import { bridgeOwnersOf, unionOf } from '../../../../src/metadata/cluster-records.js';
import { faultOfVersion, levelOf, usableLevel } from '../../../../src/metadata/feature-level.js';
import type { NodeAccess } from '../../../../src/metadata/node-access.js';
import { lanesOnDisk } from '../../../../src/runtime/core/data-directory/journal-check.js';
import { unite } from '../../../../src/runtime/serving/metadata/uniting.js';
import { streamWish } from '../../../metadata/catalogue/samples.js';
import { FormingCluster, type FormingNode } from './forming-cluster.js';

const PEERS = { metadata: { peers: ['n1=a:1', 'n2=b:1', 'n3=c:1'] } };

async function formed(context: TestContext): Promise<FormingCluster> {
  const cluster = new FormingCluster(context);
  cluster.add({ past: 'own' });
  cluster.add({ past: 'joins' });
  await cluster.settle();
  return cluster;
}

async function uniteUnder(cluster: FormingCluster, founder: FormingNode, discardsMessages: boolean): Promise<void> {
  const access: Pick<NodeAccess, 'reader' | 'propose'> = {
    reader: cluster.reader,
    propose: (envelopes, _deadlineMs, done) =>
      done({ kind: 'applied', result: cluster.apply(...envelopes.map(({ command }) => command)), index: 0 }),
  };
  await Promise.all([unite(access, cluster.recordOf(founder), discardsMessages), cluster.settle()]);
  await cluster.settle();
}

test('formation: a single node is alone, writes nothing into the catalogue, and keeps format 9', async (context) => {
  const cluster = new FormingCluster(context);
  const node = cluster.add({ past: 'own' });
  const { revision } = cluster.reader;
  await cluster.settle();
  assert.deepEqual([node.kind, cluster.reader.revision], ['alone', revision]);
  assert.deepEqual(node.shape, { format: 9, groups: 128, groupLanes: 2, lanes: 2 });
  cluster.add({ settings: { roles: ['meta'] } }).formation = null;
  await cluster.settle();
  assert.deepEqual([node.kind, unionOf(cluster.reader)], ['alone', null], 'a node with only metadata changes nothing');
});

test('formation: a single node that is given metadata.peers stays alone, and says why', async (context) => {
  const cluster = new FormingCluster(context);
  const node = cluster.add({ past: 'own', settings: PEERS });
  await cluster.settle();
  assert.equal(node.kind, 'alone');
  assert.match(
    node.formation?.decision.reason ?? '',
    /^metadata.peers has no effect, because this data directory has run as a single node/,
  );
});

test('formation: a single node that lacks a role waits, and says for what', async (context) => {
  const cluster = new FormingCluster(context);
  const node = cluster.add({ settings: { roles: ['broker'] } });
  await cluster.settle();
  assert.equal(node.kind, 'waiting');
  assert.match(node.formation?.decision.reason ?? '', /no node has the role journal/);
});

test('formation: when a node joins, the one with the data founds, and the joiner waits until that is done', async (context) => {
  const cluster = new FormingCluster(context);
  const first = cluster.add({ past: 'own', settings: { journal: { replicas: 2, groups: 8 } } });
  const second = cluster.add({ past: 'joins', settings: { runtime: { shards: 5 }, node: { zone: 'b' } } });
  assert.deepEqual(cluster.kinds, ['alone', 'waiting']);
  await cluster.settle(false);
  assert.deepEqual([cluster.kinds, unionOf(cluster.reader)?.state], [['member', 'waiting'], 'founding']);
  await cluster.settle();
  assert.deepEqual([cluster.kinds, unionOf(cluster.reader)?.state, levelOf(cluster.reader)], [['member', 'member'], 'founded', LEVEL_MAX]);
  assert.deepEqual([first.conversions, second.conversions], [['found 2'], []]);
  assert.deepEqual(second.shape, { format: 10, groups: 8, groupLanes: 2, lanes: 2, member: { cluster: 'first', node: 'n2' } });
  assert.ok(existsSync(first.pathOf('journal/lane-0/earlier')));
  assert.ok(existsSync(second.pathOf('journal.set-aside-1/lane-0/earlier')) && !existsSync(second.pathOf('journal/lane-0')));

  let changes = 0;
  assert.ok(first.formation !== null);
  first.formation.onChange = () => {
    changes += 1;
  };
  second.formation?.publishLinkAddress('b:1238');
  await cluster.settle();
  assert.deepEqual(first.plan, { ...second.plan, self: 1 });
  assert.deepEqual([changes, first.plan.replicas, first.plan.nodes[1].zone, first.plan.nodes[1].linkAddress], [1, 2, 'b', 'b:1238']);

  mkdirSync(second.pathOf('journal/lane-1'));
  assert.deepEqual(lanesOnDisk(second.settings.data_path), ['lane-1'], 'a member need not have every lane');
});

test('formation: it goes on after a restart at any step, and after a time without a leader', async (context) => {
  const cluster = new FormingCluster(context);
  const [first, second] = [cluster.add({ past: 'own' }), cluster.add({ past: 'joins' })];
  const restart = (): void => {
    for (const node of cluster.nodes) node.start();
  };
  restart();
  await cluster.settle(false);
  restart();
  cluster.hasLeader = false;
  await cluster.settle();
  assert.deepEqual(cluster.kinds, ['member', 'waiting'], 'the founder serves without waiting for the catalogue');
  restart();
  cluster.hasLeader = true;
  await cluster.settle();
  restart();
  await cluster.settle();
  assert.deepEqual([cluster.kinds, first.conversions], [['member', 'member'], ['found 2']]);
  assert.ok(!existsSync(first.pathOf('journal.set-aside-1')) && !existsSync(second.pathOf('journal.set-aside-2')));
});

test('formation: first peers form one broker as soon as a majority is there, with a lane for each shard', async (context) => {
  const cluster = new FormingCluster(context, 3);
  const second = cluster.add({ id: 2, settings: PEERS });
  await cluster.settle();
  assert.equal(second.kind, 'waiting');
  cluster.add({ id: 3, settings: PEERS });
  await cluster.settle();
  cluster.add({ id: 1, settings: PEERS });
  await cluster.settle();
  assert.deepEqual(
    cluster.nodes.map(({ conversions }) => conversions),
    [['found 6'], [], []],
  );
  for (const { plan } of cluster.nodes) assert.deepEqual(plan.lanes.map(({ leader }) => leader).sort(), [1, 1, 2, 2, 3, 3]);
});

test('formation: a node with only the role broker is a member without a journal', async (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ settings: { roles: ['meta', 'broker'] } });
  cluster.add({ settings: { roles: ['journal'] } });
  await cluster.settle();
  const [broker, journal] = cluster.nodes;
  assert.deepEqual([broker.plan.lanes[0], journal.conversions], [{ replicas: [2], leader: 2 }, ['found 2']]);
  assert.equal(existsSync(broker.pathOf('journal')), false);
});

test('formation: a founder that lost its journal is an empty member, and does not found again', async (context) => {
  const cluster = await formed(context);
  const [first] = cluster.nodes;
  rmSync(first.pathOf('journal'), { recursive: true });
  first.start();
  await cluster.settle();
  assert.deepEqual([first.kind, first.conversions, first.shape.format], ['member', ['found 2'], 10]);
});

test('formation: a member whose copy of the catalogue is behind waits, and does not serve its copies alone', async (context) => {
  const cluster = new FormingCluster(context);
  const first = cluster.add({ past: 'own' });
  const behind = cluster.frozenCopy();
  cluster.add({ past: 'joins' });
  await cluster.settle();
  cluster.hasLeader = false;
  first.start(behind);
  await cluster.settle();
  assert.deepEqual([first.kind, first.conversions], ['waiting', ['found 2']]);
});

test('formation: after begin-anew a member is alone with its copies, says what is missing, and can found again', async (context) => {
  const cluster = await formed(context);
  const [first, second] = cluster.nodes;
  first.formation = null;
  mkdirSync(second.pathOf('journal/lane-0'));
  cluster.apply({ kind: 'begin-anew', id: 'second', node: 2 });
  second.identity.clusterId = 'second';
  second.start();
  await cluster.settle();
  assert.deepEqual([second.kind, second.shape], ['alone', { format: 9, groups: 128, groupLanes: 2, lanes: 2 }]);
  assert.match(second.formation?.journal.loss ?? '', /no whole copy of 1 of 2 lanes \(1\)/);
  cluster.add({ past: 'joins' });
  await cluster.settle();
  assert.deepEqual(
    [cluster.kinds, second.conversions],
    [
      ['down', 'member', 'member'],
      ['release 2', 'found 2'],
    ],
  );
});

test('formation: brokers of an older cluster stay separate through an upgrade, until they are united', async (context) => {
  const cluster = new FormingCluster(context);
  const [first, second] = [cluster.add({ past: 'own' }), cluster.add({ past: 'own', version: '0.3.0' })];
  const third = cluster.add({ past: 'joins' });
  await cluster.settle();
  assert.deepEqual([cluster.kinds, levelOf(cluster.reader)], [['alone', 'down', 'alone'], 0]);
  await assert.rejects(uniteUnder(cluster, first, true), /RMQ-1034 .*must be upgraded first: n2/);

  cluster.change(second, { version: PRODUCT_VERSION });
  await cluster.settle();
  assert.equal(unionOf(cluster.reader), null, 'a node that has not said what it has may have messages');
  for (const node of cluster.nodes) node.start();
  await cluster.settle();
  assert.deepEqual([cluster.kinds, levelOf(cluster.reader)], [['alone', 'alone', 'alone'], LEVEL_MAX]);
  assert.match(third.formation?.decision.reason ?? '', /n1, n2, n3 are separate brokers/);

  first.holdings = 'persistent sessions';
  second.holdings = '5 messages';
  await assert.rejects(uniteUnder(cluster, second, false), /RMQ-1034 .*\(n1 has persistent sessions\)/);
  assert.deepEqual(cluster.kinds, ['alone', 'alone', 'alone']);
  first.holdings = '';
  await uniteUnder(cluster, second, false);
  assert.deepEqual([cluster.kinds, second.conversions], [['member', 'member', 'member'], ['found 2']]);
  assert.deepEqual(
    cluster.nodes.map((node) => existsSync(node.pathOf('journal.set-aside-1/lane-0/earlier'))),
    [true, false, true],
  );
  await assert.rejects(uniteUnder(cluster, first, true), /already one broker/);
});

test('formation: two nodes of one name have different names in the plan', async (context) => {
  const cluster = await formed(context);
  cluster.change(cluster.add({ past: 'joins' }), { name: 'n2' });
  await cluster.settle();
  assert.deepEqual(
    cluster.nodes[0].plan.nodes.map(({ name }) => name),
    ['n1', 'n2#2', 'n2#3'],
  );
});

test('feature level: it follows from the version, and a version below the level of the cluster is refused', async (context) => {
  assert.deepEqual(
    [
      '0.3.9',
      '0.4.0',
      '0.5.0',
      '0.6.0',
      '0.8.0',
      '0.9.0',
      '0.10.1',
      '0.11.0-dev',
      '0.11.0-dev.2',
      '0.11.0-dev.3',
      '0.11.0-dev.4',
      '0.11.0-dev.5',
      '0.11.0-dev.6',
      '0.11.0',
      '0.12.0-dev',
      '1.0.0-rc.1',
      'test',
    ].map(levelOfVersion),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 12, 13, 13, 0],
  );
  const cluster = await formed(context);
  assert.equal(faultOfVersion(cluster.reader, PRODUCT_VERSION), null);
  assert.match(faultOfVersion(cluster.reader, '0.3.0') ?? '', /feature level 13, and version 0\.3\.0 supports only level 0/);
});

test('feature level: a stream with blocks of partitions keeps out every older node, also before the level is recorded', (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ version: PRODUCT_VERSION });
  assert.equal(faultOfVersion(cluster.reader, '0.3.0'), null);
  assert.ok(cluster.apply({ kind: 'create-stream', stream: streamWish('orders'), hasBlocks: true })[0].isOk);
  cluster.add({ version: PRODUCT_VERSION });
  assert.equal(levelOf(cluster.reader), 0);
  for (const version of ['0.3.0', '0.10.0', '0.11.0-dev.2']) assert.match(faultOfVersion(cluster.reader, version) ?? '', /feature level 9/);
  assert.equal(faultOfVersion(cluster.reader, PRODUCT_VERSION), null);
});

for (const [protocol, level, first, before] of [
  ['AMQP', 3, '0.6.0', '0.5.0'],
  ['RocketMQ', 4, '0.7.0', '0.6.0'],
] as const)
  test(`feature level: ${protocol} waits for the last old node, and a node that is alone keeps old ones out`, async (context) => {
    const mixed = new FormingCluster(context);
    for (const version of [first, before]) mixed.add({ version });
    assert.deepEqual([usableLevel(mixed.reader) >= level, faultOfVersion(mixed.reader, before)], [false, null]);
    const alone = new FormingCluster(context);
    alone.add({ version: first });
    assert.ok(usableLevel(alone.reader) >= level);
    assert.match(
      faultOfVersion(alone.reader, before) ?? '',
      new RegExp(`level ${level}, and version ${before} supports only level ${level - 1}`),
    );
    assert.ok(usableLevel((await formed(context)).reader) >= level);
  });

function withBridges(id: string, ...names: string[]): object {
  const bridges = names.map((name) => ({ name, url: 'mqtt://127.0.0.1:1', topics: [{ direction: 'out', filter: 'a' }] }));
  return { node: { id }, mqtt: { bridges } };
}

test('formation: a bridge keeps the id of the founder, or of a node that brings it into the cluster', async (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ past: 'own', settings: withBridges('first', 'hq') });
  cluster.add({ past: 'joins', settings: withBridges('second', 'hq', 'plant') });
  await cluster.settle();
  assert.deepEqual(cluster.kinds, ['member', 'member']);
  assert.deepEqual(Object.fromEntries(bridgeOwnersOf(cluster.reader)), { hq: 'first', plant: 'second' });
});

test('formation: a node that joins before the level is recorded claims its bridges', async (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ past: 'own' });
  cluster.add({ past: 'joins', settings: withBridges('second', 'plant') });
  await nextTurn();
  assert.deepEqual([levelOf(cluster.reader), bridgeOwnersOf(cluster.reader).get('plant')], [0, 'second']);
});

test('formation: a bridge that began in the cluster keeps its identifier when a node joins that has it too', async (context) => {
  const cluster = new FormingCluster(context, 3);
  for (const id of [1, 2, 3]) cluster.add({ id, settings: { ...PEERS, ...withBridges(`n${id}`, 'hq') } });
  await cluster.settle();
  cluster.add({ past: 'joins', settings: withBridges('late', 'hq') });
  await cluster.settle();
  assert.deepEqual(cluster.kinds, ['member', 'member', 'member', 'member']);
  assert.equal(bridgeOwnersOf(cluster.reader).size, 0);
});

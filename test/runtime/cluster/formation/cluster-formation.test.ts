import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LEVEL_MAX, LEVEL_MIN, levelOfVersion } from '../../../../src/base/features.js';
import { PRODUCT_VERSION } from '../../../../src/base/version.js';
import { bridgeOwnersOf, unionOf } from '../../../../src/metadata/cluster-records.js';
import { faultOfVersion, levelOf, putLevel } from '../../../../src/metadata/feature-level.js';
import { lanesOnDisk } from '../../../../src/runtime/core/data-directory/journal-check.js';
import { FormingCluster } from './forming-cluster.js';

const PEERS = { metadata: { peers: ['n1=a:1', 'n2=b:1', 'n3=c:1'] } };

async function formed(context: TestContext): Promise<FormingCluster> {
  const cluster = new FormingCluster(context);
  cluster.add({ past: 'own' });
  cluster.add({ past: 'joins' });
  await cluster.settle();
  return cluster;
}

test('formation: a single node is alone, writes nothing but its level into the catalogue, and keeps format 9', async (context) => {
  const cluster = new FormingCluster(context);
  const node = cluster.add({ past: 'own' });
  const { revision } = cluster.reader;
  await cluster.settle();
  assert.deepEqual([node.kind, levelOf(cluster.reader), cluster.reader.revision], ['alone', LEVEL_MAX, revision + 1]);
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

test('formation: separate brokers that share a catalogue keep their journals through an upgrade, until all but one leave', async (context) => {
  const cluster = new FormingCluster(context);
  const [first, second] = [cluster.add({ past: 'own' }), cluster.add({ past: 'own', version: '0.3.0' })];
  await cluster.settle();
  assert.deepEqual([cluster.kinds, levelOf(cluster.reader)], [['alone', 'down'], 0]);

  cluster.change(second, { version: PRODUCT_VERSION });
  await cluster.settle();
  assert.equal(unionOf(cluster.reader), null, 'a node that has not said what it has may have messages');
  for (const node of cluster.nodes) node.start();
  await cluster.settle();
  assert.deepEqual([cluster.kinds, levelOf(cluster.reader)], [['alone', 'alone'], LEVEL_MAX]);
  assert.match(first.formation?.decision.reason ?? '', /n1, n2 are separate brokers/);
  assert.ok(cluster.nodes.every((node) => existsSync(node.pathOf('journal/lane-0/earlier'))));

  second.formation = null;
  assert.ok(cluster.apply({ kind: 'remove-node', id: second.identity.nodeId, expected: null })[0].isOk);
  cluster.add({ past: 'joins' });
  await cluster.settle();
  assert.deepEqual([cluster.kinds, first.conversions], [['member', 'down', 'member'], ['found 2']]);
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
  const versions = ['0.3.9', '0.10.1', '0.11.0', '0.11.4', '0.12.0-dev', '1.0.0-rc.1', 'test'];
  assert.deepEqual(versions.map(levelOfVersion), [0, 0, 12, 12, 13, 13, 0]);
  const cluster = await formed(context);
  assert.equal(faultOfVersion(cluster.reader, PRODUCT_VERSION), null);
  assert.match(faultOfVersion(cluster.reader, '0.11.0') ?? '', /feature level 13, and version 0\.11\.0 supports only level 12/);
});

test('feature level: a version before the previous release is refused with the upgrade step, also before a level is recorded', (context) => {
  const { reader } = new FormingCluster(context);
  assert.equal(faultOfVersion(reader, '0.11.0'), null);
  assert.equal(
    faultOfVersion(reader, '0.10.0'),
    'version 0.10.0 is too old to run beside the nodes of this cluster; ' +
      'stop all nodes, upgrade them and start them, or first upgrade each node to 0.11.0',
  );
});

/** Three members as version 0.10 has left them. Only the first has been upgraded and started. */
async function stoppedAtLevel6(context: TestContext): Promise<FormingCluster> {
  const cluster = await formed(context);
  cluster.add({ past: 'joins' });
  await cluster.settle();
  for (const node of cluster.nodes) node.formation = null;
  for (const node of cluster.nodes.slice(1)) cluster.change(node, { version: '0.10.0' });
  cluster.apply(putLevel(6, null));
  cluster.nodes[0].start();
  await cluster.settle();
  return cluster;
}

test('feature level: a member below the lowest level waits, and names the nodes that are not upgraded', async (context) => {
  const cluster = await stoppedAtLevel6(context);
  const [first, second, third] = cluster.nodes;
  const reason = (): string => first.formation?.decision.reason ?? '';
  assert.deepEqual([first.kind, levelOf(cluster.reader)], ['waiting', 6]);
  assert.match(reason(), /^waiting for the upgrade of n2 \(0\.10\.0\), n3 \(0\.10\.0\); stop all nodes/);

  cluster.change(second, { version: PRODUCT_VERSION });
  await cluster.settle();
  assert.match(reason(), /^waiting for the upgrade of n3 \(0\.10\.0\);/);

  cluster.hasLeader = false;
  cluster.change(third, { version: '0.11.0' });
  await cluster.settle();
  assert.deepEqual([first.kind, reason()], ['waiting', 'waiting for the cluster to raise its feature level']);

  cluster.hasLeader = true;
  await cluster.settle();
  assert.deepEqual([first.kind, levelOf(cluster.reader)], ['member', LEVEL_MIN]);
});

test('feature level: a leaving node holds it back only if it can run beside this version', async (context) => {
  const cluster = await stoppedAtLevel6(context);
  const [first, second, third] = cluster.nodes;
  cluster.change(second, { version: '0.11.0', state: 'leaving' });
  cluster.change(third, { state: 'leaving' });
  await cluster.settle();
  assert.deepEqual([first.kind, levelOf(cluster.reader)], ['member', LEVEL_MIN]);
  cluster.change(second, { version: PRODUCT_VERSION, state: 'leaving' });
  await cluster.settle();
  assert.equal(levelOf(cluster.reader), LEVEL_MAX);
});

test('feature level: a new node beside one that is too old waits, and starts no broker of its own', async (context) => {
  const cluster = new FormingCluster(context);
  cluster.add({ past: 'own', version: '0.10.0' });
  const added = cluster.add({ past: 'joins' });
  await cluster.settle();
  assert.deepEqual([added.kind, added.formation?.decision.isForming], ['waiting', false]);
  assert.match(added.formation?.decision.reason ?? '', /upgrade of n1 \(0\.10\.0\)/);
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

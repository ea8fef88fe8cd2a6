import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { said } from '../clients/run-ctl.js';
import { peersOf } from '../harness/cluster.js';
import { TOKEN } from '../harness/cluster-node.js';
import { canMakeNamespaces, makeHosts } from '../harness/hosts.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually, pass } from '../resilience/deadline.js';
import { Stretch } from '../resilience/stretch.js';
import { CatalogueScene, get, put, settingsOf, statusOf } from './catalogue-scene.js';
import { Writers } from './writers.js';

// In network namespaces the nodes use TLS.
if (canMakeNamespaces()) skipFileIf(withoutOpenssl());

/** How long the leader stands still. */
const PAUSE_MS = Number(process.env.CLUSTER_PAUSE_MS ?? 4000);
const FENCED_MS = 2000;
const DEADLINE_MS = 30_000;
const KILLS = Number(process.env.CLUSTER_KILLS ?? 1);
const WRITERS = 16;
const NEXT_WRITE_MS_MAX = 4000;

let started: Promise<CatalogueScene> | null = null;
let scene: CatalogueScene | null = null;
after(() => scene?.close());

/** All tests share it. The last one changes its members. */
function theCluster(): Promise<CatalogueScene> {
  started ??= makeHosts(3).then(async (hosts) => {
    scene = new CatalogueScene(hosts);
    await Promise.all(scene.nodes.map((node) => node.start()));
    return scene;
  });
  return started;
}

test('cluster: a leader that is cut off accepts no write and no fresh read after 2 s, and the others go on', {
  skip: canMakeNamespaces() ? false : 'needs network namespaces',
  timeout: 240_000,
}, async () => {
  const cluster = await theCluster();
  await put(cluster.client(), 'before', '1', DEADLINE_MS);
  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  cluster.hosts.cut(cluster.nodes.indexOf(leader));
  await pass(FENCED_MS);
  await assert.rejects(put(cluster.client(leader), 'minority', '1', 1500), 'a minority accepts no write');
  await assert.rejects(get(cluster.client(leader), 'before', 1500), 'and no read that must be fresh');
  await put(cluster.client(...others), 'majority', '1', DEADLINE_MS);
  cluster.hosts.heal();
  const returned = cluster.client(leader);
  await eventually(
    'the one that was cut off has what the others decided',
    async () => (await settingsOf(returned)).has('majority'),
    DEADLINE_MS,
  );
  assert.equal((await settingsOf(returned)).has('minority'), false);
  await put(returned, 'after', '1', DEADLINE_MS);
});

test(`cluster: a leader that stood still for ${PAUSE_MS} ms is fenced when it returns`, { timeout: 240_000 + PAUSE_MS }, async () => {
  const cluster = await theCluster();
  await put(cluster.client(), 'shared', '"old"', DEADLINE_MS);
  const leader = await cluster.leader();
  const others = cluster.client(...cluster.nodes.filter((node) => node !== leader));
  const termBefore = (await statusOf(others)).term;
  leader.setPaused(true);
  await pass(PAUSE_MS);
  await put(others, 'shared', '"new"', DEADLINE_MS);
  const own = cluster.client(leader);
  leader.setPaused(false);
  // It may refuse; it may not tell what was true before it slept.
  const seen = await get(own, 'shared', DEADLINE_MS).catch(() => '"new"');
  assert.equal(seen, '"new"');
  await eventually('it follows', async () => (await statusOf(own)).term > termBefore, DEADLINE_MS);
  assert.equal(await get(own, 'shared', DEADLINE_MS), '"new"');
});

test(`cluster: the leader is killed ${KILLS} times under load, the next write is accepted in time, and nothing acknowledged is lost`, {
  timeout: 120_000 + KILLS * 60_000,
}, async (context) => {
  const cluster = await theCluster();
  const writers = new Writers(cluster.client(), WRITERS, 'killed');
  const gapsMs: number[] = [];
  const lateMs: number[] = [];
  for (let kill = 0; kill < KILLS; kill += 1) {
    const before = writers.acknowledged.length;
    await eventually('the load runs', () => writers.acknowledged.length > before + 100, 60_000);
    const leader = await cluster.leader();
    const killedMs = performance.now();
    const stretch = new Stretch();
    await leader.kill();
    await eventually('a write that began after the kill is accepted', () => writers.lastSentMs > killedMs, 60_000);
    const gapMs = performance.now() - killedMs;
    gapsMs.push(gapMs);
    if (gapMs > stretch.limitMs(NEXT_WRITE_MS_MAX)) lateMs.push(gapMs);
    await leader.start();
  }
  await writers.stop();
  gapsMs.sort((a, b) => a - b);
  const worst = gapsMs[gapsMs.length - 1];
  context.diagnostic(
    `${writers.acknowledged.length} acknowledged; next accepted write: median ${gapsMs[gapsMs.length >> 1].toFixed(0)} ms, worst ${worst.toFixed(0)} ms`,
  );
  assert.deepEqual(writers.failures, [], 'a client that tries again notices nothing');
  for (const node of cluster.nodes) {
    const client = cluster.client(node);
    let missing: string[] = [];
    await eventually(
      `${node.name} has all that was acknowledged`,
      async () => {
        const settings = await settingsOf(client);
        missing = writers.acknowledged.filter((key) => !settings.has(key));
        return missing.length === 0;
      },
      60_000,
    );
  }
  assert.deepEqual(lateMs, [], 'the next write was accepted after so many ms');
});

test('cluster: all nodes are restarted one after the other, and a client that tries again sees no failure', {
  timeout: 240_000,
}, async () => {
  const cluster = await theCluster();
  const writers = new Writers(cluster.client(), 8, 'restarted');
  for (const node of cluster.nodes) {
    const before = writers.acknowledged.length;
    await eventually('the load runs', () => writers.acknowledged.length > before + 50, 60_000);
    await node.stop();
    await node.start();
  }
  await writers.stop();
  assert.deepEqual(writers.failures, []);
  const settings = await settingsOf(cluster.client(await cluster.leader()));
  assert.deepEqual(
    writers.acknowledged.filter((key) => !settings.has(key)),
    [],
  );
});

test('cluster: a node with an empty disk is refused under its old number, and joins as a new one', {
  timeout: 240_000,
}, async () => {
  const cluster = await theCluster();
  const [first, , third] = cluster.nodes;
  await put(cluster.client(), 'kept', '1', DEADLINE_MS);
  await third.kill();
  third.loseDisk();
  await assert.rejects(third.start(), /ended with [1-9]/);
  assert.match(third.output, /RMQ-1028/);
  third.loseDisk();
  third.settings.splice(third.settings.indexOf(peersOf(cluster.nodes)), 1);
  await third.start();
  assert.match(await third.execCtl('cluster', 'join', first.grpcAddress, '--token', TOKEN), /joined cluster .* as node 4/);
  const member = cluster.client(third);
  await eventually('it has a vote', async () => (await statusOf(member)).voters.includes(4), 60_000);
  assert.equal(await get(member, 'kept', DEADLINE_MS), '1');
  await assert.rejects(first.execCtl('cluster', 'leave', 'n3', '--yes'), /RMQ-1034 .*the nodes 3 and 4 have the name "n3"/);
  assert.match(await first.execCtl('cluster', 'leave', '3', '--yes'), /node n3 \(3\) has left/);
  // The status shows the reports of the lanes, which are up to a second old, and each node applies the removal by itself.
  await eventually('its copies are on the new node', async () => !/Problems/.test(await said(first, 'cluster', 'status')), 60_000);
  await eventually('it has lost its vote', async () => (await statusOf(member)).voters.join() === '1,2,4', 60_000);
  await assert.rejects(first.execCtl('cluster', 'join', third.grpcAddress, '--token', TOKEN), /RMQ-1034 .*in a cluster with other nodes/);
});

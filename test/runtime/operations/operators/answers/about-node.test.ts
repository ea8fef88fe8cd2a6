import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_SHOW } from '../../../../../src/admin/questions/cluster.js';
import { NODE_SHOW, SETTING_LIST, type SettingRow } from '../../../../../src/admin/questions/node.js';
import type { Page, Question } from '../../../../../src/admin/questions/question.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { clientsOn } from '../../../running-node.js';
import { sharedNode } from '../../../shared-node.js';

/* The node, its cluster and its settings, as the API gives them. */

async function ask<A extends object, R extends object>(node: RunningNode, question: Question<A, R>, given: object = {}): Promise<R> {
  const answer = await node.query({ verb: 'ask', question: question.name, ask: given });
  return question.answers.parse(JSON.parse(JSON.stringify(answer)));
}

test('about the node: listeners count their connections, shards say how they are, and the disk has room', async () => {
  const node = await sharedNode('mqtt.tls.enabled=true', 'mqtt.tls.port=0');
  const url = node.listeners.find(({ name }) => name === 'mqtt.tcp')?.url ?? '';
  const clients = await clientsOn(node, url, [0, 1, 2]);
  const page = await ask(node, NODE_SHOW);
  const byName = new Map(page.listeners.map((listener) => [listener.name, listener]));
  assert.deepEqual(byName.get('mqtt.tcp'), { name: 'mqtt.tcp', protocol: 'mqtt', address: url, isTls: false, connections: 3 });
  assert.equal(byName.get('mqtt.tls')?.isTls, true);
  assert.deepEqual(
    page.shards.map(({ shard, isServing, connections }) => [shard, isServing, connections]),
    [
      [0, true, 1],
      [1, true, 1],
      [2, true, 1],
    ],
  );
  for (const { busy } of page.shards) assert.ok(busy >= 0 && busy <= 1);
  const { freeBytes, totalBytes } = page.disk;
  assert.ok(freeBytes !== null && totalBytes !== null && freeBytes > 0 && freeBytes <= totalBytes);
  assert.ok(page.startedAtMs <= page.nowMs);
  await Promise.all(clients.map((client) => client.endAsync()));
});

test('about the node: its cluster has a leader, and members with how far they are behind', async () => {
  const cluster = await ask(await sharedNode(), CLUSTER_SHOW);
  assert.equal(cluster.leader, cluster.nodeId);
  assert.deepEqual(
    cluster.members.map(({ id, isLeader, lag }) => [id, isLeader, lag]),
    [[cluster.nodeId, true, 0]],
  );
});

test('about the node: settings are listed with value, default, source and restart, and secrets are not shown', async () => {
  const node = await sharedNode('http.token=not-for-anybody-to-see', 'mqtt.session_expiry_max=2h');
  node.onAskOrigins(() => ({
    sources: new Map([['mqtt.session_expiry_max', { kind: 'set', where: '--set mqtt.session_expiry_max=2h' }]]),
    waiting: [{ path: 'runtime.shards', after: 9 }],
  }));
  const rows: SettingRow[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: Page<SettingRow> = await ask(node, SETTING_LIST, { after, limit: 100 });
    rows.push(...page.items);
    after = page.next;
  }
  const row = (name: string): SettingRow => rows.find((it) => it.name === name) ?? assert.fail(name);
  const { value, source, where, needsRestart, about } = row('mqtt.session_expiry_max');
  assert.deepEqual([value, source, where, needsRestart], ['2h', 'set', '--set mqtt.session_expiry_max=2h', false]);
  assert.match(about, /^[A-Z]/);
  assert.deepEqual([row('runtime.shards').needsRestart, row('runtime.shards').waiting], [true, { value: 9 }]);
  assert.equal(row('http.token').value, '(secret)');
  assert.doesNotMatch(JSON.stringify(rows), /not-for-anybody/);
  assert.deepEqual([row('streams').default, row('auth.anonymous').default], [[], 'auto']);
  const changed = await ask(node, SETTING_LIST, { isChanged: true, match: 'mqtt.*', limit: 1000 });
  assert.ok(changed.items.some(({ name }) => name === 'mqtt.session_expiry_max'));
  assert.ok(!changed.items.some(({ name }) => name === 'mqtt.keep_alive_max'));
});

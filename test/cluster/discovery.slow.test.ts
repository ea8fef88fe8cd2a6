import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { CLUSTER_MEMBERS } from '../../src/admin/questions/cluster.js';
import { ClusterNode, DEADLINE_MS, TOKEN } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

async function request(node: ClusterNode, path: string, method = 'GET'): Promise<Response> {
  return await fetch(`http://${(await node.status()).httpAddress}${path}`, { method, headers: { authorization: `Bearer ${TOKEN}` } });
}

async function untilMembers(node: ClusterNode, expected: string): Promise<void> {
  const listed = async (): Promise<string> => {
    const { members } = CLUSTER_MEMBERS.parse(await (await request(node, '/api/v1/cluster')).json());
    return members.flatMap(({ id, name, state }) => (state === 'removed' ? [] : [`${id}=${name}`])).join(' ');
  };
  await eventually(`the members are ${expected}`, async () => (await listed()) === expected, DEADLINE_MS);
}

async function untilSafeToStop(node: ClusterNode, isSafe: boolean): Promise<void> {
  await eventually(`safe to stop: ${isSafe}`, async () => (await request(node, '/health/safe-to-stop')).ok === isSafe, DEADLINE_MS);
}

test('discovery: with equal settings, nodes form a cluster, join it late and replace lost disks', { timeout: 600_000 }, async (context) => {
  const nodes = await Promise.all([1, 2, 3, 4].map((number) => ClusterNode.prepareAlone(context, `n${number}`, `http.token=${TOKEN}`)));
  const [first, second, third, extra] = nodes;
  const settings = {
    ROBUST_MQ_SERVER_METADATA_PEERS: [first, second, third].map(({ grpcAddress }, at) => `n${at + 1}=${grpcAddress}`).join(),
    ROBUST_MQ_SERVER_METADATA_JOIN: first.grpcAddress,
  };
  const extraStarted = extra.start(settings);
  await eventually('the node that is no peer waits', () => extra.output.includes('metadata.not-joined'), DEADLINE_MS);
  assert.doesNotMatch(extra.output, /server\.ready/);
  await Promise.all([first.start(settings), second.start(settings), extraStarted]);
  await third.start(settings);
  await untilMembers(first, '1=n1 2=n2 3=n3 4=n4');
  await (await first.connect()).publishAsync('kept', 'before the loss', { qos: 1, retain: true });

  assert.equal((await request(second, '/api/v1/cluster/members/n9', 'DELETE')).status, 404);
  await eventually('n4 is leaving', async () => (await request(second, '/api/v1/cluster/members/n4', 'DELETE')).ok, DEADLINE_MS);
  await untilMembers(second, '1=n1 2=n2 3=n3');
  await untilSafeToStop(first, true);
  await untilSafeToStop(second, true);
  await first.kill();
  await untilSafeToStop(second, false);

  // A peer that does not find the cluster claims its former id and is refused. Its next start joins.
  rmSync(first.dataPath, { recursive: true });
  await assert.rejects(first.start({ ROBUST_MQ_SERVER_METADATA_PEERS: settings.ROBUST_MQ_SERVER_METADATA_PEERS }), /RMQ-1028/);
  await first.start(settings);
  await untilMembers(second, '1=n1 2=n2 3=n3 5=n1');
  assert.equal((await request(second, '/api/v1/cluster/members/n1', 'DELETE')).status, 409, 'the name is ambiguous');
  assert.equal((await request(second, '/api/v1/cluster/members/1', 'DELETE')).status, 200);
  await untilMembers(second, '2=n2 3=n3 5=n1');
  await untilSafeToStop(second, true);

  await first.stop();
  await first.start(settings);
  await untilMembers(first, '2=n2 3=n3 5=n1');
  const received: string[] = [];
  await (await first.connect({}, (payload) => received.push(payload))).subscribeAsync('kept');
  await eventually('the retained message arrives', () => received.includes('before the loss'), DEADLINE_MS);

  assert.equal((await request(second, '/api/v1/cluster/lanes')).status, 200);
  await request(second, '/api/v1/cluster/members/last-request', 'DELETE');
  const audit = async (): Promise<string> => (await request(second, '/api/v1/audit')).text();
  await eventually('the removal is in the audit log', async () => (await audit()).includes('last-request'), DEADLINE_MS);
  assert.doesNotMatch(await audit(), /cluster-lanes/, 'reading the lanes is not a change');
});

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { connectClient } from '../clients/running-broker.js';
import { MAIN } from '../harness/broker-process.js';
import { ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { freePort } from '../harness/free-port.js';
import { eventually } from '../resilience/deadline.js';

const OPTIONS = { timeout: 3 * DEADLINE_MS };
const LOGIN = { username: 'admin', password: 'first password' };
const SETTINGS = [
  'runtime.shards=2', // Two shards: several nodes run on one machine.
  'security.profile=hardened',
  `bootstrap.password=${LOGIN.password}`,
  'bootstrap.operator_password=another password',
];

function healthOf({ dataPath }: ClusterNode): string {
  const { status, stdout } = spawnSync(process.execPath, [MAIN, 'health', '--set', `data_path=${dataPath}`], { encoding: 'utf8' });
  return `${status} ${stdout.trim()}`;
}

test('bootstrap: a node with the same accounts can join, and its restart does not undo a deletion', OPTIONS, async (context) => {
  const first = await ClusterNode.startAlone(context, 'n1', ...SETTINGS);
  await (await connectClient(context, first.mqttUrl, LOGIN)).endAsync();
  assert.equal(healthOf(first), '0 ready');
  assert.doesNotMatch(JSON.stringify(await first.status()) + first.output, /(first|another) password/);
  const second = await ClusterNode.startAlone(context, 'n2', ...SETTINGS);
  await second.join(first);
  await (await second.connect(LOGIN)).endAsync();

  await first.ctl('user', 'delete', 'admin', '--yes');
  await second.stop();
  assert.match(healthOf(second), /^1 not ready: no broker is using /);
  await second.start();
  assert.doesNotMatch(await second.ctl('user', 'list'), /admin/);
  assert.match(await second.ctl('operator', 'list'), /admin/);
  await first.stop();
  await eventually('a node without its leaders is not healthy', () => /^1 not ready: \w+: /.test(healthOf(second)), DEADLINE_MS);
});

test('bootstrap: a node that waits for its first peers is not healthy, and obeys SIGTERM', OPTIONS, async (context) => {
  const [own, other] = [await freePort(), await freePort()];
  const peers = `metadata.peers=n1=127.0.0.1:${own},n2=127.0.0.1:${other}`;
  const node = await ClusterNode.prepareAlone(context, 'n1', ...SETTINGS, `grpc.port=${own}`, peers);
  const ended = assert.rejects(node.start(), /stopped before the start had finished/);
  await eventually('the node is starting', () => node.output.includes('server.starting'), DEADLINE_MS);
  assert.equal(healthOf(node), '1 not ready: the server is starting');
  await node.stop();
  await ended;
});

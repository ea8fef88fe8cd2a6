import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connectAsync, type IClientOptions } from 'mqtt';
import { Cluster } from '../harness/cluster.js';
import { type ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

const HOUR_S = 3600;
const HOUR_MS = 1000 * HOUR_S;
const EXPIRING = { qos: 1, properties: { messageExpiryInterval: HOUR_S } } as const;
const MESSAGES_MS_MAX = 10_000;

function persistent(clientId: string): IClientOptions {
  return { clientId, clean: false, properties: { sessionExpiryInterval: HOUR_S } };
}

/** Restarts a node with a wall clock that is shifted in all its threads. */
async function restartShifted(cluster: Cluster, node: ClusterNode, shiftMs: number): Promise<void> {
  const preload = join(cluster.folder, 'shift-clock.cjs');
  writeFileSync(preload, `const { now } = Date;\nDate.now = () => now() + ${shiftMs};\n`);
  await node.stop();
  await node.start({ NODE_OPTIONS: `--require ${JSON.stringify(preload)}` });
  const hasLeftLeads = async (): Promise<boolean> => {
    const { nodes, lanes } = await node.lanes();
    const isBlamed = nodes.some(({ name, fault }) => name === node.name && fault === 'clock-wrong');
    return isBlamed && lanes.every(({ leader }) => leader !== null && leader !== node.name);
  };
  await eventually('the other nodes lead all lanes', hasLeftLeads, DEADLINE_MS);
}

/** Queued and retained messages with an hour to live must reach a client of `to`, and a message with a delay of an hour must not. */
async function checkMessages(from: ClusterNode, to: ClusterNode): Promise<void> {
  const topic = `${from.name}/${to.name}`;
  const leaving = await to.connect(persistent(topic));
  await leaving.subscribeAsync(`${topic}/queued`, { qos: 1 });
  await leaving.endAsync();
  const sender = await from.connect();
  await sender.publishAsync(`$delayed/${HOUR_S}/${topic}/queued`, 'an hour late', { qos: 1 });
  await sender.publishAsync(`${topic}/queued`, 'queued', EXPIRING);
  await sender.publishAsync(`${topic}/retained`, 'retained', { ...EXPIRING, retain: true });
  await sender.publishAsync(`$delayed/2/${topic}/queued`, 'two seconds late', { qos: 1 });
  const received: string[] = [];
  const back = await to.connect(persistent(topic), (payload) => received.push(payload));
  await back.subscribeAsync(`${topic}/retained`, { qos: 1 });
  const expected = ['queued', 'retained', 'two seconds late'];
  // The comparison below names what is missing.
  await eventually('the messages arrive', () => expected.every((one) => received.includes(one)), MESSAGES_MS_MAX).catch(() => {});
  assert.deepEqual(received.sort(), expected);
}

/** The old password of a user, which `from` keeps for an hour, must be accepted by `to`. */
async function checkOldPassword(folder: string, from: ClusterNode, to: ClusterNode): Promise<void> {
  const username = `${from.name}-${to.name}`;
  const [oldFile, newFile] = ['old', 'new'].map((age) => join(folder, `${age}.password`));
  writeFileSync(oldFile, 'the-old-password');
  writeFileSync(newFile, 'the-new-password');
  await from.ctl('user', 'add', username, '--password-file', oldFile);
  await from.ctl('user', 'passwd', username, '--password-file', newFile, '--keep-old', '1h');
  const client = await connectAsync(to.mqttUrl, { protocolVersion: 5, reconnectPeriod: 0, username, password: 'the-old-password' });
  await client.endAsync();
}

for (const hours of [2, -2])
  test(`wrong clock: a node that is off by ${hours} hours brings no deadline forward`, { timeout: 3 * DEADLINE_MS }, (context) =>
    Cluster.use('loopback', async (cluster) => {
      // One shard: three nodes share one machine.
      await cluster.startThree(undefined, () => ['runtime.shards=1', 'auth.anonymous=true']);
      const [right, , wrong] = cluster.members;
      await restartShifted(cluster, wrong, hours * HOUR_MS);
      for (const [from, to] of [
        [wrong, right],
        [right, wrong],
      ]) {
        await context.test(`messages from ${from.name} to ${to.name}`, () => checkMessages(from, to));
        await context.test(`an old password from ${from.name} to ${to.name}`, () => checkOldPassword(cluster.folder, from, to));
      }
    }),
  );

import assert from 'node:assert/strict';
import mqtt from 'mqtt';
import { admin } from '../rig/control-plane.js';
import type { Installation } from '../rig/installation.js';
import { eventually } from '../rig/processes.js';
import { untilReady } from './conditions.js';

type Kind = 'Stream' | 'User';

async function create(mq: Installation, kind: Kind, name: string, spec: object, expected?: RegExp): Promise<void> {
  await admin.create({ kind, metadata: { name, namespace: mq.namespace }, spec: { cluster: 'mq', ...spec } });
  await untilReady(mq, kind, name, expected);
}

async function remove(mq: Installation, kind: Kind, ...names: string[]): Promise<void> {
  for (const name of names) await admin.delete(await mq.get(kind, name));
  await eventually(`${names} are gone`, async () => (await mq.names(kind)).every((name) => !names.includes(name)));
}

export async function manageStreams(mq: Installation): Promise<void> {
  const show = async (name: string): Promise<string> => JSON.stringify(await mq.api('GET', `/api/v1/streams/${name}`));
  const settings = { key: '{level:1}', retentionBytes: '2GiB', retentionRecords: 9, tombstoneTime: '2h', qos0: false, tier: 'off' };
  await Promise.all([
    create(mq, 'Stream', 'kept', { name: 'Kept_1', partitions: 2, retentionTime: '1h', ...settings }),
    create(mq, 'Stream', 'scratch', { storage: 'memory', deletionPolicy: 'Delete' }),
    create(mq, 'Stream', 'twin', { name: 'orders', deletionPolicy: 'Delete' }, /Failed: Stream orders already manages/),
    create(mq, 'Stream', 'faulty', { retentionTime: 'soon' }, /Failed: .*"soon" is not a duration/),
    create(mq, 'Stream', 'stray', { cluster: 'absent' }, /Waiting: the RobustCluster does not exist/),
  ]);
  await admin.patch(await mq.get('Stream', 'kept'), { spec: { partitions: 3 } });
  await untilReady(mq, 'Stream', 'kept');
  await mq.api('PUT', '/api/v1/streams/Kept_1', { retention_time: '5h' });
  await eventually('the manual change is undone', async () =>
    assert.match(await show('Kept_1'), /"partitions":3,.*"retention_time":3600000,/),
  );
  await remove(mq, 'Stream', 'kept', 'scratch', 'twin', 'faulty', 'stray');
  await Promise.all([show('Kept_1'), show('orders'), assert.rejects(show('scratch'), /RMQ-1023/)]);
}

export async function manageUsers(mq: Installation): Promise<void> {
  const username = 'Sensor 1/ä';
  const publish = async (password: string, topic: string): Promise<void> => {
    const client = await mqtt.connectAsync(`mqtt://${mq.host}`, { username, password, protocolVersion: 5, reconnectPeriod: 0 }, false);
    await client.publishAsync(topic, '', { qos: 1 }).finally(() => client.endAsync(true));
  };
  const allowed = { actions: ['subscribe', 'publish'], filter: 'site/#' };
  const rules = [allowed, { permission: 'deny', actions: ['publish'], filter: 'site/locked' }];
  await create(mq, 'User', 'sensor', { name: username, passwordSecret: { name: 'own' }, rules }, /Failed: the Secret own does not exist/);
  const secret = await admin.create({
    kind: 'Secret',
    metadata: { name: 'own', namespace: mq.namespace },
    stringData: { password: 'one\r\n' },
  });
  await untilReady(mq, 'User', 'sensor');
  await publish('one', 'site/1');
  await assert.rejects(publish('one', 'site/locked'), /Not authorized/);

  const listed = (): Promise<unknown> =>
    Promise.all(['users?prefix=shop', 'acl-rules?prefix=k8s_shop'].map((it) => mq.api('GET', `/api/v1/${it}`)));
  const untouched = await listed();
  const { status } = await mq.get('User', 'sensor');
  await admin.patch(await mq.get('User', 'sensor'), { spec: { rules: [allowed] } });
  await untilReady(mq, 'User', 'sensor');
  await admin.patch(secret, { stringData: { password: 'two' } });
  await eventually('the new password is applied', async () => (await mq.get('User', 'sensor')).status?.applied !== status?.applied);
  await publish('two', 'site/locked');
  await remove(mq, 'User', 'sensor');
  await assert.rejects(publish('two', 'site/1'), /Bad User Name|Not authorized/);
  assert.doesNotMatch(JSON.stringify(await mq.api('GET', '/api/v1/acl-rules')), /k8s_sensor/);
  assert.deepEqual(await listed(), untouched, 'an unchanged user and its rules are not written again');
}

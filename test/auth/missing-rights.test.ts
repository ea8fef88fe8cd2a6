import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { AccessRule } from '../../src/auth/ports.js';
import type { RawClient } from '../clients/raw-client.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { hasHeard, SCENE_SETTINGS, Scene, subscribe } from './operations/scene.js';

/* A missing right refuses the message, and not the client's whole request. Applications that come from Mosquitto rely on that. */

const NOT_AUTHORIZED = 0x87;

async function allow(scene: Scene, name: string, filter: string, fields: Partial<AccessRule> = {}): Promise<void> {
  await scene.operator.write(name, filter, fields, scene.tenant);
  await scene.settle();
}

async function openScene(context: TestContext, tenant: string, ...assignments: string[]): Promise<Scene> {
  const scene = await Scene.open(context, await sharedBroker(...SCENE_SETTINGS, 'node.id=66', ...assignments), tenant, false);
  await allow(scene, 'free', 'free/#');
  return scene;
}

/** Returns when the client has a message that was published after everything before was acknowledged. */
async function caughtUp(scene: Scene, client: RawClient): Promise<void> {
  const topic = scene.newName('free/end');
  await scene.publish(topic);
  await client.until(() => hasHeard(client, topic), 'last message');
}

test('missing rights: a client with a denied will gets in, and the rules at its end decide about the will', async (context) => {
  const scene = await openScene(context, 'wills');
  const witness = await scene.mqtt('root');
  await subscribe(scene, witness, '#');
  const clients: RawClient[] = [];
  for (const topic of ['data/denied', 'data/later'])
    clients.push(await scene.mqtt('user', { will: { topic, payload: 'x', qos: 1, retain: true } }));
  await allow(scene, 'later', 'data/later');
  for (const client of clients) {
    client.say({ cmd: 'disconnect', reasonCode: 0x04 });
    await client.closed();
  }
  await witness.until(() => hasHeard(witness, 'data/later'), 'the will that a rule has allowed');
  await caughtUp(scene, witness);
  assert.deepEqual([hasHeard(witness, 'data/denied'), await scene.isRetained('data/denied')], [false, false]);
});

test('missing rights: a denied subscription that is granted gets nothing until a rule allows it', async (context) => {
  const scene = await openScene(context, 'silent', 'mqtt.denied_subscriptions=grant');
  await allow(scene, 'only-qos-0', 'quick', { qos: [0] });
  await scene.publish('data/retained', true);
  const session = { clientId: 'viewer', clean: false, properties: { sessionExpiryInterval: 600 } };
  const viewer = await scene.mqtt('user', session);
  for (const filter of ['free/#', 'data/#', '$SYS/#']) assert.equal(await subscribe(scene, viewer, filter), 1, filter);
  for (const filter of ['$share/g/jobs', '$exclusive/data/a', '$replay/earliest/data/#', 'quick'])
    assert.equal(await subscribe(scene, viewer, filter), NOT_AUTHORIZED, filter);
  await scene.publish('data/live');
  await caughtUp(scene, viewer);
  viewer.say({ cmd: 'disconnect' });
  await viewer.closed();
  await scene.publish('data/missed');
  const back = await scene.mqtt('user', session);
  await caughtUp(scene, back);
  const heard = [...viewer.publishes, ...back.publishes].map(({ topic }) => topic);
  assert.deepEqual(
    heard.filter((topic) => !topic.startsWith('free/')),
    [],
  );
  await allow(scene, 'data', 'data/#');
  await scene.publish('data/allowed');
  await back.until(() => hasHeard(back, 'data/allowed'), 'the message that a rule has allowed');
});

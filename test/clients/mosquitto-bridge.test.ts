import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { MqttClient } from 'mqtt';
import { eventually } from '../resilience/deadline.js';
import { startMosquitto, WITHOUT_MOSQUITTO } from './mosquitto.js';
import { RawClient } from './raw-client.js';
import { connectClient, connectInbox, urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

test('bridges of Mosquitto: what their CONNECT marks them for', async (context) => {
  const url = urlOf(await sharedBroker('runtime.shards=3'));
  const client = await connectClient(context, url);
  const bridge = await RawClient.open(context, url, 4);
  bridge.sayBytes(Buffer.from('\x10\x10\0\x04MQTT\x84\x02\0\0\0\x04edge', 'latin1')); // MQTT 3.1.1, and a bridge.
  assert.equal((await bridge.hear('connack')).returnCode, 0);
  bridge.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: '#', qos: 1 }] });
  await bridge.hear('suback');
  const plain = await connectInbox(context, url, { protocolVersion: 4 });
  await plain.client.subscribeAsync('#', { qos: 1 });
  bridge.say({ cmd: 'publish', topic: 'from/there', payload: 'x', qos: 1, messageId: 2, retain: true, dup: false });
  await bridge.hear('puback');
  await client.publishAsync('from/here', 'kept', { qos: 1, retain: true });
  await client.publishAsync('from/here', 'passing', { qos: 1 });
  await bridge.until(() => bridge.count('publish') >= 2, 'both messages');
  const heard = bridge.packets.flatMap((packet) =>
    packet.cmd === 'publish' ? [`${packet.topic} ${packet.payload} ${packet.retain}`] : [],
  );
  assert.deepEqual(heard, ['from/here kept true', 'from/here passing false'], 'nothing of its own, and RETAIN as published');
  const others = (await plain.inbox.until(3)).map(({ topic, payload, retain }) => `${topic} ${payload} ${retain}`);
  assert.deepEqual(others, ['from/there x false', 'from/here kept false', 'from/here passing false'], 'other clients are as they were');
});

/** The `kept` retained message of each topic, as a new client gets it. */
async function retainedAt(context: TestContext, url: string, count: number): Promise<string[]> {
  const { client, inbox } = await connectInbox(context, url);
  await client.subscribeAsync('+/kept/#', { qos: 1 });
  return (await inbox.until(count)).map(({ topic, retain }) => `${topic} ${retain}`).sort();
}

test('bridges of Mosquitto: both ways, in a circle of two, by each version', { skip: WITHOUT_MOSQUITTO }, async (context) => {
  const broker = urlOf(await sharedBroker('runtime.shards=3'));
  const versions = ['mqttv31', 'mqttv311', 'mqttv50'];
  const connections = versions.flatMap((version) => [
    `connection ${version}`,
    `address ${broker.slice('mqtt://'.length)}`,
    `bridge_protocol_version ${version}`,
    `topic ${version}/# both 1`,
    'restart_timeout 1 1',
  ]);
  const mosquitto = await startMosquitto(context, ...connections);
  const here = await connectInbox(context, broker);
  await here.client.subscribeAsync('#', { qos: 1 });
  let there: typeof here | null = null;
  await eventually('mosquitto listens', async () => {
    there = await connectInbox(context, mosquitto).catch(() => null);
    return there !== null;
  });
  assert.ok(there !== null);
  const { client, inbox }: typeof here = there;
  await client.subscribeAsync('#', { qos: 1 });
  const sendAll = async (from: MqttClient, what: string, retain: boolean): Promise<void> => {
    for (const version of versions) await from.publishAsync(`${version}/${what}`, what, { qos: 1, retain });
  };
  const has = ({ messages }: typeof inbox, what: string): boolean =>
    versions.every((version) => messages.some(({ topic }) => topic === `${version}/${what}`));
  await eventually('all bridges carry', async () => {
    await sendAll(here.client, 'first', false);
    return has(inbox, 'first');
  });
  await sendAll(here.client, 'kept/here', true);
  await sendAll(client, 'kept/there', true);
  await eventually('they have come', () => has(inbox, 'kept/here') && has(here.inbox, 'kept/there'));
  await sendAll(here.client, 'last', false);
  await sendAll(client, 'last-there', false);
  await eventually('the last has come', () => has(inbox, 'last') && has(here.inbox, 'last-there'));
  for (const { messages } of [inbox, here.inbox]) {
    const times = messages.filter(({ topic }) => topic.includes('/kept/')).length;
    assert.equal(times, 2 * versions.length, 'each once: none went in a circle');
  }
  const kept = versions.flatMap((version) => [`${version}/kept/here true`, `${version}/kept/there true`]);
  for (const url of [broker, mosquitto]) assert.deepEqual(await retainedAt(context, url, kept.length), kept);
});

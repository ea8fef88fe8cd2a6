import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqttPacket, { type IPublishPacket } from 'mqtt-packet';
import { RawClient } from './raw-client.js';
import { urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/** Writes messages to seven topics in one piece, so that the broker gets them in one turn. */
function publishAll(client: RawClient, name: string, from: number, to: number, fields: Partial<IPublishPacket> = {}): string[] {
  const packets = Array.from({ length: to - from }, (_, at): IPublishPacket => {
    const number = from + at;
    return {
      cmd: 'publish',
      topic: `fleet/${name}/${number % 7}`,
      payload: `${number}`,
      qos: 1,
      messageId: number + 1,
      dup: false,
      retain: false,
      ...fields,
    };
  });
  client.sayBytes(Buffer.concat(packets.map((packet) => mqttPacket.generate(packet, { protocolVersion: 5 }))));
  return packets.map(lineOf);
}

const lineOf = ({ topic, payload }: IPublishPacket) => `${topic} ${payload}`;
/** The sort is stable, so it keeps the order within each topic. */
const byTopic = (lines: string[]) => lines.toSorted((left, right) => left.split(' ')[0].localeCompare(right.split(' ')[0]));
const heardBy = (client: RawClient) => byTopic(client.publishes.map(lineOf));

function acknowledgeAll(client: RawClient): void {
  client.onPacket = (packet) => {
    const { messageId = 0 } = packet;
    if (packet.cmd === 'publish' && packet.qos > 0) client.say({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId });
    else if (packet.cmd === 'pubrel') client.say({ cmd: 'pubcomp', messageId });
  };
}

for (const qos of [0, 1, 2] as const)
  test(`fleets: mixed topics with QoS ${qos} reach each kind of subscriber once, and in the order of each topic`, async (context) => {
    const url = urlOf(await sharedBroker());
    const subscribers: RawClient[] = [];
    for (const properties of [{}, { sessionExpiryInterval: 60 }, { receiveMaximum: 5 }, { maximumPacketSize: 1000 }])
      subscribers.push(await RawClient.connect(context, url, { properties }));
    subscribers.push(await RawClient.connect(context, url, {}, 4));
    for (const subscriber of subscribers) {
      acknowledgeAll(subscriber);
      await subscriber.subscribe('fleet/+/#', 2);
    }
    const [plain, other] = [await RawClient.connect(context, url), await RawClient.connect(context, url)];
    acknowledgeAll(plain);
    plain.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'fleet/#', qos: 1, nl: true }] });
    await plain.hear('suback');
    const ofPlain = publishAll(plain, 'plain', 0, 300, { qos });
    const ofOther = publishAll(other, 'other', 0, 300, { qos, properties: { messageExpiryInterval: 600 } });
    for (const subscriber of subscribers) {
      await subscriber.until(() => subscriber.count('publish') >= 600, 'all messages');
      assert.deepEqual(heardBy(subscriber), byTopic([...ofPlain, ...ofOther]));
    }
    await plain.until(() => plain.count('publish') >= 300, 'the messages of the other client');
    assert.deepEqual(heardBy(plain), byTopic(ofOther));
  });

test('fleets: a persistent session gets an unacknowledged batch again with the same packet ids', async (context) => {
  const url = urlOf(await sharedBroker());
  const options = { clientId: 'back-end', clean: false, properties: { sessionExpiryInterval: 60 } };
  const first = await RawClient.connect(context, url, options);
  await first.subscribe('fleet/#', 1);
  const publisher = await RawClient.connect(context, url);
  publishAll(publisher, 'a', 0, 50);
  publishAll(publisher, 'a', 50, 100, { properties: { messageExpiryInterval: 600 } });
  await first.until(() => first.count('publish') === 100, 'all messages');
  const second = await RawClient.connect(context, url, options);
  await second.until(() => second.count('publish') === 100, 'all messages again');
  const withId = (packet: IPublishPacket) => `${packet.messageId} ${lineOf(packet)}`;
  assert.deepEqual(second.publishes.map(withId), first.publishes.map(withId));
});

test('fleets: a clean session whose queue is full reads on from the log', async (context) => {
  const url = urlOf(await sharedBroker('mqtt.queue_messages_max=100'));
  const subscriber = await RawClient.connect(context, url, { properties: { receiveMaximum: 1 } });
  await subscriber.subscribe('fleet/#', 1);
  const publisher = await RawClient.connect(context, url);
  const sent = publishAll(publisher, 'a', 0, 2);
  subscriber.say({ cmd: 'puback', messageId: (await subscriber.hear('publish')).messageId ?? 0 });
  await subscriber.until(() => subscriber.count('publish') === 2, 'the second message');
  sent.push(...publishAll(publisher, 'a', 2, 900));
  await publisher.until(() => publisher.count('puback') === 900, 'all acknowledgements');
  acknowledgeAll(subscriber);
  subscriber.onPacket(subscriber.publishes[1]);
  sent.push(...publishAll(publisher, 'a', 900, 1000));
  await subscriber.until(() => subscriber.count('publish') === 1000, 'all messages');
  assert.deepEqual(heardBy(subscriber), byTopic(sent));
});

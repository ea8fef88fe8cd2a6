import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqttPacket from 'mqtt-packet';
import { RawClient } from '../../../clients/raw-client.js';
import { BrokerProcess } from '../../../harness/broker-process.js';

const TOPICS = Array.from({ length: 60 }, (_, number) => `t/${number % 5}`);
const sessionOf = (clientId: string) => ({ clientId, clean: false, properties: { sessionExpiryInterval: 600 } });

test('cursors: sessions get all of a commit that goes back and forth between the partitions of one log group, in its order', async (context) => {
  // One shard: all partitions must be in one log group.
  const broker = await BrokerProcess.start(context, 'runtime.shards=1', 'journal.groups=1');
  const [there, away] = await Promise.all(['there', 'away'].map((name) => RawClient.connect(context, broker.url, sessionOf(name))));
  for (const client of [there, away]) await client.subscribe('t/+', 1);
  away.say({ cmd: 'disconnect' });
  await away.closed();
  const publisher = await RawClient.connect(context, broker.url);
  const frames = TOPICS.map((topic, at) =>
    mqttPacket.generate(
      { cmd: 'publish', topic, payload: String(at), qos: 1, messageId: at + 1, dup: false, retain: false },
      { protocolVersion: 5 },
    ),
  );
  publisher.sayBytes(Buffer.concat(frames));
  await publisher.until(() => publisher.count('puback') === TOPICS.length, 'all PUBACKs');
  for (const client of [there, await RawClient.connect(context, broker.url, sessionOf('away'))]) {
    await client.until(() => client.count('publish') === TOPICS.length, 'all messages');
    const numbers = client.packets.flatMap((packet) => (packet.cmd === 'publish' ? [Number(packet.payload)] : []));
    assert.deepEqual(numbers, [...TOPICS.keys()]);
  }
});

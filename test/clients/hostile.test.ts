import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PATIENCE } from '../../src/protocols/mqtt/receive-maximum.js';
import { RawClient } from './raw-client.js';
import { urlOf } from './running-broker.js';
import { sharedBroker } from './shared-broker.js';

/** The timeout must not close a connection that the broker should refuse for its bytes. */
const NO_CONNECT_TIMEOUT = 'mqtt.connect_timeout=1h';

test('hostile: a connection that sends no CONNECT in time is closed', async (context) => {
  const broker = await sharedBroker('mqtt.connect_timeout=300ms');
  const silent = await RawClient.open(context, urlOf(broker));
  const half = await RawClient.open(context, urlOf(broker));
  half.sayBytes(Uint8Array.of(0x10, 20, 0, 4));
  await Promise.all([silent.closed(), half.closed()]);
});

test('hostile: a CONNECT that announces more than 96 KiB is refused at its length', async (context) => {
  const broker = await sharedBroker(NO_CONNECT_TIMEOUT);
  const client = await RawClient.open(context, urlOf(broker));
  client.sayBytes(Uint8Array.of(0x10, 0xff, 0xff, 0x7f));
  await client.closed();
});

test('hostile: a CONNECT with the longest payload that a will can have is welcome', async (context) => {
  const broker = await sharedBroker();
  const watcher = await RawClient.connect(context, urlOf(broker));
  watcher.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'gone', qos: 0 }] });
  await watcher.hear('suback');
  const payload = Buffer.alloc(65_535, 'x');
  const client = await RawClient.connect(context, urlOf(broker), { will: { topic: 'gone', payload, qos: 0, retain: false } });
  client.socket.destroy();
  assert.deepEqual((await watcher.hear('publish')).payload, payload);
});

test('hostile: what is not MQTT at all is closed', async (context) => {
  const broker = await sharedBroker(NO_CONNECT_TIMEOUT);
  const client = await RawClient.open(context, urlOf(broker));
  client.sayBytes(Buffer.from(`GET / HTTP/1.1\r\nHost: ${'x'.repeat(100)}\r\n\r\n`));
  await client.closed();
});

test('hostile: a packet above the Maximum Packet Size hears 0x95', async (context) => {
  const broker = await sharedBroker('mqtt.packet_bytes_max=1000');
  const client = await RawClient.connect(context, urlOf(broker));
  client.say({ cmd: 'publish', topic: 't', payload: Buffer.alloc(2000), qos: 0, dup: false, retain: false });
  assert.equal((await client.hear('disconnect')).reasonCode, 0x95);
  await client.closed();
});

test('hostile: silence for one and a half times the keep-alive hears 0x8D; a ping in time does not', async (context) => {
  const broker = await sharedBroker();
  const beganMs = performance.now();
  const told: number[] = [];
  const silent = await Promise.all(
    [1, 2].map(async (keepalive) => {
      const client = await RawClient.connect(context, urlOf(broker), { keepalive });
      client.onPacket = ({ cmd }) => {
        if (cmd === 'disconnect') told.push(keepalive);
      };
      return client;
    }),
  );
  const alive = await RawClient.connect(context, urlOf(broker), { keepalive: 1 });
  const pings = setInterval(() => alive.say({ cmd: 'pingreq' }), 200);
  context.after(() => clearInterval(pings));
  assert.equal((await silent[0].hear('disconnect', 20_000)).reasonCode, 0x8d);
  const elapsedMs = performance.now() - beganMs;
  assert.ok(elapsedMs > 1_400, `after ${elapsedMs} ms`);
  assert.equal((await silent[1].hear('disconnect', 20_000)).reasonCode, 0x8d);
  assert.deepEqual(told, [1, 2], 'each in its time, whatever this machine does meanwhile');
  assert.equal(alive.isClosed, false);
});

test('hostile: far more QoS 2 publishes in progress than the Receive Maximum hear 0x93', async (context) => {
  const broker = await sharedBroker('mqtt.receive_max=10');
  const client = await RawClient.connect(context, urlOf(broker));
  for (let messageId = 1; messageId <= 10 * PATIENCE + 1; messageId += 1)
    client.say({ cmd: 'publish', topic: 't', payload: 'x', qos: 2, messageId, dup: false, retain: false });
  assert.equal((await client.hear('disconnect')).reasonCode, 0x93);
});

test('hostile: a QoS 2 message that is sent twice is delivered once', async (context) => {
  const broker = await sharedBroker();
  const receiver = await RawClient.connect(context, urlOf(broker));
  await receiver.subscribe('t', 0);
  const client = await RawClient.connect(context, urlOf(broker));
  for (const dup of [false, true, true]) client.say({ cmd: 'publish', topic: 't', payload: 'x', qos: 2, messageId: 5, dup, retain: false });
  await client.until(() => client.count('pubrec') === 3, 'three PUBRECs');
  client.say({ cmd: 'pubrel', messageId: 5 });
  await client.hear('pubcomp');
  client.say({ cmd: 'publish', topic: 't', payload: 'last', qos: 2, messageId: 5, dup: false, retain: false });
  await receiver.until(
    () => receiver.packets.some((packet) => packet.cmd === 'publish' && packet.payload.toString() === 'last'),
    'the last message',
  );
  assert.equal(receiver.count('publish'), 2);
});

test('hostile: a client’s Receive Maximum is kept, and nothing is lost by it', async (context) => {
  const broker = await sharedBroker();
  const receiver = await RawClient.connect(context, urlOf(broker), { properties: { receiveMaximum: 3 } });
  await receiver.subscribe('t', 1);
  const publisher = await RawClient.connect(context, urlOf(broker));
  for (let messageId = 1; messageId <= 20; messageId += 1)
    publisher.say({ cmd: 'publish', topic: 't', payload: `${messageId}`, qos: 1, messageId, dup: false, retain: false });
  await publisher.until(() => publisher.count('puback') === 20, 'all PUBACKs');
  await receiver.until(() => receiver.count('publish') === 3, 'three messages');
  receiver.say({ cmd: 'pingreq' });
  await receiver.hear('pingresp');
  assert.equal(receiver.count('publish'), 3, 'the fourth waits');
  receiver.onPacket = (packet) => {
    if (packet.cmd === 'publish' && packet.messageId !== undefined) receiver.say({ cmd: 'puback', messageId: packet.messageId });
  };
  for (const packet of receiver.packets)
    if (packet.cmd === 'publish' && packet.messageId !== undefined) receiver.say({ cmd: 'puback', messageId: packet.messageId });
  await receiver.until(() => receiver.count('publish') === 20, 'all messages');
  const payloads = receiver.packets.flatMap((packet) => (packet.cmd === 'publish' ? [packet.payload.toString()] : []));
  assert.deepEqual(
    payloads,
    Array.from({ length: 20 }, (_, i) => `${i + 1}`),
  );
});

test('hostile: a message larger than the client’s Maximum Packet Size is left out, the next one comes', async (context) => {
  const broker = await sharedBroker();
  const receiver = await RawClient.connect(context, urlOf(broker), { properties: { maximumPacketSize: 100 } });
  for (const [filter, qos] of [
    ['zero', 0],
    ['one', 1],
  ] as const)
    await receiver.subscribe(filter, qos);
  const publisher = await RawClient.connect(context, urlOf(broker));
  let messageId = 0;
  for (const topic of ['zero', 'one']) {
    for (const size of [10, 200, 11]) {
      messageId += 1;
      publisher.say({ cmd: 'publish', topic, payload: Buffer.alloc(size), qos: 1, messageId, dup: false, retain: false });
    }
  }
  await receiver.until(() => receiver.count('publish') === 4, 'four messages');
  const sizes = receiver.packets.flatMap((packet) => (packet.cmd === 'publish' ? [packet.payload.length] : []));
  assert.deepEqual(sizes.sort(), [10, 10, 11, 11]);
});

test('hostile: what follows a refused CONNECT is never looked at', async (context) => {
  const broker = await sharedBroker();
  const watcher = await RawClient.connect(context, urlOf(broker));
  await watcher.subscribe('#', 1);
  const refused = await RawClient.open(context, urlOf(broker));
  refused.say({
    cmd: 'connect',
    clientId: 'r',
    protocolVersion: 5,
    clean: true,
    keepalive: 0,
    properties: { authenticationMethod: 'NONE' },
  });
  refused.say({ cmd: 'publish', topic: 't', payload: 'never', qos: 0, dup: false, retain: false });
  assert.equal((await refused.hear('connack')).reasonCode, 0x8c);
  await refused.closed();
  const accepted = await RawClient.open(context, urlOf(broker));
  accepted.say({ cmd: 'connect', clientId: 'a', protocolVersion: 5, clean: true, keepalive: 0 });
  accepted.say({ cmd: 'publish', topic: 't', payload: 'pipelined', qos: 0, dup: false, retain: false });
  const publish = await watcher.hear('publish');
  assert.equal(publish.payload.toString(), 'pipelined');
  assert.equal(watcher.count('publish'), 1);
});

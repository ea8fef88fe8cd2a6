import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { IPublishPacket } from 'mqtt-packet';
import { type Crossing, openBridge, runBridge, type Side } from './bridge-sides.js';

function publish(side: Side, topic: string, fields: Partial<IPublishPacket> = {}): void {
  side.say({ cmd: 'publish', topic, payload: 'x', qos: 1, messageId: 5, dup: false, retain: false, ...fields });
}

/** A message of the far broker comes, and this one answers it. */
function bringIn(reasonCode: number): Crossing {
  const crossing = runBridge();
  const { far, near } = crossing;
  publish(far, 'in/a');
  assert.equal(near.count('publish'), 1);
  near.acknowledge(near.publishes()[0], reasonCode);
  return crossing;
}

test('bridge: what is taken here is acknowledged there', () => {
  const { bridge, far } = bringIn(0);
  assert.deepEqual([far.count('puback'), bridge.report().received, bridge.report().state], [1, 1, 'running']);
});

for (const code of [0x83, 0x97])
  test(`bridge: what cannot be kept here now (0x${code.toString(16)}) is tried again, and other topics go on`, () => {
    const { bridge, far, near, pass } = bringIn(code);
    publish(far, 'in/a', { messageId: 6, payload: 'second' });
    publish(far, 'in/b', { messageId: 7 });
    assert.deepEqual(
      near.publishes().map(({ topic }) => topic),
      ['in/a', 'in/b'],
      'the second of the topic waits behind the first',
    );
    assert.deepEqual([far.count('puback'), bridge.report().held, bridge.report().state], [0, 2, 'running']);
    pass(200);
    near.acknowledge(near.publishes()[2]);
    assert.deepEqual(
      near.publishes().map(({ payload }) => payload.toString()),
      ['x', 'x', 'x', 'second'],
    );
    assert.deepEqual([far.count('puback'), bridge.report().held, bridge.report().dropped.refused], [1, 0, 0]);
  });

test('bridge: what this broker could not store is tried until it can, though it takes other topics meanwhile', () => {
  const { bridge, far, near, pass } = bringIn(0x83);
  for (let round = 0; round < 15; round += 1) {
    publish(far, 'in/b', { messageId: 100 + round });
    near.acknowledge(near.publishes()[near.count('publish') - 1]);
    pass(60_000);
    const again = near.publishes()[near.count('publish') - 1];
    assert.equal(again.topic, 'in/a', `round ${round}`);
    near.acknowledge(again, 0x83);
  }
  assert.deepEqual([bridge.report().held, bridge.report().dropped.refused], [1, 0]);
});

for (const code of [0x80, 0x87, 0x90])
  test(`bridge: what will never be taken here (0x${code.toString(16)}) is acknowledged there as refused, and counted`, () => {
    const { bridge, far } = bringIn(code);
    assert.deepEqual([far.count('puback'), bridge.report().dropped.refused, bridge.report().state], [1, 1, 'running']);
    assert.match(bridge.report().lastDropped, /^in\/a: /);
    const puback = far.heard.find((packet) => packet.cmd === 'puback');
    assert.equal(puback?.reasonCode, 0x83);
  });

test('bridge: keeps to what the other side says in CONNACK', () => {
  const { bridge, far, near, pass } = runBridge({ maximumPacketSize: 200, retainAvailable: false, receiveMaximum: 2 });
  publish(near, 'out/retained', { messageId: 1, retain: true });
  publish(near, 'out/large', { messageId: 2, payload: 'x'.repeat(170) }); // It would do without the mark of the bridge.
  publish(near, 'out/second', { messageId: 3 });
  publish(near, 'out/third', { messageId: 4 });
  assert.deepEqual(
    far.publishes().map(({ topic, retain }) => [topic, retain]),
    [
      ['out/retained', false],
      ['out/second', false],
    ],
    'no more than Receive Maximum, none too large, and no RETAIN',
  );
  far.acknowledge(far.publishes()[0]);
  assert.equal(far.publishes()[2].topic, 'out/third');
  assert.equal(bridge.report().dropped['too-large'], 1);
  assert.match(bridge.report().lastDropped, /^out\/large: .*exceeds/);
  assert.equal(near.count('puback'), 2);
  pass(1000);
  assert.equal(far.count('pingreq'), 0, 'nobody asked for a keep-alive');
});

test('bridge: Server Keep Alive takes the place of its own', () => {
  const { far, near, pass } = openBridge(5, 60);
  far.welcome({ serverKeepAlive: 4 });
  pass(10_000);
  assert.ok(far.count('pingreq') >= 4, `${far.count('pingreq')} pings in 10 s`);
  assert.equal(near.count('pingreq'), 0);
});

test('bridge: where there is no QoS 1, a message counts as taken when the other side has answered a PINGREQ behind it', () => {
  const { bridge, far, near } = runBridge({ maximumQoS: 0 });
  for (const messageId of [1, 2, 3]) publish(near, `out/${messageId}`, { messageId });
  assert.deepEqual(
    far.publishes().map(({ qos }) => qos),
    [0, 0, 0],
  );
  assert.deepEqual([near.count('puback'), far.count('pingreq')], [0, 1]);
  far.say({ cmd: 'pingresp' });
  assert.deepEqual([near.count('puback'), far.count('pingreq')], [1, 2], 'the others were sent behind the first PINGREQ');
  far.say({ cmd: 'pingresp' });
  assert.deepEqual([near.count('puback'), bridge.report().sent], [3, 3]);
});

test('bridge: does not subscribe to what the other side does not have', () => {
  const { bridge, far, near } = runBridge({ wildcardSubscriptionAvailable: false });
  assert.equal(far.count('subscribe'), 0);
  assert.equal(near.count('subscribe'), 1);
  assert.match(bridge.report().lastFault, /lacks these subscriptions: in\/#/);
});

test('bridge: an identifier that the other side gave it is its own from then on', () => {
  const { far, pass } = runBridge({ assignedClientIdentifier: 'given' });
  far.end();
  pass(300);
  const ids = far.heard.flatMap((packet) => (packet.cmd === 'connect' ? [packet.clientId] : []));
  assert.deepEqual(ids, ['c', 'given']);
});

test('bridge: what comes while the other side is away goes out when it is back, in its order', () => {
  const { bridge, far, near, pass } = openBridge();
  assert.equal(near.count('subscribe'), 1, 'nobody needs the other side for that');
  publish(near, 'out/1', { messageId: 1 });
  far.end();
  publish(near, 'out/2', { messageId: 2 });
  publish(near, 'out/0', { qos: 0 });
  pass(300);
  far.welcome();
  assert.deepEqual(
    far.publishes().map(({ topic }) => topic),
    ['out/1', 'out/2'],
  );
  far.end();
  assert.deepEqual([near.connections, near.isClosed, near.count('puback')], [1, false, 0]);
  pass(500);
  far.welcome();
  assert.equal(far.publishes().length, 4);
  for (const packet of far.publishes().slice(2)) far.acknowledge(packet);
  assert.deepEqual([near.count('puback'), bridge.report().sent], [2, 2]);
});

test('bridge: while the other side is away it comes back to this broker hourly, which looks at the limits then', () => {
  const { far, near, pass } = openBridge();
  publish(near, 'out/1', { messageId: 1 });
  pass(3_500_000);
  assert.equal(near.connections, 1);
  pass(200_000);
  assert.equal(near.connections, 2);
  near.welcome();
  publish(near, 'out/1', { messageId: 1, dup: true });
  pass(60_000);
  far.welcome();
  assert.equal(far.publishes().length, 1, 'what it had is not sent twice');
});

test('bridge: to MQTT 3.1.1 it says that it is one, and comes again without it where that is refused', () => {
  for (const refuse of [
    ({ far }: Crossing) => far.say({ cmd: 'connack', sessionPresent: false, returnCode: 1 }),
    ({ far }: Crossing) => far.end(),
  ]) {
    const crossing = openBridge(4);
    refuse(crossing);
    crossing.pass(100);
    crossing.far.welcome();
    const areBridges = crossing.far.heard.map((packet) => Reflect.get(packet, 'bridgeMode') === true);
    assert.deepEqual(areBridges.slice(0, 2), [true, false]);
    assert.equal(crossing.bridge.report().state, 'running');
  }
});

test('bridge: what went through it before is not carried again, whoever brings it back', () => {
  const { bridge, far, near } = runBridge();
  publish(far, 'in/a', { messageId: 1 });
  publish(near, 'out/a', { messageId: 1 });
  const [inward, outward] = [near.publishes()[0].properties ?? {}, far.publishes()[0].properties ?? {}];
  publish(far, 'in/a', { messageId: 2, properties: inward });
  publish(far, 'in/a', { messageId: 3, properties: outward });
  publish(near, 'out/a', { messageId: 2, properties: outward });
  assert.deepEqual([near.publishes().length, far.publishes().length, bridge.report().dropped.loop], [1, 1, 3]);
  publish(near, 'out/b', { messageId: 3, properties: inward });
  assert.equal(far.publishes().length, 2, 'it may be on its way from a second broker to a third');
});

test('bridge: a topic that has no name there, or too long a one, ends nothing', () => {
  const { bridge, far, near } = runBridge();
  publish(near, `out/${'x'.repeat(65_531)}`, { messageId: 1 });
  publish(near, 'out/b', { messageId: 2 });
  assert.deepEqual(
    far.publishes().map(({ topic }) => topic.length),
    [65_535, 5],
  );
  assert.equal(bridge.report().state, 'running');
});

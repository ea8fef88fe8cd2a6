import assert from 'node:assert/strict';
import type { IPublishPacket } from 'mqtt-packet';
import type { Peer } from './peer.js';
import { type Stage, startProving } from './prove.js';

/* Overlapping subscriptions with Subscription Identifiers: §3.3.4 of MQTT 5. */

const prove = startProving();

function copyOf({ payload, properties, qos }: IPublishPacket): string {
  return `${payload} id ${properties?.subscriptionIdentifier} qos ${qos}`;
}

async function take(peer: Peer, count: number): Promise<IPublishPacket[]> {
  const messages: IPublishPacket[] = [];
  while (messages.length < count) messages.push(await peer.message());
  return messages;
}

/** Three subscriptions that match `a/b`. Each has its QoS as its identifier, except that QoS 0 has 3. */
async function subscribeThrice(stage: Stage, peer: Peer): Promise<void> {
  await peer.subscribe(stage.name('a/+'), { qos: 1, identifier: 1 });
  await peer.subscribe(stage.name('a/b'), { qos: 2, identifier: 2 });
  await peer.subscribe(stage.name('a/#'), { qos: 0, identifier: 3 });
}

/** Publishes the numbers below `count` to `a/b` in one write. */
async function publishBurst(stage: Stage, count: number, qos: 0 | 1 | 2): Promise<void> {
  const publisher = await stage.connect();
  const fields = { cmd: 'publish', topic: stage.name('a/b'), qos, retain: false, dup: false } as const;
  publisher.say(...Array.from({ length: count }, (_, at) => ({ ...fields, payload: `${at}`, messageId: at + 1 })));
  for (let at = 0; at < count && qos > 0; at += 1) await publisher.hear(qos === 1 ? 'puback' : 'pubrec');
}

/** Checks that each subscription of `subscribeThrice` gets the burst once and in order. */
async function takeBurst(peer: Peer, count: number, qos: 0 | 1 | 2): Promise<void> {
  const messages = await take(peer, count * 3);
  await peer.quiet();
  assert.ok(messages.every(({ dup }) => !dup));
  for (const identifier of [1, 2, 3]) {
    const own = messages.filter(({ properties }) => properties?.subscriptionIdentifier === identifier);
    const expected = Array.from({ length: count }, (_, at) => `${at} id ${identifier} qos ${Math.min(qos, identifier % 3)}`);
    assert.deepEqual(own.map(copyOf), expected);
  }
}

prove(
  '5.0 MQTT-3.3.4-3 MQTT-3.3.4-5: each identifier gets a copy with the options of its subscriptions, and so do those without',
  async (stage) => {
    const peer = await stage.connect();
    await peer.subscribe(stage.name('a/+'), { qos: 1, identifier: 7, rap: true });
    await peer.subscribe(stage.name('a/b/#'), { qos: 0, identifier: 7 });
    await peer.subscribe(stage.name('a/#'), { qos: 0, identifier: 268_435_455 });
    await peer.subscribe(stage.name('a/b'), { qos: 2 });
    await peer.subscribe(stage.name('x'), { qos: 2, identifier: 99 });
    const publisher = await stage.connect();
    for (const [qos, payload] of [
      [0, 'smallest'],
      [2, 'smallest'],
      [0, 'x'.repeat(300_000)],
      [2, 'x'.repeat(300_000)],
    ] as const) {
      await publisher.publish(stage.name('a/b'), payload, { qos, retain: true });
      const copies = await take(peer, 3);
      assert.ok(copies.every((copy) => copy.payload.toString() === payload));
      assert.deepEqual(copies.map((copy) => [copy.properties?.subscriptionIdentifier ?? 0, copy.qos, copy.retain]).sort(), [
        [0, qos, false],
        [268_435_455, 0, false],
        [7, Math.min(qos, 1), true],
      ]);
    }
    await peer.quiet();
  },
);

prove('5.0 MQTT-3.3.4-4: beyond 256 identifiers, a single copy has all of them', async (stage) => {
  const peer = await stage.connect();
  const identifiers = Array.from({ length: 257 }, (_, at) => at + 1);
  for (const identifier of identifiers) {
    const levels = Array.from({ length: 9 }, (_, level) => (((identifier >> level) & 1) === 0 ? 'a' : '+'));
    await peer.subscribe(stage.name(`/${levels.join('/')}`), { identifier });
  }
  await (await stage.connect()).publish(stage.name('/a'.repeat(9)), 'x');
  assert.deepEqual((await peer.message()).properties?.subscriptionIdentifier, identifiers);
  await peer.quiet();
});

prove('5.0 MQTT-3.3.4-5 MQTT-4.6.0-6: each subscription gets a burst once and in order, live and from the log', async (stage) => {
  const count = 1500;
  const clean = await stage.connect({ properties: { receiveMaximum: 50 } });
  const live = await stage.keep('live', { properties: { topicAliasMaximum: 1 } });
  const away = await stage.keep('away');
  for (const peer of [clean, live, away]) await subscribeThrice(stage, peer);
  await away.leave();
  await publishBurst(stage, count, 0);
  for (const peer of [clean, live]) await takeBurst(peer, count, 0);
  for (const qos of [1, 2] as const) {
    await publishBurst(stage, count, qos);
    const back = await stage.keep('away');
    for (const peer of [clean, live, back]) await takeBurst(peer, count, qos);
    await back.quiet(); // The last PUBCOMP has been sent.
    await back.leave();
  }
});

prove('5.0 MQTT-3.3.4-5 MQTT-3.3.4-9: copies wait for room in the Receive Maximum', async (stage) => {
  const properties = { receiveMaximum: 1 };
  for (const qos of [1, 2] as const) {
    const peers = [await stage.connect({ properties }), await stage.keep(`client-${qos}`, { properties })];
    for (const peer of peers) {
      await peer.subscribe(stage.name('a/+'), { qos: 1, identifier: 1 });
      await peer.subscribe(stage.name('a/b'), { qos: 2, identifier: 2 });
    }
    await publishBurst(stage, 2, qos);
    for (const peer of peers) {
      for (const expected of ['0 id 1 qos 1', `0 id 2 qos ${qos}`, '1 id 1 qos 1', `1 id 2 qos ${qos}`]) {
        const copy = await peer.hear('publish', { dup: false });
        const { messageId = 0 } = copy;
        assert.equal(copyOf(copy), expected);
        await peer.quiet();
        peer.say({ cmd: copy.qos === 1 ? 'puback' : 'pubrec', messageId });
        if (copy.qos === 1) continue;
        await peer.hear('pubrel', { messageId });
        peer.say({ cmd: 'pubcomp', messageId });
      }
      await peer.quiet();
      await peer.leave();
    }
  }
});

prove('5.0 MQTT-3.3.4-5 MQTT-4.4.0-1: after a reconnect only the unacknowledged copies come again', async (stage) => {
  const properties = { receiveMaximum: 1 };
  let peer = await stage.keep('client', { properties });
  for (const [at, filter] of ['a/+', 'a/b', 'a/#'].entries()) await peer.subscribe(stage.name(filter), { qos: 1, identifier: at + 1 });
  await publishBurst(stage, 2, 1);
  let unacknowledged = await peer.hear('publish');
  const heard = [copyOf(unacknowledged)];
  while (heard.length < 6) {
    await peer.leave();
    peer = await stage.keep('client', { properties });
    const again = await peer.message();
    assert.deepEqual([copyOf(again), again.messageId, again.dup], [copyOf(unacknowledged), unacknowledged.messageId, true]);
    unacknowledged = await peer.hear('publish');
    heard.push(copyOf(unacknowledged));
  }
  assert.deepEqual(
    heard,
    [0, 1].flatMap((payload) => [1, 2, 3].map((identifier) => `${payload} id ${identifier} qos 1`)),
  );
  peer.say({ cmd: 'puback', messageId: unacknowledged.messageId ?? 0 });
  await peer.leave();
  await (await stage.keep('client')).quiet();
});

prove('5.0 MQTT-3.3.4-5: a retained message comes once for each subscription, with its identifier', async (stage) => {
  await (await stage.connect()).publish(stage.name('a/b'), 'kept', { retain: true });
  const peer = await stage.connect();
  for (const [at, filter] of ['a/#', 'a/b'].entries()) {
    await peer.subscribe(stage.name(filter), { qos: 1, identifier: at + 1 });
    assert.equal(copyOf(await peer.message()), `kept id ${at + 1} qos 1`);
  }
  await peer.quiet();
});

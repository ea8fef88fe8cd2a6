import assert from 'node:assert/strict';
import { pass } from '../../../resilience/deadline.js';
import { startProving } from './prove.js';

/* What is sent again, and when: §4.4 of both versions. */

const prove = startProving();

prove(
  '5.0 MQTT-4.4.0-1 MQTT-3.3.1-1 MQTT-4.3.2-3 MQTT-4.3.3-3 MQTT-2.2.1-4 | 3.1.1 MQTT-4.4.0-1 MQTT-3.3.1-1 MQTT-2.3.1-4 MQTT-4.3.2-1 MQTT-4.3.3-1: what is unacknowledged is sent again after a reconnect, with DUP, its packet identifier and in its order, and what is new has new numbers',
  async (stage) => {
    const peer = await stage.keep('client');
    await peer.subscribe(stage.name('a'), { qos: 2 });
    const publisher = await stage.connect();
    const sent: [number, string, number][] = [];
    for (let i = 0; i < 6; i += 1) {
      await publisher.publish(stage.name('a'), String(i), { qos: i % 2 === 0 ? 1 : 2 });
      const { messageId, payload, qos, dup } = await peer.hear('publish');
      assert.equal(dup, false);
      sent.push([messageId as number, payload.toString(), qos]);
    }
    peer.say({ cmd: 'puback', messageId: sent[0][0] });
    await peer.quiet();
    await peer.leave(); // Or the broker may send the next one before it knows that nobody is there.
    await publisher.publish(stage.name('a'), 'while away', { qos: 1 });
    const back = await stage.keep('client');
    for (const [messageId, payload, qos] of sent.slice(1)) {
      const again = await back.hear('publish', { messageId, dup: true });
      assert.deepEqual([again.payload.toString(), again.qos], [payload, qos]);
    }
    const fresh = await back.hear('publish', { dup: false });
    assert.equal(fresh.payload.toString(), 'while away');
    assert.ok(!sent.slice(1).some(([messageId]) => messageId === fresh.messageId));
    await back.quiet();
  },
);

prove(
  '5.0 MQTT-4.4.0-1 MQTT-4.3.2-3 MQTT-4.3.3-3 MQTT-4.3.3-5 | 3.1.1 MQTT-4.4.0-1: on a connection that lasts nothing is sent again, however long the client says nothing',
  async (stage) => {
    const peer = await stage.keep('client');
    await peer.subscribe(stage.name('a'), { qos: 2 });
    const publisher = await stage.connect();
    await publisher.publish(stage.name('a'), 'one', { qos: 1 });
    await publisher.publish(stage.name('a'), 'two', { qos: 2 });
    await publisher.publish(stage.name('a'), 'three', { qos: 2 });
    for (let i = 0; i < 2; i += 1) await peer.hear('publish', { dup: false });
    const { messageId = 0 } = await peer.hear('publish');
    peer.say({ cmd: 'pubrec', messageId });
    await peer.hear('pubrel', { messageId });
    await pass(3000);
    await peer.quiet();
  },
);

prove('5.0 MQTT-4.4.0-1 | 3.1.1 MQTT-4.4.0-1: a clean start gets nothing of what was in flight', async (stage) => {
  const peer = await stage.keep('client');
  await peer.subscribe(stage.name('a'), { qos: 2 });
  const publisher = await stage.connect();
  for (const qos of [1, 2] as const) await publisher.publish(stage.name('a'), 'x', { qos });
  for (let i = 0; i < 2; i += 1) await peer.hear('publish');
  peer.drop();
  const clean = await stage.connect({ clientId: peer.clientId });
  await clean.quiet();
});

prove(
  '5.0 MQTT-4.4.0-1 | 3.1.1 MQTT-4.4.0-1: a repeated PUBREC on one connection is answered by PUBREL again and delivers nothing twice',
  async (stage) => {
    const peer = await stage.keep('client');
    await peer.subscribe(stage.name('a'), { qos: 2 });
    const publisher = await stage.connect();
    await publisher.publish(stage.name('a'), 'x', { qos: 2 });
    const { messageId = 0 } = await peer.hear('publish');
    for (let i = 0; i < 2; i += 1) {
      peer.say({ cmd: 'pubrec', messageId });
      await peer.hear('pubrel', { messageId });
    }
    peer.say({ cmd: 'pubcomp', messageId });
    await peer.quiet();
  },
);

prove('5.0 MQTT-4.4.0-2: a refused message is not sent again after a reconnect', async (stage) => {
  const peer = await stage.keep('client');
  await peer.subscribe(stage.name('a'), { qos: 2 });
  const publisher = await stage.connect();
  await publisher.publish(stage.name('a'), 'x', { qos: 1 });
  peer.say({ cmd: 'puback', messageId: (await peer.hear('publish')).messageId as number, reasonCode: 0x80 });
  await publisher.publish(stage.name('a'), 'x', { qos: 2 });
  peer.say({ cmd: 'pubrec', messageId: (await peer.hear('publish')).messageId as number, reasonCode: 0x99 });
  await peer.quiet();
  peer.drop();
  await (await stage.keep('client')).quiet();
});

prove(
  '5.0 MQTT-3.1.2-23 | 3.1.1 MQTT-4.1.0-1: what was in flight is sent again by the twentieth connection as by the second',
  async (stage) => {
    const peer = await stage.keep('client');
    await peer.subscribe(stage.name('a'), { qos: 1 });
    const publisher = await stage.connect();
    await publisher.publish(stage.name('a'), 'x');
    const { messageId = 0 } = await peer.hear('publish', { dup: false });
    peer.drop();
    for (let i = 0; i < 19; i += 1) {
      const again = await stage.keep('client');
      await again.hear('publish', { messageId, dup: true });
      again.drop();
    }
  },
);

prove(
  '5.0 MQTT-4.13.1-1 MQTT-4.4.0-1 | 3.1.1 MQTT-4.8.0-1 MQTT-4.4.0-1: an acknowledgement of another kind than the message asks for ends the connection, and the message comes again',
  async (stage) => {
    const cases: [qos: 1 | 2, wrong: 'puback' | 'pubrec' | 'pubcomp'][] = [
      [1, 'pubrec'],
      [1, 'pubcomp'],
      [2, 'puback'],
      [2, 'pubcomp'],
    ];
    for (const [i, [qos, cmd]] of cases.entries()) {
      const peer = await stage.keep(`client${i}`);
      await peer.subscribe(stage.name(`${i}`), { qos });
      const publisher = await stage.connect();
      await publisher.publish(stage.name(`${i}`), 'x', { qos });
      const { messageId = 0 } = await peer.hear('publish', { qos });
      peer.say({ cmd, messageId });
      await peer.end(0x82);
      const back = await stage.keep(`client${i}`);
      await back.hear('publish', { messageId, qos, dup: true });
      back.say({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId });
      if (qos === 2) {
        await back.hear('pubrel', { messageId });
        back.say({ cmd: 'pubcomp', messageId });
      }
      await back.quiet();
      back.drop();
      await (await stage.keep(`client${i}`)).quiet();
    }
  },
);

prove(
  '5.0 MQTT-4.13.1-1 | 3.1.1 MQTT-4.8.0-1: PUBACK for a message that was received and not completed ends the connection, and PUBREL comes again',
  async (stage) => {
    const peer = await stage.keep('client');
    await peer.subscribe(stage.name('a'), { qos: 2 });
    const publisher = await stage.connect();
    await publisher.publish(stage.name('a'), 'x', { qos: 2 });
    const { messageId = 0 } = await peer.hear('publish');
    peer.say({ cmd: 'pubrec', messageId });
    await peer.hear('pubrel', { messageId });
    peer.say({ cmd: 'puback', messageId });
    await peer.end(0x82);
    const back = await stage.keep('client');
    await back.hear('pubrel', { messageId });
    back.say({ cmd: 'pubcomp', messageId });
    await back.quiet();
  },
);

prove(
  '5.0 MQTT-4.3.3-11 | 3.1.1 MQTT-4.3.3-2: acknowledgements of packet identifiers that are not in use change nothing, and PUBREL of a QoS 1 message neither',
  async (stage) => {
    const reader = await stage.connect();
    await reader.subscribe(stage.name('a'), { qos: 0 });
    const peer = await stage.connect();
    for (const cmd of ['puback', 'pubcomp'] as const) peer.say({ cmd, messageId: 4000 });
    peer.say({ cmd: 'publish', topic: stage.name('a'), payload: 'x', qos: 1, messageId: 7, dup: false, retain: false });
    await peer.hear('puback', { messageId: 7 });
    peer.say({ cmd: 'pubrel', messageId: 7 });
    await peer.hear('pubcomp', { messageId: 7 });
    await peer.publish(stage.name('a'), 'y', { qos: 2 });
    for (const payload of ['x', 'y']) assert.equal((await reader.hear('publish')).payload.toString(), payload);
    await reader.quiet();
  },
);

prove(
  '5.0 MQTT-4.3.3-10 | 3.1.1 MQTT-4.3.3-2: a retained message that comes again does not take the place of a newer one, nor is it refused after it was taken',
  async (stage) => {
    const topic = stage.name('a');
    const taken = { cmd: 'publish', topic, payload: 'old', qos: 2, messageId: 5, retain: true } as const;
    const peer = await stage.keep('client');
    peer.say({ ...taken, dup: false });
    await peer.hear('pubrec', { messageId: 5 });
    await (await stage.connect()).publish(topic, 'new', { retain: true });
    const back = await stage.keep('client');
    back.say({ ...taken, dup: true }, { ...taken, topic: '$SYS/refused', dup: true });
    for (let i = 0; i < 2; i += 1)
      assert.ok(((await back.hear('pubrec', { messageId: 5 })).reasonCode ?? 0) < 0x80, 'it is no longer refused');
    const reader = await stage.connect();
    await reader.subscribe(topic);
    assert.equal((await reader.hear('publish')).payload.toString(), 'new');
    back.say({ cmd: 'pubrel', messageId: 5 });
    await back.hear('pubcomp', { messageId: 5 });
    back.say({ ...taken, payload: 'another', dup: false });
    await back.hear('pubrec', { messageId: 5 });
    assert.equal((await reader.hear('publish')).payload.toString(), 'another');
  },
);

prove('5.0 | 3.1.1: what is refused at once is answered behind what was published before it', async (stage) => {
  const peer = await stage.connect();
  for (const [qos, answer] of [
    [1, 'puback'],
    [2, 'pubrec'],
  ] as const) {
    const packets = [stage.name('a'), '$SYS/refused', stage.name('b'), '$SYS/refused'].map((topic, i) => {
      return { cmd: 'publish', topic, payload: 'x', qos, messageId: qos * 10 + i, dup: false, retain: false } as const;
    });
    peer.say(...packets);
    for (const { messageId } of packets) await peer.hear(answer, { messageId });
  }
});

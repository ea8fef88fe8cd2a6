import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import rhea from 'rhea';
import { fromComposite, toComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { mapValue, NULL, pairsOf, stringValue } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { BEGIN, bytesOf, dataOf, receiverAttach, section, settlement } from './frames.js';
import { conditionOf, RawPeer } from './raw-peer.js';
import { classicChannel, newQueue } from './rhea-client.js';

/** Declares a queue whose messages are the numbers from 0. @returns its address. */
async function filledQueue(context: TestContext, messages: number, args: Record<string, unknown> = {}): Promise<string> {
  const channel = await classicChannel(context);
  const queue = await newQueue(channel, args);
  for (let i = 0; i < messages; i += 1) channel.sendToQueue(queue, Buffer.from(String(i)));
  await channel.waitForConfirms();
  return `/queues/${queue}`;
}

async function receiveNumbers(peer: RawPeer, count: number): Promise<number[]> {
  const numbers: number[] = [];
  while (numbers.length < count) numbers.push(Number(rhea.message.decode((await peer.receive()).payload).body.content));
  return numbers;
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

test('amqp 1.0: nothing is sent without credit, and messages in flight count against new credit', async (context) => {
  const peer = await RawPeer.open(context);
  await peer.attachReceiver(0, await filledQueue(context, 10));
  peer.credit(0, 0, 0, { echo: true });
  assert.equal((await peer.expect('flow')).linkCredit, 0);
  peer.credit(0, 0, 3);
  assert.deepEqual(await receiveNumbers(peer, 3), [0, 1, 2]);
  peer.credit(0, 1, 3);
  assert.deepEqual(await receiveNumbers(peer, 1), [3]);
  peer.credit(0, 4, 0, { echo: true });
  assert.equal(peer.countIn(await peer.expect('flow')), 4);
});

test('amqp 1.0: drain sends what there is, and then uses up the credit', async (context) => {
  const peer = await RawPeer.open(context);
  await peer.attachReceiver(0, await filledQueue(context, 700));
  for (const [received, credit, from, to] of [
    [0, 2, 0, 2],
    [2, 1000, 2, 700],
    [1002, 5, 0, 0],
  ]) {
    peer.credit(0, received, credit, { drain: true });
    assert.deepEqual(await receiveNumbers(peer, to - from), range(from, to));
    const flow = await peer.expect('flow');
    assert.deepEqual([peer.countIn(flow), flow.linkCredit, flow.drain], [received + credit, 0, true]);
  }
});

test('amqp 1.0: a consumer that has taken its credit back leaves the messages to others', async (context) => {
  const address = await filledQueue(context, 0);
  const peer = await RawPeer.open(context);
  await peer.attachReceiver(0, address);
  peer.credit(0, 0, 100);
  peer.credit(0, 0, 0, { echo: true });
  assert.equal((await peer.expect('flow')).linkCredit, 0);
  await peer.attachSender(1, address);
  assert.equal((await peer.publish(1, dataOf('7')))?.kind, 'accepted');
  const other = await RawPeer.open(context);
  await other.attachReceiver(0, address);
  other.credit(0, 0, 1);
  assert.deepEqual(await receiveNumbers(other, 1), [7]);
});

test('amqp 1.0: a disposition covers a range over links, and a detach returns what is unsettled', async (context) => {
  const address = await filledQueue(context, 6);
  const peer = await RawPeer.open(context);
  for (const handle of [0, 1]) {
    await peer.attachReceiver(handle, address);
    peer.credit(handle, 0, 3);
    await receiveNumbers(peer, 3);
  }
  peer.send(settlement(2 ** 32 - 1000, 0, { kind: 'accepted' }));
  peer.send({ ...settlement(2, 3, { kind: 'accepted' }), settled: false });
  const answer = await peer.expect('disposition');
  assert.deepEqual([answer.role, answer.first, answer.last, answer.settled], [false, 2, 3, true]);
  for (const handle of [0, 1]) {
    peer.send({ kind: 'detach', handle, closed: true });
    await peer.expect('detach');
  }
  await peer.attachReceiver(0, address);
  peer.credit(0, 0, 10, { drain: true });
  assert.deepEqual(await receiveNumbers(peer, 3), [1, 4, 5]);
  await peer.expect('flow');
});

test('amqp 1.0: a settlement without an outcome releases, and so does the end of the session', async (context) => {
  const address = await filledQueue(context, 1);
  const peer = await RawPeer.open(context);
  await peer.attachReceiver(0, address);
  peer.credit(0, 0, 2);
  await peer.receive();
  peer.send(settlement(0, 0));
  assert.equal(rhea.message.decode((await peer.receive()).payload).first_acquirer, false);
  peer.send({ kind: 'end' });
  await peer.expect('end');
  peer.send(BEGIN);
  peer.nextIncomingId = (await peer.expect('begin')).nextOutgoingId;
  await peer.attachReceiver(0, address);
  peer.credit(0, 0, 1);
  assert.deepEqual(await receiveNumbers(peer, 1), [0]);
});

test("amqp 1.0: a large message is split to the client's frame size, and waits for the session's window", async (context) => {
  const address = await filledQueue(context, 0);
  const peer = await RawPeer.open(context, { maxFrameSize: 512 }, 3);
  const message = dataOf(randomBytes(300_000));
  await peer.attachSender(0, address);
  peer.transfer(0, message.subarray(0, 1), { more: true });
  for (let at = 1; at < message.length; at += 100_000)
    peer.send({ kind: 'transfer', handle: 0, more: true }, message.subarray(at, at + 100_000));
  peer.send({ kind: 'transfer', handle: 0 });
  assert.equal(toComposite((await peer.expect('disposition')).state)?.kind, 'accepted');

  await peer.attachReceiver(1, address);
  peer.credit(1, 0, 2, { incomingWindow: 3, drain: true });
  const parts = [await peer.next(), await peer.next(), await peer.next()].map(({ payload }) => payload);
  peer.send({ kind: 'detach', handle: 0, closed: true });
  await peer.expect('detach');
  peer.flow();
  assert.deepEqual(Buffer.concat([...parts, (await peer.receive()).payload]).subarray(-message.length), message);
  assert.equal(peer.countIn(await peer.expect('flow')), 2);
  assert.ok(peer.frameBytesMax <= 512);
});

test('amqp 1.0: the frames of two links interleave, and an aborted message leaves nothing', async (context) => {
  const address = await filledQueue(context, 0);
  const peer = await RawPeer.open(context);
  for (const handle of [0, 1]) await peer.attachSender(handle, address);
  peer.transfer(0, dataOf('1').subarray(0, 3), { more: true });
  peer.transfer(1, dataOf('2').subarray(0, 3), { more: true });
  peer.send({ kind: 'transfer', handle: 0, aborted: true });
  peer.send({ kind: 'transfer', handle: 1 }, dataOf('2').subarray(3));
  assert.equal((await peer.expect('disposition')).first, 1);
  assert.equal((await peer.publish(0, dataOf('3')))?.kind, 'accepted');
  await peer.attachReceiver(2, address);
  peer.credit(2, 0, 5, { drain: true });
  assert.deepEqual(await receiveNumbers(peer, 2), [2, 3]);
  await peer.expect('flow');
});

test('amqp 1.0: the bare message and the footer come out byte for byte', async (context) => {
  const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
  const wideProperties = hex('00 800000000000000073 d0 0000000b 00000002 b100000001 69 40');
  const applicationProperties = hex('005374 d1 0000000c 00000002 a1016b 7100000001');
  const bodies = ['005375 b000000001 78', '005375 a000', '005375 a00178 005375 a00179', '005376 c0020141 005376 45', '005377 e0020340'];
  const address = await filledQueue(context, 0);
  const peer = await RawPeer.open(context);
  await peer.attachSender(0, address);
  await peer.attachReceiver(1, address);
  const outer = bytesOf(
    fromComposite({ kind: 'header', durable: true }),
    section('deliveryAnnotations', mapValue(pairsOf('symbol', { 'x-hop': NULL }))),
  );
  for (const [at, body] of bodies.entries()) {
    const bare = Buffer.concat([wideProperties, applicationProperties, hex(body), hex('005378 c1 07 02 a303782d66 41')]);
    await peer.publish(0, Buffer.concat([outer, bare]));
    peer.credit(1, at, 1);
    const { payload } = await peer.receive();
    assert.deepEqual(payload.subarray(-bare.length), bare);
    assert.ok(!payload.includes('x-hop'));
  }
});

test('amqp 1.0: a message that breaks the rules is rejected, and its link ends after the earlier outcomes', async (context) => {
  const annotated = (key: string): Buffer =>
    Buffer.concat([bytesOf(section('messageAnnotations', mapValue(pairsOf('symbol', { [key]: stringValue('a') })))), dataOf('')]);
  const peer = await RawPeer.open(context);
  const address = await filledQueue(context, 0);
  for (const payload of [Buffer.of(1, 2), bytesOf(fromComposite({ kind: 'properties' })), annotated('plain'), annotated('x-cc')]) {
    await peer.attachSender(0, address);
    const ids = [peer.transfer(0, dataOf('good')), peer.transfer(0, payload)];
    peer.transfer(0, dataOf('ignored'));
    const dispositions = [await peer.expect('disposition'), await peer.expect('disposition')].sort((a, b) => a.first - b.first);
    assert.deepEqual(
      dispositions.map(({ first, state }) => [first, toComposite(state)?.kind]),
      [
        [ids[0], 'accepted'],
        [ids[1], 'rejected'],
      ],
    );
    assert.equal(conditionOf(await peer.expect('detach')), 'amqp:decode-error');
    peer.send({ kind: 'detach', handle: 0, closed: true });
  }
});

test('amqp 1.0: a message over the size limit of either end detaches the link, and a queued one stays', async (context) => {
  const address = await filledQueue(context, 1);
  const peer = await RawPeer.open(context);
  await peer.attachReceiver(0, address, { maxMessageSize: 10n });
  peer.credit(0, 0, 1);
  assert.equal(conditionOf(await peer.expect('detach')), 'amqp:link:message-size-exceeded');
  await peer.attachSender(1, address);
  peer.transfer(1, Buffer.alloc(0), { more: true });
  for (let i = 0; i < 130; i += 1) peer.send({ kind: 'transfer', handle: 1, more: true }, Buffer.alloc(130_000));
  assert.equal(conditionOf(await peer.skipTo('detach')), 'amqp:link:message-size-exceeded');
  await peer.attachReceiver(2, address);
  peer.credit(2, 0, 1);
  assert.deepEqual(await receiveNumbers(peer, 1), [0]);
});

test('amqp 1.0: a consumer timeout releases the messages, and the link goes on once the client has settled them', async (context) => {
  const address = await filledQueue(context, 1, { 'x-queue-type': 'quorum' });
  const peer = await RawPeer.open(context);
  peer.send({
    ...receiverAttach(0, address),
    properties: pairsOf('symbol', { 'rabbitmq:consumer-timeout': { type: 'uint', value: 100 } }),
  });
  await peer.expect('attach');
  peer.credit(0, 0, 2);
  const { deliveryId } = await peer.receive();
  const { role, first, state } = await peer.expect('disposition');
  assert.deepEqual([role, first, toComposite(state)?.kind], [false, deliveryId, 'released']);
  peer.send(settlement(deliveryId, deliveryId, { kind: 'accepted' }));
  assert.deepEqual(await receiveNumbers(peer, 1), [0]);
});

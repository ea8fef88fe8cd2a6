import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Composite, fromComposite } from '../../../../src/protocols/amqp/standard/codec/composites.js';
import { AMQP_HEADER, SASL_HEADER } from '../../../../src/protocols/amqp/standard/codec/frames.js';
import { hasSymbol, lookUp, textIn } from '../../../../src/protocols/amqp/standard/codec/values.js';
import { amqpBroker } from '../broker.js';
import { BEGIN, dataOf, frameOf, OPEN, plainInit, receiverAttach, senderAttach } from './frames.js';
import { conditionOf, RawPeer, uniqueName } from './raw-peer.js';

test('amqp 1.0: open names the broker, its capabilities and its limits', async (context) => {
  const peer = await RawPeer.login(context);
  peer.send({ ...OPEN, hostname: 'vhost:/', maxFrameSize: 512 });
  const open = await peer.expect('open');
  assert.deepEqual(peer.headers, ['3 1 0 0', '0 1 0 0']);
  assert.deepEqual([open.maxFrameSize, open.channelMax, open.idleTimeOut], [131_072, 63, 30_000]);
  assert.ok(hasSymbol(open.offeredCapabilities, 'ANONYMOUS-RELAY') && hasSymbol(open.offeredCapabilities, 'LINK_PAIR_V1_0'));
  assert.equal(textIn(lookUp(open.properties, 'product')), 'RabbitMQ');
  assert.match(textIn(lookUp(open.properties, 'version')) ?? '', /^4\./);
  assert.ok(textIn(lookUp(open.properties, 'node')));
  peer.send(BEGIN, undefined, 63);
  const begin = await peer.expect('begin');
  assert.deepEqual([begin.remoteChannel, begin.nextOutgoingId, begin.incomingWindow, begin.handleMax], [63, 2 ** 32 - 4, 400, 255]);
  peer.send({ kind: 'close' });
  assert.equal((await peer.expect('close')).error, undefined);
  await peer.closed;
});

test('amqp 1.0: a client may send everything at once, or byte by byte, with empty frames between', async (context) => {
  const frames = [OPEN, null, BEGIN, null, senderAttach(0, '/exchanges/amq.fanout')].map((each) => frameOf(each));
  const transfer = frameOf({ kind: 'transfer', handle: 0, deliveryId: 0, deliveryTag: Buffer.of(1), messageFormat: 0 }, dataOf('x'));
  const bytes = Buffer.concat([SASL_HEADER, frameOf(plainInit('guest', 'guest')), AMQP_HEADER, ...frames, transfer]);
  for (const step of [bytes.length, 1]) {
    const peer = await RawPeer.connect(context);
    for (let at = 0; at < bytes.length; at += step)
      await new Promise((resolve) => peer.socket.write(bytes.subarray(at, at + step), resolve));
    assert.equal((await peer.skipTo('disposition')).first, 0);
  }
});

test('amqp 1.0: PLAIN without an initial response gets an empty challenge', async (context) => {
  const peer = await RawPeer.connect(context);
  peer.socket.write(SASL_HEADER);
  assert.ok(hasSymbol((await peer.expect('sasl-mechanisms')).saslServerMechanisms, 'PLAIN'));
  peer.send({ kind: 'sasl-init', mechanism: 'PLAIN' });
  assert.equal((await peer.expect('sasl-challenge')).challenge.length, 0);
  peer.send({ kind: 'sasl-response', response: Buffer.from('\0guest\0guest') });
  assert.equal((await peer.expect('sasl-outcome')).code, 0);
});

test('amqp 1.0: an anonymous client needs no SASL', async (context) => {
  const peer = await RawPeer.connect(context);
  peer.socket.write(Buffer.concat([AMQP_HEADER, frameOf(OPEN), frameOf(BEGIN)]));
  await peer.expect('open');
  await peer.expect('begin');
  assert.deepEqual(peer.headers, ['0 1 0 0']);
});

test('amqp 1.0: a wrong password gets the outcome auth late, and what follows it is not served', async (context) => {
  const peer = await RawPeer.connect(context);
  const startMs = performance.now();
  peer.socket.write(Buffer.concat([SASL_HEADER, frameOf(plainInit('guest', 'wrong')), AMQP_HEADER, frameOf(OPEN)]));
  assert.equal((await peer.skipTo('sasl-outcome')).code, 1);
  assert.ok(performance.now() - startMs >= 2900);
  assert.equal(await peer.nextOrEnd(), null);
});

test('amqp 1.0: without anonymous clients, one that leaves SASL out gets the header of SASL and nothing else', async (context) => {
  const peer = await RawPeer.connect(context, (await amqpBroker('auth.anonymous=false')).port);
  peer.socket.write(Buffer.concat([AMQP_HEADER, frameOf(OPEN)]));
  assert.equal(await peer.nextOrEnd(), null);
  assert.deepEqual([peer.headers, peer.hasTimedOut], [['3 1 0 0'], false]);
});

test('amqp 1.0: an open that cannot be granted gets an open and a close with the reason', async (context) => {
  const cases: [Partial<Composite<'open'>>, string][] = [
    [{ hostname: 'vhost:nowhere' }, 'amqp:not-allowed'],
    [{ maxFrameSize: 511 }, 'amqp:frame-size-too-small'],
    [{ idleTimeOut: 999 }, 'amqp:not-allowed'],
  ];
  for (const [fields, condition] of cases) {
    const peer = await RawPeer.login(context);
    peer.send({ ...OPEN, ...fields });
    assert.equal(lookUp((await peer.expect('open')).properties, 'amqp:connection-establishment-failed')?.value, true);
    assert.equal(conditionOf(await peer.expect('close')), condition);
    await peer.closed;
  }
});

test('amqp 1.0: a long frame before the login ends the connection as soon as its size is known', async (context) => {
  // The handshake's timeout would close the connection too, so it is longer than the test may take.
  const peer = await RawPeer.connect(context, (await amqpBroker('amqp.handshake_timeout=10m')).port);
  peer.socket.write(Buffer.concat([SASL_HEADER, Buffer.from('0000200102010000', 'hex')]));
  await peer.closed;
});

test('amqp 1.0: the broker sends empty frames as asked, and closes a silent connection', async (context) => {
  const peer = await RawPeer.open(context, { idleTimeOut: 1000 }, 10, (await amqpBroker('amqp.heartbeat=2s')).port);
  assert.equal(conditionOf(await peer.expect('close')), 'amqp:resource-limit-exceeded');
  assert.ok(peer.emptyFrames >= 1);
});

test('amqp 1.0: malformed and misplaced frames close the connection with their reason', async (context) => {
  const cases: [Buffer, string][] = [
    [Buffer.from('0002000102000000', 'hex'), 'amqp:connection:framing-error'],
    [Buffer.from('0000000402000000', 'hex'), 'amqp:connection:framing-error'],
    [Buffer.from('0000000902000000ff', 'hex'), 'amqp:decode-error'],
    [Buffer.from('0000000c0200000000531245', 'hex'), 'amqp:decode-error'],
    [frameOf(plainInit('guest', 'guest')), 'amqp:connection:framing-error'],
    [frameOf(BEGIN, undefined, 64), 'amqp:connection:framing-error'],
    [frameOf(senderAttach(256, undefined)), 'amqp:connection:framing-error'],
    [frameOf(BEGIN), 'amqp:illegal-state'],
    [frameOf(OPEN), 'amqp:illegal-state'],
    [frameOf({ kind: 'end' }, undefined, 5), 'amqp:illegal-state'],
  ];
  for (const [bytes, condition] of cases) {
    const peer = await RawPeer.open(context);
    peer.socket.write(bytes);
    assert.equal(conditionOf(await peer.expect('close')), condition, bytes.toString('hex'));
    await peer.closed;
  }
});

test('amqp 1.0: an error of a session ends it alone, its further frames are ignored, and its channel is free again', async (context) => {
  const cases: [Composite, string][] = [
    [senderAttach(0, undefined), 'amqp:session:handle-in-use'],
    [{ kind: 'flow', incomingWindow: 1, nextOutgoingId: 0, outgoingWindow: 1, handle: 9, linkCredit: 1 }, 'amqp:session:unattached-handle'],
    [{ ...senderAttach(1, undefined), target: fromComposite({ kind: 'coordinator' }) }, 'amqp:not-implemented'],
    [{ ...senderAttach(1, undefined), incompleteUnsettled: true }, 'amqp:not-implemented'],
    [{ ...senderAttach(1, undefined), rcvSettleMode: 1 }, 'amqp:not-implemented'],
  ];
  const peer = await RawPeer.open(context);
  for (const [performative, condition] of cases) {
    await peer.attachSender(0, undefined);
    peer.send(performative);
    assert.equal(conditionOf(await peer.expect('end')), condition);
    peer.transfer(0, dataOf('late'));
    peer.send({ kind: 'end' });
    peer.send(BEGIN);
    await peer.expect('begin');
  }
});

test('amqp 1.0: a refused link gets a null terminus and a detach, and can be opened again under its name', async (context) => {
  const cases: [Composite<'attach'>, string][] = [
    [senderAttach(0, `/queues/${uniqueName()}`), 'amqp:not-found'],
    [senderAttach(0, `/exchanges/${uniqueName()}/key`), 'amqp:not-found'],
    [senderAttach(0, '/exchanges/amq.default/key'), 'amqp:invalid-field'],
    [senderAttach(0, '/exchanges/amq.topic/a/b'), 'amqp:invalid-field'],
    [senderAttach(0, '/queues/%ZZ'), 'amqp:invalid-field'],
    [senderAttach(0, `/exchanges/amq.topic/${'k'.repeat(256)}`), 'amqp:invalid-field'],
    [senderAttach(0, '/exchanges/amq.rabbitmq.trace'), 'amqp:unauthorized-access'],
    [receiverAttach(0, `/queues/${uniqueName()}`), 'amqp:not-found'],
    [receiverAttach(0, `/amq/queue/${uniqueName()}`), 'amqp:not-found'],
    [receiverAttach(0, `/exchange/${uniqueName()}/key`), 'amqp:not-found'],
    [receiverAttach(0, '/exchanges/amq.topic/key'), 'amqp:invalid-field'],
  ];
  const peer = await RawPeer.open(context, { maxFrameSize: 512 });
  for (const [attach, condition] of cases) {
    peer.send(attach);
    assert.equal((await peer.expect('attach'))[attach.role ? 'source' : 'target'], undefined);
    const detach = await peer.expect('detach');
    assert.deepEqual([detach.closed, conditionOf(detach)], [true, condition]);
    peer.credit(0, 0, 10);
    peer.send({ kind: 'detach', handle: 0, closed: true });
  }
  await peer.attachSender(0, '/exchanges/amq.direct');
});

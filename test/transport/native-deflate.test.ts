import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import type { CompressionLimits } from '../../src/transport/native/native-gate.js';
import { NativeTransport } from '../../src/transport/native/native-transport.js';
import { type ConnectionId, EVENT } from '../../src/transport/ports.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { GateRig, type GateRigOptions } from './gate-rig.js';
import { CONNECT, PINGREQ, publish, u16 } from './mqtt-bytes.js';
import { Probe } from './probe.js';
import { UNDER_TEST } from './under-test.js';
import { clientFrame } from './websocket/client-frame.js';
import { FRAME, payloadsOf, streamListeners, WireClient } from './wire-client.js';

skipFileIf(withoutOpenssl());

const MIB = 1 << 20;
const RESERVED_BYTES = 136 * 1024;
const RSV1 = 0x40;
const COMPRESSED = FRAME.binary | RSV1;
const TAIL = Buffer.of(0, 0, 0xff, 0xff);
const SYNC = { finishFlush: constants.Z_SYNC_FLUSH, windowBits: 12 };
const { WebSocket, WSS } = streamListeners();

function start(context: TestContext, listener: GateRigOptions, limits: Partial<CompressionLimits> = {}): { rig: GateRig; probe: Probe } {
  const rig = new GateRig({ ...listener, compression: () => ({ messageBytesMax: 16 * MIB, memoryBytesMax: 16 * MIB, ...limits }) });
  context.after(() => rig.close());
  return { rig, probe: new Probe(rig.transport) };
}

async function admitted(rig: GateRig): Promise<WireClient> {
  const client = await WireClient.open(rig);
  rig.transport.commands.admit(client.connection, 4, MIB);
  rig.transport.submit();
  return client;
}

/** @param earlier what the client has compressed before, to which the message may refer. */
function deflated(bytes: Buffer, earlier?: Buffer): Buffer {
  return deflateRawSync(bytes, earlier === undefined ? SYNC : { ...SYNC, dictionary: earlier }).subarray(0, -TAIL.length);
}

function outputOf(client: WireClient): Buffer {
  return inflateRawSync(Buffer.concat(payloadsOf(client.received, COMPRESSED).flatMap((payload) => [payload, TAIL])), SYNC);
}

async function expectInput(probe: Probe, connection: ConnectionId, expected: Buffer): Promise<void> {
  const length = (): number => probe.rowsOf(connection).reduce((sum, row) => sum + row.bytes.length, 0);
  await probe.until(() => length() >= expected.length, 'all input');
  assert.ok(Buffer.concat(probe.rowsOf(connection).map((row) => row.bytes)).equals(expected));
}

async function closeCodeOf(client: WireClient): Promise<number> {
  await eventually('the socket is closed', () => client.tcp.closed);
  return payloadsOf(client.received, FRAME.close)[0].readUInt16BE();
}

function packets(count: number, payload: Buffer): Buffer {
  return Buffer.concat(Array.from({ length: count }, () => publish({ topic: 't', payload })));
}

for (const [name, listener] of Object.entries({ WebSocket, WSS })) {
  test(`compressed ${name}: fragments, plain messages, final blocks and references arrive in order, however they are cut`, async (context) => {
    const { rig, probe } = start(context, listener);
    const packet = packets(1, randomBytes(300));
    const again = deflated(packet, packet);
    const wire = Buffer.concat([
      clientFrame(COMPRESSED, deflated(packet)),
      clientFrame(FRAME.binary, PINGREQ),
      clientFrame(FRAME.first | RSV1, again.subarray(0, 3)),
      clientFrame(FRAME.ping, Buffer.from('here')),
      clientFrame(FRAME.middle, again.subarray(3)),
      clientFrame(FRAME.last, Buffer.alloc(0)),
      clientFrame(COMPRESSED, Buffer.alloc(0)),
      clientFrame(COMPRESSED, Buffer.of(0)),
      clientFrame(COMPRESSED, Buffer.concat([deflateRawSync(packet), Buffer.of(0)])), // RFC 7692 §7.2.3.4.
      clientFrame(COMPRESSED, deflateRawSync(packet)),
      clientFrame(COMPRESSED, again),
    ]);
    for (const step of [1, 7, wire.length]) {
      const client = await admitted(rig);
      for (let at = 0; at < wire.length; at += step) {
        client.tcp.write(await client.encrypt(wire.subarray(at, at + step)));
        await new Promise(setImmediate);
      }
      await expectInput(probe, client.connection, Buffer.concat([packet, PINGREQ, packet, packet, packet, packet]));
      await eventually('the pong has arrived', () => client.received.length > 0);
      assert.deepEqual(payloadsOf(client.received, FRAME.pong), [Buffer.from('here')]);
    }
  });

  test(`compressed ${name}: one read that inflates to megabytes waits during a pause, and arrives whole before the close`, async (context) => {
    const { rig, probe } = start(context, listener);
    const client = await admitted(rig);
    const { transport } = rig;
    const bytes = Buffer.concat([packets(500, Buffer.alloc(2000)), packets(3, Buffer.alloc(900_000)), PINGREQ]);
    const message = deflated(bytes);
    assert.ok(message.length < 16_000);
    probe.onRow = ({ connection }): void => {
      if (connection === client.connection) transport.commands.pauseReading(connection);
    };
    client.tcp.write(await client.encrypt(Buffer.concat([clientFrame(COMPRESSED, message), clientFrame(FRAME.close, u16(1000))])));
    await probe.until(() => probe.rowsOf(client.connection).length > 0, 'the first packets');
    await probe.settle();
    assert.equal(Buffer.concat(probe.rowsOf(client.connection).map((row) => row.bytes)).length, 65 * 2006);
    probe.onRow = (): void => {};
    transport.commands.resumeReading(client.connection);
    transport.submit();
    await expectInput(probe, client.connection, bytes);
    assert.equal(await closeCodeOf(client), 1000);
  });

  test(`compressed ${name}: output that a stalled client has not read counts uncompressed, and then arrives whole`, async (context) => {
    const { rig, probe } = start(context, listener);
    const client = await admitted(rig);
    const { transport } = rig;
    const sent: Buffer[] = [];
    const send = (bytes: Buffer): void => {
      sent.push(bytes);
      transport.commands.sendCopy(client.connection, bytes);
      transport.submit();
    };
    client.tcp.pause();
    while (transport.outputBytesOf(client.connection) === 0) send(randomBytes(60_000));
    const waiting = transport.outputBytesOf(client.connection);
    send(Buffer.alloc(MIB));
    assert.equal(transport.outputBytesOf(client.connection), waiting + MIB);
    await probe.untilRow(client.connection, EVENT.congested);
    client.tcp.resume();
    await probe.untilRow(client.connection, EVENT.relieved);
    await eventually('the client has confirmed all', () => transport.sendProgressOf(client.connection).openBytes === 0);
    assert.equal(transport.sendProgressOf(client.connection).confirmedBytes, Buffer.concat(sent).length);
    transport.commands.close(client.connection, 20_000);
    transport.submit();
    assert.equal(await closeCodeOf(client), 1000);
    assert.ok(outputOf(client).equals(Buffer.concat(sent)));
  });

  test(`compressed ${name}: messages in close succession are joined, until time, input, their size or the close ends the wait`, async (context) => {
    const { rig, probe } = start(context, listener);
    const client = await admitted(rig);
    const { transport } = rig;
    const sent: Buffer[] = [];
    /** Returns the bytes that wait afterwards. */
    const send = (bytes: Buffer): number => {
      sent.push(bytes);
      transport.commands.sendCopy(client.connection, bytes);
      transport.submit();
      return transport.outputBytesOf(client.connection);
    };
    const reading = packets(1, randomBytes(100));
    // A pause of this thread between two messages makes the second one leave at once.
    const beginJoining = (): void => {
      for (let attempt = 0; attempt < 20; attempt += 1) if (send(reading) > 0) return;
      assert.fail('no message waits');
    };
    assert.equal(send(reading), 0);
    beginJoining();
    assert.equal(send(reading), 2 * reading.length);
    await eventually('the joined messages have arrived', () => outputOf(client).length === sent.length * reading.length);
    assert.equal(payloadsOf(client.received, COMPRESSED).length, sent.length - 1);

    beginJoining();
    assert.equal(send(packets(1, randomBytes(16_000))), 0);

    for (let count = 1; count <= 20; count += 1) {
      client.tcp.write(await client.encode(PINGREQ));
      await expectInput(probe, client.connection, Buffer.concat(Array(count).fill(PINGREQ)));
      assert.equal(send(reading), 0);
      beginJoining();
    }

    transport.commands.close(client.connection, 0);
    transport.submit();
    await eventually('the socket is closed', () => client.tcp.closed);
    assert.ok(outputOf(client).equals(Buffer.concat(sent)));
  });

  test(`compressed ${name}: both contexts and held input move to another shard, which releases the memory`, async (context) => {
    const { rig, probe } = start(context, listener, { memoryBytesMax: RESERVED_BYTES });
    Object.assign(rig.connectionOptions, { gated: true });
    const other = new Probe(NativeTransport.open(UNDER_TEST));
    context.after(() => other.transport.close());
    const greeting = randomBytes(200);
    const early = Buffer.concat([CONNECT, packets(400, Buffer.alloc(1000, 'a'))]);
    let token = 0;
    probe.onRow = ({ kind, connection, offset, length }): void => {
      if (kind === EVENT.frame) token = rig.transport.detach(connection, offset, length);
    };
    const client = await WireClient.open(rig, 'TLSv1.3', clientFrame(COMPRESSED, deflated(early)));
    await probe.until(() => token > 0, 'the detachment');
    assert.ok(other.transport instanceof NativeTransport);
    const moved = other.transport.attach(token, rig.connectionOptions);
    await other.untilRow(moved, EVENT.frame);
    other.transport.commands.admit(moved, 4, MIB);
    for (let count = 0; count < 2; count += 1) {
      other.transport.commands.sendCopy(moved, greeting);
      other.transport.submit();
    }
    const later = packets(1, Buffer.alloc(1000, 'a'));
    client.tcp.write(await client.encrypt(clientFrame(COMPRESSED, deflated(later, early.subarray(-4096)))));
    await expectInput(other, moved, Buffer.concat([early, later]));
    await eventually('both messages have arrived', () => payloadsOf(client.received, COMPRESSED).length === 2);
    assert.deepEqual(outputOf(client), Buffer.concat([greeting, greeting]));
    assert.ok(payloadsOf(client.received, COMPRESSED)[1].length < 10);

    assert.equal((await WireClient.open(rig)).isCompressed, false);
    assert.deepEqual(
      rig.log.records.map(({ event }) => event),
      ['websocket.uncompressed'],
    );
    client.tcp.destroy();
    await other.untilRow(moved, EVENT.closed);
    assert.equal((await WireClient.open(rig)).isCompressed, true);
  });
}

test('compressed WebSocket: each mistake of a client has its close code', async (context) => {
  const longest = packets(100, Buffer.alloc(994));
  const { rig, probe } = start(context, WebSocket, { messageBytesMax: longest.length });
  const mistakes: readonly (readonly [what: string, frames: Buffer[], code: number])[] = [
    ['one byte too many', [clientFrame(COMPRESSED, deflated(Buffer.concat([longest, PINGREQ.subarray(0, 1)])))], 1009],
    ['a reserved block type', [clientFrame(COMPRESSED, Buffer.of(0x07))], 1007],
    ['a compressed continuation', [clientFrame(FRAME.first, PINGREQ), clientFrame(FRAME.last | RSV1, PINGREQ)], 1002],
    ['a compressed ping', [clientFrame(FRAME.ping | RSV1, Buffer.of(0))], 1002],
    ['another reserved bit', [clientFrame(COMPRESSED | 0x20, deflated(PINGREQ))], 1002],
    ['compressed text', [clientFrame(FRAME.text | RSV1, deflated(PINGREQ))], 1003],
  ];
  for (const [what, frames, code] of mistakes) {
    const client = await admitted(rig);
    client.tcp.write(Buffer.concat([clientFrame(COMPRESSED, deflated(longest)), clientFrame(COMPRESSED, deflated(longest))]));
    await expectInput(probe, client.connection, Buffer.concat([longest, longest]));
    client.tcp.write(Buffer.concat(frames));
    assert.equal(await closeCodeOf(client), code, what);
  }
});

test('compressed WebSocket: a client that is declined for lack of memory is served without compression', async (context) => {
  const { rig, probe } = start(context, WebSocket, { memoryBytesMax: RESERVED_BYTES - 1 });
  const client = await admitted(rig);
  probe.onRow = ({ kind, connection }): void => {
    if (kind === EVENT.ping) rig.transport.commands.sendCopy(connection, PINGREQ);
  };
  client.tcp.write(clientFrame(FRAME.binary, PINGREQ));
  await eventually('the response has arrived', () => client.received.length > 0);
  assert.deepEqual(client.received, Buffer.concat([Buffer.of(FRAME.binary, 2), PINGREQ]));
  client.tcp.write(clientFrame(COMPRESSED, deflated(PINGREQ)));
  assert.equal(await closeCodeOf(client), 1002);
});

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { CLOSE, COUNTER, type ConnectionOptions, EVENT, FRAMING } from '../../src/transport/ports.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { GateRig, type GateRigOptions, STEP_TIMEOUT_MS } from './gate-rig.js';
import { CONNECT, PINGREQ, publish, u16 } from './mqtt-bytes.js';
import { Probe } from './probe.js';
import { clientFrame } from './websocket/client-frame.js';
import { FRAME, payloadsOf, streamListeners, UPGRADE_REQUEST, WireClient } from './wire-client.js';

skipFileIf(withoutOpenssl());

const MIB = 1 << 20;
const LISTENERS = streamListeners();

const LAST_FRAMES: readonly (readonly [what: string, bytes: Buffer, code: number])[] = [
  ['a close frame', clientFrame(FRAME.close, u16(1000)), 1000],
  ['a close frame without a code', clientFrame(FRAME.close, Buffer.alloc(0)), 1000],
  ['a close frame with half a code', clientFrame(FRAME.close, Buffer.of(3)), 1002],
  ['text', clientFrame(FRAME.text, PINGREQ), 1003],
  ['no mask', Buffer.of(FRAME.binary, 2, 0xc0, 0), 1002],
  ['a reserved bit', clientFrame(FRAME.binary | 0x40, PINGREQ), 1002],
  ['a reserved opcode', clientFrame(0x83, PINGREQ), 1002],
  ['a continuation without a message', clientFrame(FRAME.last, PINGREQ), 1002],
  ['a message within a message', clientFrame(FRAME.first, Buffer.alloc(0)), 1002],
  ['a fragmented ping', clientFrame(0x09, PINGREQ), 1002],
  ['a long ping', clientFrame(FRAME.ping, Buffer.alloc(126)), 1002],
  ['a length with its highest bit', Buffer.from('82ff800000000000000200000000', 'hex'), 1002],
];

function start(context: TestContext, listener: GateRigOptions, options: Partial<ConnectionOptions> = {}): { rig: GateRig; probe: Probe } {
  const rig = new GateRig(listener);
  context.after(() => rig.close());
  Object.assign(rig.connectionOptions, options);
  return { rig, probe: new Probe(rig.transport) };
}

function inputOf(probe: Probe, { connection }: WireClient): Buffer {
  return Buffer.concat(probe.rowsOf(connection).map((row) => row.bytes));
}

for (const [name, listener] of Object.entries(LISTENERS)) {
  test(`native ${name}: long and short frames arrive whole when records, reads and frames end at different places`, async (context) => {
    const { rig, probe } = start(context, listener);
    const lengths = [16_370, 1, 16_384, 40_000, 0, 131_072, 17_000, 300_000, 5];
    const bytes = Buffer.concat(lengths.map((length) => publish({ topic: 't', payload: randomBytes(length) })));
    for (const step of [1499, 16_405, 70_001, MIB]) {
      const client = await WireClient.open(rig);
      rig.transport.commands.admit(client.connection, 4, MIB);
      rig.transport.submit();
      const wire = await client.encode(bytes);
      for (let at = 0; at < wire.length; at += step) {
        client.tcp.write(wire.subarray(at, at + step));
        await new Promise(setImmediate);
      }
      await probe.until(() => inputOf(probe, client).length >= bytes.length, `all frames in pieces of ${step} bytes`);
      assert.ok(inputOf(probe, client).equals(bytes));
    }
  });

  test(`native ${name}: packets behind CONNECT wait for the admission without turns, though the client has left`, async (context) => {
    const { rig, probe } = start(context, listener, { gated: true });
    const { transport } = rig;
    const client = await WireClient.open(rig);
    const bytes = Buffer.concat([CONNECT, publish({ topic: 't' })]);
    const wire = [await client.encode(bytes)];
    if (listener.hasWebSocket) wire.push(await client.encrypt(clientFrame(FRAME.close, u16(1000))));
    client.tcp.end(Buffer.concat(wire));
    await probe.untilRow(client.connection, EVENT.frame);
    const turns = transport.counters[COUNTER.turns];
    for (let i = 0; i < 50; i += 1) await new Promise(setImmediate);
    assert.ok(transport.counters[COUNTER.turns] - turns < 5, 'the loop does not spin');
    assert.deepEqual(inputOf(probe, client), CONNECT);
    transport.commands.admit(client.connection, 4, MIB);
    transport.submit();
    assert.equal((await probe.untilRow(client.connection, EVENT.closed)).number, CLOSE.byPeer);
    assert.deepEqual(inputOf(probe, client), bytes);
  });

  if (!listener.hasWebSocket) continue;

  test(`native ${name}: a close or an invalid frame gets its code, and only the data before it is delivered`, async (context) => {
    const { rig, probe } = start(context, listener, { framing: FRAMING.raw });
    for (const [what, last, code] of LAST_FRAMES) {
      const bytes = Buffer.concat([clientFrame(FRAME.binary, CONNECT), last, clientFrame(FRAME.binary, PINGREQ)]);
      for (const isWithRequest of [false, true]) {
        const client = await WireClient.open(rig, 'TLSv1.3', isWithRequest ? bytes : undefined);
        if (!isWithRequest) client.tcp.write(await client.encrypt(bytes));
        assert.equal((await probe.untilRow(client.connection, EVENT.closed)).number, code === 1000 ? CLOSE.byPeer : CLOSE.error, what);
        await eventually('the socket is closed', () => client.tcp.closed);
        assert.deepEqual(payloadsOf(client.received, FRAME.close), [u16(code)], what);
        assert.deepEqual(inputOf(probe, client), CONNECT, what);
      }
    }
  });

  test(`native ${name}: pings do not pile up pongs in a full socket, and the last pong comes between two frames`, async (context) => {
    const { rig, probe } = start(context, listener, { framing: FRAMING.raw, outputBytesMax: 64 * MIB });
    const { transport } = rig;
    const client = await WireClient.open(rig);
    client.tcp.pause();
    const sent: Buffer[] = [];
    while (transport.outputBytesOf(client.connection) < 4 * MIB) {
      sent.push(randomBytes(MIB));
      transport.commands.sendCopy(client.connection, sent[sent.length - 1]);
      transport.submit();
    }
    for (let ping = 1; ping <= 50; ping += 1) {
      client.tcp.write(await client.encrypt(Buffer.concat([clientFrame(FRAME.ping, u16(ping)), clientFrame(FRAME.binary, Buffer.of(0))])));
      await probe.untilRow(client.connection, EVENT.frame, ping);
    }
    transport.commands.close(client.connection, 60_000);
    transport.submit();
    client.tcp.resume();
    await eventually('the socket is closed', () => client.tcp.closed);
    const { received } = client;
    assert.ok(Buffer.concat(payloadsOf(received, FRAME.binary)).equals(Buffer.concat(sent)));
    const pongs = payloadsOf(received, FRAME.pong);
    assert.ok(pongs.length < 25);
    assert.deepEqual(pongs.at(-1), u16(50));
    assert.deepEqual(payloadsOf(received, FRAME.close), [u16(1000)]);
  });
}

test('native WebSocket: broken, long and slow requests are logged, and closed though their clients stay', async (context) => {
  const { rig } = start(context, LISTENERS.WebSocket);
  for (const [request, status] of [
    [CONNECT, 400],
    [`GET / HTTP/1.1\r\nCookie: ${'c'.repeat(100_000)}`, 431],
  ] as const) {
    const socket = await rig.connect(true);
    socket.write(request);
    await eventually('the response has arrived', () => socket.readableLength > 0);
    assert.ok(String(socket.read()).startsWith(`HTTP/1.1 ${status} `));
  }
  (await rig.connect()).write(UPGRADE_REQUEST.subarray(0, -1));
  assert.equal(rig.arriving, 3);
  rig.pass(STEP_TIMEOUT_MS - 1);
  assert.equal(rig.arriving, 1);
  rig.pass(1);
  assert.equal(rig.arriving, 0);
  assert.match(
    rig.log.records.map(({ sentence }) => sentence).join('\n'),
    /does not speak HTTP\n.*are longer.*\n.*did not arrive in time$/,
  );
  assert.ok(rig.log.records.every(({ fields }) => fields.address === '127.0.0.1'));
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { HANDSHAKE_FAILURE } from '../../../src/telemetry/metrics/way-in.js';
import { HEADER_MS_MAX } from '../../../src/transport/proxy-gate.js';
import { CATCH_UP_MS, CROWD_MIN, STALLED_MS_MIN } from '../../../src/transport/tls/handshake-queue.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { type GateRigOptions, STEP_TIMEOUT_MS, TLS_ENGINES } from '../gate-rig.js';
import { CONNECT } from '../mqtt-bytes.js';
import { clientHello, streamListeners } from '../wire-client.js';
import { EchoGate, expectEcho } from './echo-gate.js';

skipFileIf(withoutOpenssl());

const LISTENER = streamListeners().TLS;
const HELLO = await clientHello();
const EMPTY_HELLO = Buffer.from('160301000401000000', 'hex');
const PROXY_HEADER = Buffer.from('PROXY TCP4 192.0.2.7 192.0.2.1 4711 8883\r\n');

/** Runs the body for each engine. No socket may be left in the gate afterwards. */
function scene(title: string, options: Partial<GateRigOptions>, body: (gate: EchoGate) => Promise<void>): void {
  for (const engine of TLS_ENGINES) {
    test(`${engine} TLS: ${title}`, async (context) => {
      const gate = new EchoGate(context, { ...LISTENER, ...options, engine });
      await body(gate);
      await untilEmpty(gate);
    });
  }
}

function untilEmpty(gate: EchoGate, ...clients: Socket[]): Promise<void> {
  return eventually('all sockets are gone', () => gate.arriving === 0 && gate.gate.waiting === 0 && clients.every(({ closed }) => closed));
}

/** Returns when the gate has had the chance to read the bytes. */
async function send(gate: EchoGate, bytes: Buffer | string): Promise<Socket> {
  const socket = (await gate.connect()).resume();
  await new Promise((resolve) => socket.write(bytes, resolve));
  for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
  return socket;
}

/** Returns a client that has the broker's first answer, and never goes on. */
async function stall(gate: EchoGate): Promise<Socket> {
  const socket = await send(gate, HELLO);
  await eventually('the broker has answered', () => socket.bytesRead > 0);
  return socket;
}

/** Begins a handshake whose client reads the broker's answer only when the returned function is called. */
async function beginLateClient(gate: EchoGate): Promise<() => Promise<unknown>> {
  const [tcp, readable] = [await gate.connect(), new PassThrough()];
  const stream = Duplex.from({ readable, writable: tcp } as never);
  const client = connect({ socket: stream, ca: [], rejectUnauthorized: false }).on('error', () => {});
  await eventually('the broker has answered', () => tcp.bytesRead > 0);
  return () => {
    tcp.pipe(readable);
    return expectEcho(client);
  };
}

scene('broken handshakes are closed at once, and logged with their cause and address', {}, async (gate) => {
  const unknownAuthorityAlert = Buffer.from('15030300020230', 'hex');
  const hugeHello = Buffer.from('160301000401ffffff', 'hex');
  for (const bytes of ['GET / HTTP/1.1\r\n\r\n', CONNECT, EMPTY_HELLO, hugeHello]) await untilEmpty(gate, await send(gate, bytes));
  const doubter = await stall(gate);
  doubter.write(unknownAuthorityAlert);
  await untilEmpty(gate, doubter);
  assert.deepEqual(gate.reasons, ['not-tls', 'not-tls', 'other', 'other', 'refused-by-client']);
  assert.deepEqual(gate.log.records[0], {
    level: 'warn',
    event: 'tls.handshake-failed',
    sentence: 'a TLS handshake failed: the client does not speak TLS (http request)',
    fields: { reason: 'not-tls', address: '127.0.0.1' },
  });
  await gate.visit();
});

scene('silent, trickling and stalled handshakes end at their deadline, and finished ones stay', {}, async (gate) => {
  const slow = [await send(gate, ''), await send(gate, HELLO.subarray(0, 20)), await stall(gate)];
  const { socket } = await gate.visit();
  gate.pass(STEP_TIMEOUT_MS - 1);
  slow[1].write(HELLO.subarray(20, 40));
  await expectEcho(socket);
  assert.equal(gate.gate.waiting, 3);
  gate.pass(1);
  await untilEmpty(gate, ...slow);
  assert.deepEqual(
    gate.log.records.map(({ fields }) => fields),
    slow.map(() => ({ reason: 'timeout', address: '127.0.0.1' })),
  );
  await expectEcho(socket);
});

scene('abandoned handshakes free their place at once, and health checks are not logged', { tls: { handshakesMax: 1 } }, async (gate) => {
  await untilEmpty(gate, (await send(gate, '')).end());
  await untilEmpty(gate, (await send(gate, HELLO.subarray(0, 20))).end());
  await untilEmpty(gate, (await stall(gate)).end());
  const running = await stall(gate);
  const queued = (await send(gate, HELLO)).end();
  await once(queued, 'finish');
  await untilEmpty(gate, running.resetAndDestroy(), queued);
  assert.equal(gate.counts[HANDSHAKE_FAILURE.closed], 5);
  assert.deepEqual(gate.reasons, ['closed', 'closed', 'closed', 'closed']);
  assert.ok(gate.log.records.every(({ fields }) => fields.address === '127.0.0.1'));
  await gate.visit();
});

scene(
  'silent sockets delay no handshake, and the oldest makes room in a full queue',
  { tls: { handshakesMax: 1, waitingMax: 3 } },
  async (gate) => {
    const silent = [await send(gate, ''), await gate.connect()];
    await gate.visit();
    silent.push(await gate.connect());
    await gate.visit();
    await eventually('the oldest socket is closed', () => silent[0].closed);
    for (const socket of silent.slice(1)) await gate.visit({}, socket);
    assert.deepEqual(gate.reasons, ['too-many']);
    assert.equal(gate.counts[HANDSHAKE_FAILURE.closed], 0);
  },
);

scene('handshakes that wait for their clients take no place from others', { tls: { handshakesMax: 1 } }, async (gate) => {
  const slow = [await stall(gate), await send(gate, HELLO.subarray(0, 20)), await stall(gate)];
  await gate.visit();
  assert.equal(gate.gate.waiting, 3);
  assert.deepEqual(gate.reasons, []);
  for (const socket of slow) socket.end();
});

scene(
  'a handshake beyond the limit of stalled ones waits until the oldest is old enough to make room, and one beyond the queue is refused',
  { tls: { stalledMax: 2, waitingMax: 1 } },
  async (gate) => {
    const [oldest, younger] = [await stall(gate), await stall(gate)];
    await eventually('the queue has noted when each began to wait', () => gate.gate.stalled === 2);
    gate.pass(STALLED_MS_MIN - 1);
    const queued = await send(gate, HELLO);
    const refused = await send(gate, '');
    await eventually('the fourth socket is closed', () => refused.closed);
    assert.deepEqual([queued.bytesRead, oldest.closed], [0, false]);
    gate.pass(1);
    await eventually('the queued handshake has begun', () => oldest.closed && queued.bytesRead > 0 && gate.reasons.length === 2);
    assert.deepEqual([gate.reasons, younger.closed], [['too-many', 'too-many'], false]);
    assert.match(gate.log.records[1].sentence, /waited longest/);
    for (const socket of [younger, queued]) socket.end();
  },
);

test('node TLS: stalled handshakes that all go on at once are answered over several turns', async (context) => {
  const gate = new EchoGate(context, { ...LISTENER, engine: 'node' });
  const sockets: Socket[] = [];
  while (sockets.length < 400) sockets.push(await send(gate, HELLO.subarray(0, 1)));
  await eventually('all handshakes have begun', () => gate.gate.stalled === sockets.length);
  for (const socket of sockets) socket.write(HELLO.subarray(1));
  const steps: number[] = [];
  for (let answered = 0; answered < sockets.length; answered += steps[steps.length - 1]) {
    await new Promise(setImmediate);
    steps.push(sockets.filter(({ bytesRead }) => bytesRead > 0).length - answered);
  }
  assert.ok(Math.max(...steps) <= 256, `${steps.filter((count) => count > 0)}`);
  await gate.visit();
});

scene('handshakes in a crowd keep the time that they did not need in the queue', {}, async (gate) => {
  const finishFirst = await beginLateClient(gate);
  const dead: Socket[] = [];
  while (dead.length < CROWD_MIN) dead.push(await stall(gate));
  const finishLast = await beginLateClient(gate);
  gate.pass(4 * STEP_TIMEOUT_MS - 1);
  await finishFirst();
  await finishLast();
  assert.equal(gate.gate.waiting, CROWD_MIN);
  gate.pass(1);
  await untilEmpty(gate, ...dead);
});

scene('no stalled handshake is closed to make room while late clients catch up', { tls: { stalledMax: 2 } }, async (gate) => {
  const [finish, dead] = [await beginLateClient(gate), await stall(gate)];
  await eventually('both wait for their clients', () => gate.gate.stalled === 2);
  gate.pass(STALLED_MS_MIN);
  await finish();
  const next = await stall(gate);
  await eventually('the next one waits for its client', () => gate.gate.stalled === 2);
  const queued = await send(gate, HELLO);
  gate.pass(CATCH_UP_MS - 1);
  assert.deepEqual([queued.bytesRead, gate.gate.waiting, gate.reasons], [0, 3, []]);
  gate.pass(1);
  await eventually('the queued handshake has begun', () => dead.closed && queued.bytesRead > 0);
  for (const socket of [next, queued]) socket.end();
});

scene('a late client does not protect a handshake that has waited much longer', { tls: { stalledMax: 2 } }, async (gate) => {
  const dead = await stall(gate);
  await eventually('the first waits for its client', () => gate.gate.stalled === 1);
  gate.pass(STALLED_MS_MIN);
  const finish = await beginLateClient(gate);
  await eventually('both wait for their clients', () => gate.gate.stalled === 2);
  gate.pass(STALLED_MS_MIN);
  await finish();
  const next = [await stall(gate)];
  await eventually('the next one waits for its client', () => gate.gate.stalled === 2);
  next.push(await stall(gate));
  await eventually('the oldest has made room', () => dead.closed);
  for (const socket of next) socket.end();
});

scene('a client waits up to three timeouts for its turn', { tls: { handshakesMax: 0 } }, async (gate) => {
  const client = await send(gate, HELLO);
  gate.pass(3 * STEP_TIMEOUT_MS - 1);
  assert.equal(gate.gate.waiting, 1);
  gate.pass(1);
  await untilEmpty(gate, client);
  assert.equal(client.bytesRead, 0);
  assert.equal(gate.log.records.filter(({ sentence }) => sentence.includes('waiting for its turn')).length, 1);
});

scene('a flood of failures is counted whole, takes five lines a minute, and hides no other cause', {}, async (gate) => {
  for (let i = 0; i < 20; i += 1) await untilEmpty(gate, await send(gate, CONNECT));
  await untilEmpty(gate, await send(gate, EMPTY_HELLO));
  assert.equal(gate.counts[HANDSHAKE_FAILURE['not-tls']], 20);
  assert.deepEqual(gate.reasons, [...Array(5).fill('not-tls'), 'other']);
  gate.pass(60_000);
  await untilEmpty(gate, await send(gate, CONNECT));
  assert.deepEqual(gate.log.records[6].fields, { reason: 'not-tls', address: '127.0.0.1', suppressed: 15 });
});

scene("behind a PROXY header the connection and the log have the client's address", { proxies: ['127.0.0.1'] }, async (gate) => {
  const tcp = await gate.connect();
  for (const byte of PROXY_HEADER) {
    tcp.write(Buffer.of(byte));
    await new Promise(setImmediate);
  }
  const { peer } = await gate.visit({}, tcp);
  assert.deepEqual([peer.address, peer.port], ['192.0.2.7', 4711]);
  await untilEmpty(gate, (await gate.connect()).resume().end(PROXY_HEADER));
  await untilEmpty(gate, await send(gate, Buffer.concat([PROXY_HEADER, CONNECT])));
  await untilEmpty(gate, await send(gate, HELLO));
  const slow = await send(gate, 'PROXY TCP4');
  gate.pass(HEADER_MS_MAX);
  await untilEmpty(gate, slow);
  assert.deepEqual(
    gate.log.records.map(({ event, fields }) => `${event} ${fields.reason} ${fields.address}`),
    ['tls.handshake-failed not-tls 192.0.2.7', 'proxy.refused malformed 127.0.0.1', 'proxy.refused timeout 127.0.0.1'],
  );
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { Handshake } from '../../../../src/runtime/cluster/hub/handshake.js';
import { headOf, PacketReader } from '../../../../src/runtime/cluster/hub/link-format.js';
import { GUESTS_MAX } from '../../../../src/runtime/cluster/hub/mesh.js';
import { readPeerFiles } from '../../../../src/runtime/core/tls/read-material.js';
import { crc32c } from '../../../../src/wire/crc32c.js';
import { withoutOpenssl } from '../../../harness/requirements.js';
import { eventually } from '../../../resilience/deadline.js';
import { TestAuthority } from '../../test-authority.js';
import { frameOf, planOf, startPair, TestHub, TOKEN } from './hub-rig.js';

const SECOND_OF_TWO = planOf(2, ['', '']);

function onWire(packet: Uint8Array): Buffer {
  return Buffer.concat([headOf(packet), packet]);
}

test('hub: packets are read alike wherever the stream is cut', () => {
  const packets = [frameOf(0, 1), frameOf(0, 2, 100)];
  const stream = Buffer.concat([onWire(packets[0]), onWire(new Uint8Array(0)), onWire(packets[1])]);
  for (let cut = 0; cut <= stream.length; cut += 1) {
    const read: Buffer[] = [];
    const reader = new PacketReader((packet) => read.push(Buffer.from(packet)));
    reader.read(stream.subarray(0, cut));
    reader.read(stream.subarray(cut));
    assert.deepEqual(read, packets);
  }
  assert.equal(headOf(Buffer.from('123456789')).toString('hex', 0, 8), '09000000839206e3');
});

test('hub: a node without a token links with no other, not even one without a token', async (context) => {
  const two = await new TestHub(context, { metadata: {} }).start(SECOND_OF_TWO);
  const { outcome } = await two.greet(context, { token: '' });
  assert.match(outcome.kind === 'failed' ? outcome.why : 'accepted', /metadata\.token/);
});

test('hub: a node with another token, cluster, UUID or format is refused with the reason', async (context) => {
  const two = await new TestHub(context).start(SECOND_OF_TWO);
  const thread = two.thread(0);
  const plan = planOf(1, ['', '']);
  for (const [options, why] of [
    [{ token: 'another-token' }, /metadata\.token/],
    [{ binding: Buffer.from('of another connection') }, /metadata\.token/],
    [{ plan: () => planOf(1, ['', ''], 'another') }, /different clusters/],
    [{ plan: () => ({ ...plan, nodes: plan.nodes.map((node) => ({ ...node, uuid: 'another' })) }) }, /different UUID/],
    [{ versions: { min: 2, max: 3 } }, /no link format in common/],
    [{ dialled: 3 }, /a different node/],
  ] as const) {
    const { socket, outcome } = await two.greet(context, options);
    assert.match(outcome.kind === 'failed' ? outcome.why : 'accepted', why);
    await two.logs('hub.refused', why);
    await eventually('the hub closes the connection', () => socket.closed);
  }
  assert.deepEqual(thread.changes, ['linked 2']);
  assert.equal((await two.greet(context, { versions: { min: 1, max: 2 } })).outcome.kind, 'open');
});

test('hub: the dialler refuses a server that answers with the proof that it was sent', async (context) => {
  let heard = '';
  const server = createServer((socket) => {
    const write = (bytes: Uint8Array): void => void socket.write(bytes);
    const handshake = new Handshake({ plan: () => SECOND_OF_TWO, token: 'unknown', dialled: null, binding: Buffer.alloc(0), write });
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: Buffer) => {
      heard += chunk.toString('latin1');
      if (chunk[4] === 1) handshake.read(chunk);
      else socket.write(chunk);
    });
  });
  context.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const one = await new TestHub(context).start(planOf(1, ['', `127.0.0.1:${(server.address() as AddressInfo).port}`]));
  const thread = one.thread(0);
  await one.logs('hub.unreachable', /metadata\.token/);
  assert.ok(!thread.changes.includes('linked 2') && !heard.includes(TOKEN));
});

test('hub: garbage and a flood of silent connections do not keep a node out', async (context) => {
  const two = await new TestHub(context).start(SECOND_OF_TWO);
  for (const [bytes, why] of [
    ['GET / HTTP/1.1\r\n\r\n', /does not speak/],
    ['RMQL\x01\xff\xff', /too long/],
    ['RMQL\x01\x02\x00ab', /too short/],
    ['RMQL\x02\x00\x00', /out of order/],
  ] as const) {
    (await two.connect(context)).write(bytes, 'latin1');
    await two.logs('hub.refused', why);
  }
  const flood = await Promise.all(Array.from({ length: 2 * GUESTS_MAX }, () => two.connect(context)));
  await two.logs('hub.refused', /too many connections/);
  assert.equal((await two.greet(context)).outcome.kind, 'open');
  await eventually('all silent connections are closed', () => flood.every(({ closed }) => closed));
});

test('hub: damaged data closes the link with the reason, and nothing of it is passed on', async (context) => {
  const two = await new TestHub(context).start(SECOND_OF_TWO);
  const thread = two.thread(0);
  await thread.linked(2);
  const flipped = (at: number): Buffer => {
    const bytes = onWire(frameOf(0, 1));
    bytes[at] ^= 1;
    return bytes;
  };
  const huge = Buffer.alloc(12, 0xff);
  huge.writeUInt32LE(crc32c(huge, 0, 8), 8);
  for (const [bytes, why] of [
    [flipped(2), /header of a packet/],
    [flipped(37), /^a packet does not match/],
    [huge, /too long/],
    [onWire(frameOf(0, 1, 100).subarray(0, 64)), /does not fit/],
  ] as const) {
    (await two.greet(context)).socket.write(bytes);
    await two.logs('hub.violation', why);
  }
  (await two.greet(context)).socket.write(onWire(frameOf(0, 2)));
  await eventually('a good packet arrives', () => thread.frames.length > 0);
  assert.deepEqual(thread.numbers, [2]);
});

test('hub: a new connection replaces the session, and a half-open peer gets pings and is given up', async (context) => {
  const two = await new TestHub(context).start(SECOND_OF_TWO);
  const thread = two.thread(0);
  await thread.linked(2);
  const first = await two.greet(context);
  const beganMs = performance.now();
  const second = await two.greet(context);
  const greetingBytes = second.socket.bytesRead;
  await two.logs('hub.unlinked', /connected again/);
  await eventually('both connections are closed', () => first.socket.closed && second.socket.closed && thread.changes.length === 5);
  await two.logs('hub.unlinked', /does not respond/);
  assert.ok(performance.now() - beganMs > 1400 && second.socket.bytesRead > greetingBytes);
  assert.deepEqual(thread.changes, ['linked 2', 'linked 1', 'unlinked 1', 'linked 1', 'unlinked 1']);
});

test('hub: with mTLS only certificates of the authority get a link, and renewed ones are used', {
  skip: withoutOpenssl(),
}, async (context) => {
  const [ours, foreign] = [new TestAuthority('ours'), new TestAuthority('foreign')];
  ours.issue('node', '/CN=node');
  ours.issue('elsewhere', '/CN=elsewhere', 'DNS:elsewhere.example');
  foreign.issue('node', '/CN=node');
  const tlsOf = (issuer: TestAuthority, name: string) => ({
    cert: issuer.path(`${name}.pem`),
    key: issuer.path(`${name}.key`),
    ca: ours.path('ca.pem'),
  });
  const good = readPeerFiles(tlsOf(ours, 'node')) ?? assert.fail();
  const [one, two] = await startPair(context, { grpc: { tls: tlsOf(foreign, 'node') } }, { grpc: { tls: tlsOf(ours, 'node') } });
  const [sender, receiver] = [one.thread(0), two.thread(0)];
  await two.logs('hub.refused', /UNABLE_TO_VERIFY|UNKNOWN_CA|VERIFY_FAILED/);
  (await two.connect(context)).write('RMQL without TLS');
  await two.logs('hub.refused', /WRONG_VERSION/);
  assert.ok(!receiver.changes.includes('linked 1'));
  one.hub.renew(good);
  const [session] = await Promise.all([sender.linked(2), receiver.linked(1)]);
  const sent = sender.send(2, frameOf(0, 1, 1_000_000)) + sender.send(2, frameOf(0, 2));
  await eventually('the packets and their credit arrive', () => receiver.frames.length === 2 && sender.sentCredit === sent);

  two.hub.renew(readPeerFiles(tlsOf(ours, 'elsewhere')) ?? assert.fail());
  await eventually('the dialler refuses a certificate for another host', () => {
    sender.port.post({ kind: 'reset', node: 2, session: sender.sessions.get(2) ?? session, why: 'the test asks for it' });
    return one.log.records.some(({ event, fields }) => event === 'hub.unreachable' && /altnames/.test(String(fields.why)));
  });
});

test('hub: a second process with the identity of a linked node is refused until the first has gone', async (context) => {
  const [one, two] = await startPair(context);
  const thread = two.thread(0);
  await thread.linked(1);
  const { outcome } = await two.greet(context, { incarnation: 'second' });
  assert.deepEqual(outcome, { kind: 'failed', why: 'another process with the same data directory is still linked', isPassing: true });
  assert.ok(!thread.changes.includes('unlinked 1'));
  await one.hub.stop();
  await eventually('it is admitted', async () => (await two.greet(context, { incarnation: 'second' })).outcome.kind === 'open');
});

test('hub: a node that is reached by IP address may have a certificate for grpc.tls.peer_name', {
  skip: withoutOpenssl(),
}, async (context) => {
  const authority = new TestAuthority('ours');
  authority.issue('node', '/CN=node', 'DNS:*.nodes.example');
  const [cert, key, ca] = ['node.pem', 'node.key', 'ca.pem'].map((name) => authority.path(name));
  const [one] = await startPair(context, { grpc: { tls: { cert, key, ca, peer_name: 'any.nodes.example' } } });
  await one.thread(0).linked(2);
});

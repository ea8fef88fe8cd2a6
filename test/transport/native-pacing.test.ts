import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NativeAcceptor } from '../../src/transport/native/native-acceptor.js';
import { NativeTransport } from '../../src/transport/native/native-transport.js';
import { EVENT } from '../../src/transport/ports.js';
import { eventually } from '../resilience/deadline.js';
import { CONNECT, PINGREQ, publish } from './mqtt-bytes.js';
import { OPTIONS, Probe } from './probe.js';

const FLEET = 100;

test('native transport: a connected client does not wait for a burst of connects or disconnects, and the burst loses nothing', async (context) => {
  const transport = NativeTransport.open({ connectionsMax: FLEET + 1, topicsMax: 16, frameBytesMax: OPTIONS.frameBytesMax });
  const probe = new Probe(transport);
  let adopted = 0;
  const acceptor = NativeAcceptor.open((_tag, descriptors, count) => {
    for (const descriptor of descriptors.subarray(0, count)) transport.adopt(descriptor, { ...OPTIONS, gated: true });
    adopted += count;
  });
  const { port } = acceptor.listen('127.0.0.1', 0, 0);
  const sockets = Array.from({ length: FLEET + 1 }, () => connect({ host: '127.0.0.1', port, noDelay: true }));
  context.after(() => {
    for (const socket of sockets) socket.destroy();
    transport.close();
    acceptor.close();
  });
  probe.onRow = ({ kind, connection }) => {
    if (kind === EVENT.frame) transport.commands.admit(connection, 4, OPTIONS.frameBytesMax);
  };
  const countOf = (kind: number): number => probe.seen.filter((row) => row.kind === kind).length;
  const [connected, ...fleet] = sockets;
  connected.write(CONNECT);
  await eventually(
    'all sockets are open',
    () => adopted > FLEET && countOf(EVENT.frame) === 1 && sockets.every((each) => !each.connecting),
  );

  // The transport runs on this thread, so the whole burst is in the kernel before the next turn.
  const pingAfterBurst = async (kind: number): Promise<void> => {
    probe.seen.length = 0;
    connected.write(PINGREQ);
    await eventually('the burst is served', () => countOf(kind) === FLEET && countOf(EVENT.ping) === 1);
    const rowsBefore = probe.seen.findIndex((row) => row.kind === EVENT.ping);
    assert.ok(rowsBefore < FLEET / 2, `${rowsBefore} rows came before the ping`);
  };
  for (const socket of fleet) socket.write(CONNECT);
  await pingAfterBurst(EVENT.frame);
  for (const socket of fleet) {
    socket.write(publish({ topic: 'state', payload: 'offline' }));
    socket.destroy();
  }
  await pingAfterBurst(EVENT.closed);
  assert.equal(countOf(EVENT.publish), FLEET);
});

test('native transport: a client that gives up waiting for its admission is closed, and one that closed at once keeps its frames', async (context) => {
  const transport = NativeTransport.open({ connectionsMax: 2, topicsMax: 16, frameBytesMax: OPTIONS.frameBytesMax });
  const probe = new Probe(transport);
  const acceptor = NativeAcceptor.open((_tag, descriptors, count) => {
    for (const descriptor of descriptors.subarray(0, count)) transport.adopt(descriptor, { ...OPTIONS, gated: true });
  });
  const { port } = acceptor.listen('127.0.0.1', 0, 0);
  const [hasty, patient] = [connect({ host: '127.0.0.1', port }), connect({ host: '127.0.0.1', port })];
  context.after(() => {
    for (const socket of [hasty, patient]) socket.destroy();
    transport.close();
    acceptor.close();
  });
  const rowsOf = (kind: number) => probe.seen.filter((row) => row.kind === kind);
  hasty.end(Buffer.concat([CONNECT, publish({ topic: 'a', payload: 'p' })]));
  await eventually('the first CONNECT has come', () => rowsOf(EVENT.frame).length === 1);
  patient.write(CONNECT);
  await eventually('the second CONNECT has come', () => rowsOf(EVENT.frame).length === 2);
  const [first, second] = rowsOf(EVENT.frame).map(({ connection }) => connection);
  await sleep(2300);
  patient.end();
  await eventually('a connection is closed', () => rowsOf(EVENT.closed).length > 0);
  assert.deepEqual(
    rowsOf(EVENT.closed).map(({ connection }) => connection),
    [second],
  );
  transport.commands.admit(first, 4, OPTIONS.frameBytesMax);
  transport.submit();
  await eventually('the publish has come', () => rowsOf(EVENT.publish).length === 1);
});

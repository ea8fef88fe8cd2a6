import assert from 'node:assert/strict';
import { test } from 'node:test';
import { advertisedAddressOf, splitAddress } from '../../../../src/runtime/cluster/hub/address.js';
import { ALL_THREADS, MAIN_THREAD, REPEAT } from '../../../../src/runtime/cluster/hub/packet.js';
import { UNREAD_BYTES_MAX } from '../../../../src/runtime/cluster/hub/switchboard.js';
import { CLUSTER_PORT_USUAL } from '../../../../src/settings/peers.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { eventually } from '../../../resilience/deadline.js';
import { frameOf, planOf, startPair, TestHub } from './hub-rig.js';

const MIB = 1024 * 1024;

test('hub: packets of all sizes cross a link whole and in order, and every byte is credited', async (context) => {
  const [one, two] = await startPair(context);
  const [sender, receiver] = [one.thread(0), two.thread(3)];
  await Promise.all([sender.linked(2), receiver.linked(1)]);
  const sizes = Array.from({ length: 2000 }, (_, at) => (at % 500 === 499 ? 3 * MIB : at % 50 === 49 ? 40_001 : 1 + (at % 300)));
  const sent = sizes.reduce((sum, size, at) => sum + sender.send(2, frameOf(3, at, size)), 0);
  await eventually('all frames and all credit arrive', () => receiver.frames.length === sizes.length && sender.sentCredit === sent);
  assert.deepEqual(
    receiver.frames,
    sizes.map((bodyBytes, number) => ({ node: 1, number, fill: number & 0xff, bodyBytes })),
  );
  receiver.send(1, frameOf(0, 7));
  await eventually('the answer arrives', () => sender.numbers.includes(7));
});

test('hub: a packet is divided among the threads, on another node and on its own', async (context) => {
  const [one, two] = await startPair(context);
  const [sender, ...threads] = [one.thread(0), two.thread(0), two.thread(1), two.thread(MAIN_THREAD)];
  await Promise.all([sender.linked(2), ...threads.flatMap((thread) => [thread.linked(1), thread.linked(2)])]);
  for (const from of [sender, threads[1]]) {
    from.send(2, frameOf(0, 1, 100), frameOf(1, 2, 0, REPEAT), frameOf(9, 3), frameOf(ALL_THREADS, 4));
    await eventually('each thread has its frames', () => threads.every(({ numbers }) => numbers.includes(4)));
    assert.deepEqual(
      threads.map(({ frames }) => frames.splice(0).map(({ number, bodyBytes }) => `${number}:${bodyBytes}`)),
      [['1:100', '4:5'], ['2:100', '4:5'], ['4:5']],
    );
  }
});

test('hub: a reset ends the session at both ends, and packets of the old session are dropped but credited', async (context) => {
  const [one, two] = await startPair(context);
  const [sender, remote, local] = [one.thread(0), two.thread(1), one.thread(1)];
  for (const [node, receiver] of [[2, remote] as const, [1, local] as const]) {
    const [session, theirs] = await Promise.all([sender.linked(node), receiver.linked(1)]);
    sender.sentCredit = 0;
    sender.port.post({ kind: 'reset', node, session, why: 'the test asks for it' });
    await Promise.all([sender.linked(node, session), receiver.linked(1, theirs)]);
    sender.port.post({ kind: 'packet', node, session, bytes: frameOf(1, 1) });
    const length = sender.send(node, frameOf(1, 2));
    await eventually('the new packet and all credit arrive', () => receiver.frames.length > 0 && sender.sentCredit === 2 * length);
    assert.deepEqual(receiver.numbers, [2]);
    assert.deepEqual(receiver.changes.slice(-2), ['unlinked 1', 'linked 1']);
  }
});

test('hub: a thread that does not read holds senders back without breaking the link, until its port is replaced', async (context) => {
  const [one, two] = await startPair(context);
  const [remote, local, stuck] = [one.thread(0), two.thread(0), two.thread(1)];
  const [session] = await Promise.all([remote.linked(2), local.linked(2), stuck.linked(1)]);
  stuck.givesCredit = false;
  let sent = 0;
  for (let at = 0; at < 128; at += 1) sent += remote.send(2, frameOf(1, at, MIB));
  await eventually('the thread is too far behind', () => stuck.receivedBytes > UNREAD_BYTES_MAX);
  const sentLocally = local.send(2, frameOf(0, 1));
  // A silent third party measures the time: when the hub has given up on it, it would also have given up on a link that it does not read.
  const idle = await two.connect(context);
  await eventually('the deadline of a handshake passes', () => idle.closed);
  assert.ok(stuck.receivedBytes < UNREAD_BYTES_MAX + 3 * MIB, `${stuck.receivedBytes} bytes were passed on`);
  assert.ok(remote.sentCredit < sent);
  assert.deepEqual([local.numbers, local.sentCredit], [[1], 0]);
  const successor = two.thread(1);
  await eventually(
    'the rest flows',
    () => successor.numbers.includes(127) && remote.sentCredit === sent && local.sentCredit === sentLocally,
  );
  assert.equal(remote.sessions.get(2), session);
});

test('hub: read credit lets a held-back link flow again, with nothing lost', async (context) => {
  const [one, two] = await startPair(context);
  const [sender, slow] = [one.thread(0), two.thread(0)];
  await Promise.all([sender.linked(2), slow.linked(1)]);
  slow.givesCredit = false;
  const numbers = Array.from({ length: 80 }, (_, at) => at);
  for (const number of numbers) sender.send(2, frameOf(0, number, MIB));
  await eventually('the thread is too far behind', () => slow.receivedBytes > UNREAD_BYTES_MAX);
  slow.port.post({ kind: 'read', bytes: slow.receivedBytes });
  await eventually('the rest arrives', () => slow.frames.length === numbers.length);
  assert.deepEqual(slow.numbers, numbers);
});

test('hub: links follow the plan', async (context) => {
  const two = await new TestHub(context).start(planOf(2, ['', '']));
  const one = await new TestHub(context).start(planOf(1, ['', '']));
  const thread = one.thread(0);
  const plan = planOf(1, ['', two.address]);
  one.hub.takePlan(plan);
  await thread.linked(2);
  two.hub.takePlan({ ...plan, self: 2, nodes: plan.nodes.slice(1) });
  await two.logs('hub.refused', /does not know the other/);
  await eventually('the link is closed', () => !thread.sessions.has(2));
  two.hub.takePlan({ ...plan, self: 2 });
  await thread.linked(2);
});

test('hub: a thread that dies is replaced, and a stopped hub starts again', async (context) => {
  const [one, two] = await startPair(context);
  const watcher = one.thread(0);
  let session = await watcher.linked(2);
  const before = await two.thread(0).linked(2);
  const replaced = new Promise<string>((resolve) => {
    two.hub.onReplaced = resolve;
  });
  two.worker?.terminate();
  one.hub.takePlan(planOf(1, ['', await replaced]));
  session = await watcher.linked(2, session);
  assert.ok((await two.thread(0).linked(2)) > before, 'session numbers are not repeated');
  await two.hub.stop();
  await eventually('the link is closed', () => !watcher.sessions.has(2));
  const early = two.thread(0);
  await two.start(planOf(2, ['', '']));
  one.hub.takePlan(planOf(1, ['', two.address]));
  await Promise.all([watcher.linked(2, session), early.linked(1)]);
});

test('hub: the default port gives way when it is taken, and a port that was set does not', async (context) => {
  const plan = planOf(1, ['']);
  const first = await new TestHub(context, { cluster: {} }).start(plan);
  const second = await new TestHub(context, { cluster: {} }).start(plan);
  const port = splitAddress(second.address)?.port;
  assert.notEqual(second.address, first.address);
  assert.notEqual(port, CLUSTER_PORT_USUAL);
  await assert.rejects(new TestHub(context, { cluster: { port } }).start(plan), /RMQ-1003 .*in use/);
});

test('hub: the advertised address has the host at which other nodes reach gRPC', () => {
  const addressFor = (given: object): string => advertisedAddressOf(SETTINGS_SCHEMA.parse(given), 7);
  assert.equal(addressFor({ grpc: { host: '::1' } }), '[::1]:7');
  assert.equal(addressFor({ grpc: { advertised: 'a.example:1' } }), 'a.example:7');
  assert.equal(addressFor({ grpc: { advertised: 'a.example:1' }, cluster: { advertised: 'b.example:2' } }), 'b.example:2');
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { SYSTEM_LOOP } from '../../../../src/base/event-loop.js';
import { loadNative } from '../../../../src/native/binding.js';
import { splitAddress } from '../../../../src/runtime/cluster/hub/address.js';
import { ALL_THREADS } from '../../../../src/runtime/cluster/hub/packet.js';
import { greetingOf } from '../../../../src/runtime/cluster/hub/pipe-greeting.js';
import { pipedPortOf } from '../../../../src/runtime/cluster/hub/piped-port.js';
import type { HubRequest } from '../../../../src/runtime/cluster/hub/ports.js';
import { Channel } from '../../../../src/runtime/cluster/member/channel.js';
import { FRAME, type Frame } from '../../../../src/runtime/cluster/member/frames.js';
import { withoutOpenssl } from '../../../harness/requirements.js';
import { eventually } from '../../../resilience/deadline.js';
import { TestAuthority } from '../../test-authority.js';
import { planOf, startPair, TestHub } from './hub-rig.js';

const NEEDS_ADDON = { skip: 'unavailable' in loadNative() };
const BUSY_BYTES = 200_000;
const TEXT = 'readable';
const ignore = (): void => {};

/** A shard thread's channel on a real hub. It numbers the frames that it sends, and notes the numbers that arrive. */
class End {
  readonly channel: Channel;
  readonly numbers: number[] = [];
  readonly unlinked: number[] = [];
  readonly node: number;
  readonly thread: number;
  /** Where it dials for pipes. */
  address: string | null = '';
  hubBytes = 0;
  sent = 0;

  constructor(context: TestContext, { hub }: TestHub, node: number, thread: number, isSecure = false) {
    this.node = node;
    this.thread = thread;
    const onFrame = ({ extra, bytes, at, end }: Frame): void => {
      assert.ok(Buffer.alloc(end - at, TEXT).equals(bytes.subarray(at, end)));
      this.numbers.push(extra);
    };
    const onUnlinked = (other: number): void => void this.unlinked.push(other);
    const events = { onLinked: ignore, onUnlinked, onFrame, onRoundEnd: ignore, onSent: ignore };
    this.channel = new Channel(thread, SYSTEM_LOOP, events, { self: node, addressOf: () => this.address });
    const port = pipedPortOf(hub.openPort(thread), isSecure);
    const post = (request: HubRequest): void => {
      if (request.kind === 'packet') this.hubBytes += request.bytes.length;
      port.post(request);
    };
    this.channel.attach({ ...port, post });
    context.after(() => this.channel.attach(null));
  }

  send({ node, thread }: Pick<End, 'node' | 'thread'>, bytes: number, how: 'send' | 'sendFill' = 'send'): void {
    this.channel[how](node, { thread, kind: FRAME.control, from: 0, to: 0, incarnation: 0, extra: this.sent }, [Buffer.alloc(bytes, TEXT)]);
    this.sent += 1;
  }

  async linkedTo(other: End): Promise<void> {
    await eventually('the nodes are linked', () => this.channel.isLinked(other.node) && other.channel.isLinked(this.node));
  }

  /** Keeps sending while the route moves to a pipe. */
  async openPipeTo(other: End): Promise<void> {
    await this.linkedTo(other);
    this.send(other, BUSY_BYTES);
    this.channel.onSecond();
    await eventually('the route takes a pipe', () => {
      this.send(other, 10);
      this.send({ node: other.node, thread: ALL_THREADS }, 10);
      return this.channel.isDirect(other.node, other.thread);
    });
    await other.hasAllOf(this);
  }

  async hasAllOf({ sent }: End): Promise<void> {
    await eventually('all frames arrive', () => this.numbers.length >= sent);
    assert.deepEqual(this.numbers, [...Array(sent).keys()]);
  }
}

/** Two threads on two nodes. Their pipes go through a proxy, and the link of the hubs does not. */
async function startEnds(context: TestContext, isSecure = false) {
  const authority = isSecure ? new TestAuthority('ours') : null;
  authority?.issue('node', '/CN=node');
  const tls = authority && { cert: authority.path('node.pem'), key: authority.path('node.key'), ca: authority.path('ca.pem') };
  const [one, two] = await startPair(context, tls === null ? {} : { grpc: { tls } });
  const proxy = { sockets: [] as Socket[], hasSeenText: false };
  const server = createServer((reader) => {
    const writer = connect(splitAddress(one.address) ?? assert.fail());
    proxy.sockets.push(writer);
    reader.on('error', ignore).on('close', () => writer.destroy());
    writer.on('error', ignore).on('close', () => reader.destroy());
    reader.pipe(writer).pipe(reader);
    writer.on('data', (chunk) => {
      proxy.hasSeenText ||= chunk.includes(TEXT);
    });
  });
  context.after(() => {
    server.close();
    for (const socket of proxy.sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const [sender, receiver] = [new End(context, one, 1, 0, isSecure), new End(context, two, 2, 1, isSecure)];
  receiver.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { one, sender, receiver, proxy };
}

for (const way of ['its own thread', 'a ring', 'TCP', 'TLS'])
  test(`pipes: a busy route through ${way} bypasses the hub, and keeps its order when it opens and closes`, {
    skip: NEEDS_ADDON.skip || (way === 'TLS' && withoutOpenssl()),
  }, async (context) => {
    const { one, sender, receiver: remote, proxy } = await startEnds(context, way === 'TLS');
    const receiver = way === 'its own thread' ? sender : way === 'a ring' ? new End(context, one, 1, 1) : remote;
    await sender.openPipeTo(receiver);
    sender.hubBytes = 0;
    for (let at = 0; at < 400; at += 1) sender.send(receiver, at % 100 === 50 ? 3_000_001 : at);
    sender.send({ node: receiver.node, thread: ALL_THREADS }, 8);
    await receiver.hasAllOf(sender);
    await eventually('nothing waits', () => sender.channel.bytesWaitingFor(receiver.node, receiver.thread) === 0);
    assert.ok(sender.hubBytes < 100, `${sender.hubBytes} bytes went through the hub`);
    assert.equal(proxy.hasSeenText, way === 'TCP');
    for (let second = 0; second < 40; second += 1) sender.channel.onSecond();
    assert.equal(sender.channel.isDirect(receiver.node, receiver.thread), receiver === sender);
    sender.send(receiver, 1);
    await receiver.hasAllOf(sender);
    assert.deepEqual([sender.unlinked, receiver.unlinked], [[], []]);
  });

test('pipes: a broken connection resets the session only if it has lost a packet', NEEDS_ADDON, async (context) => {
  const { sender, receiver, proxy } = await startEnds(context);
  await sender.openPipeTo(receiver);
  proxy.sockets[0].destroy();
  await eventually('the route returns to the hub', () => !sender.channel.isDirect(2, 1));
  for (let second = 0; second < 10; second += 1) sender.channel.onSecond();
  await sender.openPipeTo(receiver);
  assert.deepEqual(receiver.unlinked, []);
  proxy.sockets[1].destroy();
  sender.send(receiver, 1);
  await eventually('both ends see the reset', () => sender.unlinked.includes(2) && receiver.unlinked.includes(1));
});

test('pipes: a thread that ends resets no session', NEEDS_ADDON, async (context) => {
  const { sender, receiver } = await startEnds(context);
  await sender.openPipeTo(receiver);
  receiver.channel.attach(null);
  sender.send(receiver, 1);
  await eventually('the route returns to the hub', () => !sender.channel.isDirect(2, 1));
  assert.deepEqual(sender.unlinked, []);
});

test('pipes: frames stay with the hub while one end may not use pipes', NEEDS_ADDON, async (context) => {
  const { sender, receiver, proxy } = await startEnds(context);
  await sender.linkedTo(receiver);
  for (const end of [sender, receiver]) {
    sender.address = '';
    end.address = null;
    sender.send(receiver, BUSY_BYTES);
    sender.channel.onSecond();
    sender.send(receiver, 1);
    await receiver.hasAllOf(sender);
  }
  assert.deepEqual([sender.channel.isDirect(2, 1), proxy.sockets.length], [false, 0]);
});

test('pipes: a fill whose connection stalls delays no other frame', NEEDS_ADDON, async (context) => {
  const { sender, receiver, proxy } = await startEnds(context);
  await sender.linkedTo(receiver);
  sender.send(receiver, BUSY_BYTES, 'sendFill');
  sender.channel.onSecond();
  await eventually('the fill takes a pipe', () => {
    sender.send(receiver, 100, 'sendFill');
    return proxy.hasSeenText;
  });
  await receiver.hasAllOf(sender);
  proxy.sockets[0].pause();
  const first = sender.sent;
  sender.send(receiver, 1_000_000, 'sendFill');
  sender.send(receiver, 1);
  await eventually('the later frame arrives', () => receiver.numbers.length > first);
  proxy.sockets[0].resume();
  await eventually('the fill arrives', () => receiver.numbers.length === sender.sent);
  assert.deepEqual(receiver.numbers.slice(first), [first + 1, first]);
});

test('pipes: a connection with the wrong key never opens, and a ticket is accepted only once', NEEDS_ADDON, async (context) => {
  const one = await new TestHub(context).start(planOf(1, ['']));
  const port = pipedPortOf(one.hub.openPort(0), true);
  const events: string[] = [];
  const writer = port.pipes?.offerSocket({ onOpen: () => events.push('open'), onSent: ignore, onLost: () => events.push('lost') });
  assert.ok(writer);
  // The credit for a later packet shows that the hub expects the ticket.
  port.post({ kind: 'packet', node: 9, session: 0, bytes: new Uint8Array(1_000_000) });
  await new Promise((resolve) => port.onNotice(({ kind }) => kind === 'sent' && resolve(kind)));
  const wrong = Uint8Array.from(writer.ticket);
  wrong[wrong.length - 1] ^= 1;
  pipedPortOf(one.hub.openPort(1), true).pipes?.acceptSocket(one.address, wrong, { onPacket: ignore, onLost: () => events.push('lost') });
  await eventually('both ends give up', () => events.length >= 2);
  assert.deepEqual(events, ['lost', 'lost']);
  (await one.connect(context)).write(greetingOf(writer.ticket));
  await one.logs('hub.refused', /no thread expects/);
});

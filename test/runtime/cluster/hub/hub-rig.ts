import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { RecordingLogger } from '../../../../src/base/logger.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import { splitAddress } from '../../../../src/runtime/cluster/hub/address.js';
import { Handshake, type HandshakeOptions, type HandshakeOutcome } from '../../../../src/runtime/cluster/hub/handshake.js';
import { HubThread } from '../../../../src/runtime/cluster/hub/hub-thread.js';
import { hubPortOf } from '../../../../src/runtime/cluster/hub/message-port.js';
import type { HubOrder } from '../../../../src/runtime/cluster/hub/orders.js';
import { AT, FRAME_HEAD_BYTES, paddedLength } from '../../../../src/runtime/cluster/hub/packet.js';
import type { HubNotice, HubPort } from '../../../../src/runtime/cluster/hub/ports.js';
import { spawnHub } from '../../../../src/runtime/cluster/hub/spawn.js';
import type { Thread } from '../../../../src/runtime/core/threads/worker.js';
import { SETTINGS_SCHEMA, type Settings } from '../../../../src/settings/schema.js';
import { eventually } from '../../../resilience/deadline.js';

export const TOKEN = 'the-token-of-the-hub-tests';
const KIND = 1;

/** @param addresses of the nodes 1, 2 and so on. */
export function planOf(self: number, addresses: readonly string[], clusterId = 'cluster'): ClusterPlan {
  const nodes = addresses.map((linkAddress, at) => ({
    ...{ id: at + 1, uuid: `uuid-${at + 1}`, name: `n${at + 1}`, zone: '', linkAddress },
    ...{ roles: ['broker', 'journal'] as const, state: 'active' as const },
  }));
  return { clusterId, self, firstLanes: 1, groups: 1, nodes, lanes: [], replicas: 3 };
}

/** A frame for `thread` that carries `number` in its field `extra`, and whose body is filled with that number's low byte. */
export function frameOf(thread: number, number: number, bodyBytes = 5, kind: number = KIND): Uint8Array {
  const bytes = Buffer.from(new ArrayBuffer(paddedLength(FRAME_HEAD_BYTES + bodyBytes)));
  bytes.writeUInt32LE(FRAME_HEAD_BYTES + bodyBytes, AT.length);
  bytes[AT.thread] = thread;
  bytes[AT.kind] = kind;
  bytes.writeUInt32LE(number, AT.extra);
  return bytes.fill(number & 0xff, FRAME_HEAD_BYTES, FRAME_HEAD_BYTES + bodyBytes);
}

/** Stands for a shard thread: it has a port of the hub, and notes what arrives. */
export class TestThread {
  /** `linked 2` and `unlinked 2`, in order. */
  readonly changes: string[] = [];
  readonly sessions: Map<number, number> = new Map();
  /** The numbers of the frames that arrived, and the low byte and length of their bodies. */
  readonly frames: { node: number; number: number; fill: number; bodyBytes: number }[] = [];
  readonly port: HubPort;
  receivedBytes = 0;
  sentCredit = 0;
  givesCredit = true;

  constructor(port: HubPort) {
    this.port = port;
    port.onNotice((notice) => this.#take(notice));
  }

  get numbers(): number[] {
    return this.frames.map(({ number }) => number);
  }

  /** Sends the frames as one packet. @returns its length. */
  send(node: number, ...frames: readonly Uint8Array[]): number {
    const bytes = frames.length === 1 ? frames[0] : new Uint8Array(Buffer.concat(frames));
    const { length } = bytes;
    this.port.post({ kind: 'packet', node, session: this.sessions.get(node) ?? 0, bytes });
    return length;
  }

  /** Waits for a session with that node, other than `before`. */
  async linked(node: number, before = 0): Promise<number> {
    await eventually(`a link to node ${node}`, () => (this.sessions.get(node) ?? before) !== before);
    return this.sessions.get(node) ?? 0;
  }

  #take(notice: HubNotice): void {
    if (notice.kind === 'sent') this.sentCredit += notice.bytes;
    else if (notice.kind === 'packet') this.#takePacket(notice.node, notice.bytes);
    else {
      this.changes.push(`${notice.kind} ${notice.node}`);
      if (notice.kind === 'linked') this.sessions.set(notice.node, notice.session);
      else this.sessions.delete(notice.node);
    }
  }

  #takePacket(node: number, bytes: Uint8Array): void {
    if (!this.sessions.has(node) || bytes.byteOffset % 8 !== 0) throw new Error('a packet came outside a session, or is not aligned');
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < view.length; at += paddedLength(view.readUInt32LE(at))) {
      const length = view.readUInt32LE(at);
      this.frames.push({
        node,
        number: view.readUInt32LE(at + AT.extra),
        fill: view[at + length - 1],
        bodyBytes: length - FRAME_HEAD_BYTES,
      });
    }
    this.receivedBytes += bytes.length;
    if (this.givesCredit) this.port.post({ kind: 'read', bytes: bytes.length });
  }
}

/** A real hub thread on loopback, which is stopped when the test ends. */
export class TestHub {
  readonly hub: HubThread;
  readonly log: RecordingLogger = new RecordingLogger();
  address = '';
  /** The worker that runs now. */
  worker: Thread<HubOrder> | null = null;

  constructor(context: TestContext, given: object = {}) {
    const settings: Settings = SETTINGS_SCHEMA.parse({ cluster: { port: 0 }, metadata: { token: TOKEN }, ...given });
    this.hub = new HubThread({
      settings: () => settings,
      log: this.log,
      spawn: (handOver, events) => {
        this.worker = spawnHub(handOver, events);
        return this.worker;
      },
    });
    const timer = setInterval(() => this.hub.tick(), 100);
    context.after(() => this.hub.stop().finally(() => clearInterval(timer)));
  }

  async start(plan: ClusterPlan): Promise<this> {
    this.address = await this.hub.start(plan);
    return this;
  }

  thread(number: number): TestThread {
    return new TestThread(hubPortOf(this.hub.openPort(number)));
  }

  async logs(event: string, why: RegExp): Promise<void> {
    await eventually(`the hub logs ${event} with ${why}`, () =>
      this.log.records.some((record) => record.event === event && why.test(String(record.fields.why))),
    );
  }

  /** A plain connection to the hub's port. It reads and drops what comes. */
  async connect(context: TestContext): Promise<Socket> {
    const socket = connect(splitAddress(this.address) ?? { port: 0 });
    context.after(() => void socket.destroy());
    await once(socket, 'connect');
    return socket.on('error', () => socket.destroy()).resume();
  }

  /** Does the handshake as node 1 of two, in place of a hub. */
  async greet(context: TestContext, options: Partial<HandshakeOptions> = {}): Promise<{ socket: Socket; outcome: HandshakeOutcome }> {
    const socket = await this.connect(context);
    const write = (bytes: Uint8Array): void => void socket.write(bytes);
    const handshake = new Handshake({
      plan: () => planOf(1, ['', '']),
      token: TOKEN,
      dialled: 2,
      binding: Buffer.alloc(0),
      write,
      ...options,
    });
    return await new Promise((resolve) => {
      const onData = (chunk: Buffer): void => {
        const outcome = handshake.read(chunk);
        if (outcome === null) return;
        socket.off('data', onData);
        resolve({ socket, outcome });
      };
      socket.on('data', onData);
    });
  }
}

/** Two hubs that have each other in their plans. Node 1 dials node 2. */
export async function startPair(context: TestContext, first: object = {}, second: object = first): Promise<[TestHub, TestHub]> {
  const two = await new TestHub(context, second).start(planOf(2, ['', '']));
  return [await new TestHub(context, first).start(planOf(1, ['', two.address])), two];
}

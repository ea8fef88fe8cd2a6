import type { MessagePort } from 'node:worker_threads';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import { splitPacket } from '../../../../src/runtime/cluster/hub/packet.js';
import type { Hub, HubNotice, HubPort, HubRequest, Pipes } from '../../../../src/runtime/cluster/hub/ports.js';
import { Actor, Channel, type Scheduler } from '../scheduler.js';
import { type SimulatedPipe, simulatedPipes } from './pipes.js';

/* What src/runtime/cluster/hub does, by its contract. Its sockets, handshake and TLS have tests of their own. */

const LOOK_MS = 100;
const SILENCE_MS_MAX = 1500;
const THREAD_MS = 0.05;
const WIRE_MS = 0.3;
const PACKET_HEAD_BYTES = 40;
const CREDIT_BYTES = 64 * 1024;

/** One node's end of a session. */
class End {
  isOpen = true;
  heardMs: number;
  other: End = this;
  /** What the other end has sent while the way was blocked. */
  readonly held: (() => void)[] = [];
  readonly wire: Channel;
  readonly hub: SimulatedHub;
  readonly session: number;

  constructor(hub: SimulatedHub, session: number) {
    this.hub = hub;
    this.session = session;
    this.heardMs = hub.actor.nowMs;
    this.wire = new Channel('the network', hub.actor, WIRE_MS);
  }
}

/** The network between the nodes, and its faults. */
export class ClusterNetwork {
  /** What has crossed between different nodes. */
  readonly traffic: { packets: number; bytes: number } = { packets: 0, bytes: 0 };
  readonly hubs: Map<number, SimulatedHub> = new Map();
  readonly pipes: SimulatedPipe[] = [];
  readonly #actor: Actor;
  /** Until when nothing passes between two nodes, and until when it passes only in bursts. */
  readonly #cutUntilMs = new Map<string, number>();
  readonly #slowUntilMs = new Map<string, number>();
  readonly #bytesPerMs: readonly number[];
  /** The time at which each direction between two nodes has carried what it was given. */
  readonly #busyUntilMs = new Map<string, number>();
  #sessionLast = 0;

  /** @param bytesPerMs see `RoomSetup.linkBytesPerMs`. Without them, links have no limit. */
  constructor(scheduler: Scheduler, bytesPerMs: readonly number[] = []) {
    this.#bytesPerMs = bytesPerMs;
    this.#actor = new Actor(scheduler, 'network');
    this.#actor.every(LOOK_MS, () => this.#look());
  }

  cut(left: number, right: number, forMs: number, how: 'cut' | 'slow' = 'cut'): void {
    const until = how === 'cut' ? this.#cutUntilMs : this.#slowUntilMs;
    until.set(pairOf(left, right), Math.max(until.get(pairOf(left, right)) ?? 0, this.#actor.nowMs + forMs));
  }

  isCut(left: number, right: number): boolean {
    return this.#actor.nowMs < (this.#cutUntilMs.get(pairOf(left, right)) ?? 0);
  }

  /** Whether nothing passes now, or only with the next burst. */
  isBlocked(left: number, right: number): boolean {
    return this.#actor.nowMs < (this.#slowUntilMs.get(pairOf(left, right)) ?? 0) || this.isCut(left, right);
  }

  open(left: SimulatedHub, right: SimulatedHub): void {
    this.#sessionLast += 1;
    const one = new End(left, this.#sessionLast);
    const other = left === right ? one : new End(right, this.#sessionLast);
    one.other = other;
    other.other = one;
    left.link(right.node, one);
    if (left !== right) right.link(left.node, other);
  }

  transmit(from: End, arrive: () => void, bytes = 0): void {
    const to = from.other;
    this.carry(from.hub.node, to.hub.node, bytes, () => {
      if (to.held.length > 0 || this.isBlocked(from.hub.node, to.hub.node)) to.held.push(arrive);
      else to.wire.send(arrive);
    });
  }

  /** Calls back, in order, when the link has had the time for so many bytes. */
  carry(from: number, to: number, bytes: number, then: () => void): void {
    const bytesPerMs = Math.min(...[from, to].map((node) => this.#bytesPerMs[node - 1] ?? Number.POSITIVE_INFINITY));
    if (from === to || bytesPerMs === Number.POSITIVE_INFINITY) {
      then();
      return;
    }
    const { nowMs } = this.#actor;
    const untilMs = Math.max(nowMs, this.#busyUntilMs.get(`${from}>${to}`) ?? 0) + (bytes + PACKET_HEAD_BYTES) / bytesPerMs;
    this.#busyUntilMs.set(`${from}>${to}`, untilMs);
    this.#actor.after(untilMs - nowMs, then);
  }

  #look(): void {
    const { nowMs } = this.#actor;
    for (const pipe of this.pipes) pipe.release((left, right) => this.isCut(left, right));
    for (const hub of this.hubs.values()) {
      for (const [node, end] of hub.ends) {
        if (end.other === end) continue;
        const isPassable = !this.isCut(hub.node, node);
        if (isPassable) for (const arrive of end.held.splice(0)) end.wire.send(arrive);
        if (hub.actor.isPaused || (isPassable && end.other.isOpen && end.other.hub.isAwake)) end.heardMs = nowMs;
        else if (nowMs - end.heardMs > SILENCE_MS_MAX + this.#actor.random.below(300)) hub.unlink(node);
      }
      for (const other of this.hubs.values()) {
        const mayLink = hub.node < other.node && hub.isAwake && other.isAwake && hub.knows(other.node) && other.knows(hub.node);
        if (mayLink && !hub.ends.has(other.node) && !this.isCut(hub.node, other.node)) this.open(hub, other);
      }
    }
  }
}

function pairOf(left: number, right: number): string {
  return left < right ? `${left}-${right}` : `${right}-${left}`;
}

/** What a thread gets in place of a message port. */
export class SimulatedPort {
  readonly #hub: SimulatedHub;
  readonly #early: HubNotice[] = [];
  /** By session. */
  readonly #owed = new Map<number, number>();
  #deliver: ((notice: HubNotice) => void) | null = null;

  constructor(hub: SimulatedHub) {
    this.#hub = hub;
  }

  tell(notice: HubNotice): void {
    if (this.#deliver === null) this.#early.push(notice);
    else this.#deliver(notice);
  }

  /** Credit is gathered, as the product's hub does. */
  credit(node: number, session: number, bytes: number): void {
    const owed = (this.#owed.get(session) ?? 0) + bytes;
    this.#owed.set(session, owed < CREDIT_BYTES ? owed : 0);
    if (owed >= CREDIT_BYTES) this.tell({ kind: 'sent', node, session, bytes: owed });
  }

  static openOn(thread: Actor, port: MessagePort): HubPort {
    const self = port as unknown as SimulatedPort;
    const requests = new Channel(thread.name, self.#hub.actor, THREAD_MS);
    const notices = new Channel('the hub', thread, THREAD_MS);
    return {
      pipes: self.#hub.pipesOf(thread),
      post: (request) => requests.send(() => self.#hub.take(self, request)),
      onNotice: (take) => {
        self.#deliver = (notice) => notices.send(() => take(notice));
        for (const notice of self.#early.splice(0)) self.tell(notice);
      },
      close: () => {
        self.#deliver = () => {};
      },
    };
  }
}

export class SimulatedHub implements Hub<MessagePort> {
  onReplaced: (address: string) => void = () => {};
  readonly node: number;
  readonly actor: Actor;
  readonly ends: Map<number, End> = new Map();
  readonly #network: ClusterNetwork;
  readonly #ports = new Map<number, SimulatedPort>();
  #plan: ClusterPlan | null = null;

  constructor(network: ClusterNetwork, scheduler: Scheduler, node: number) {
    this.node = node;
    this.actor = new Actor(scheduler, `n${node} hub`);
    this.#network = network;
  }

  get isAwake(): boolean {
    return this.actor.isAlive && !this.actor.isPaused;
  }

  knows(node: number): boolean {
    return this.#plan?.nodes.some(({ id }) => id === node) === true;
  }

  start(plan: ClusterPlan): Promise<string> {
    this.#plan = plan;
    this.#network.hubs.set(this.node, this);
    this.#network.open(this, this);
    return Promise.resolve(`n${this.node}:1`);
  }

  takePlan(plan: ClusterPlan): void {
    this.#plan = plan;
    for (const node of [...this.ends.keys()]) if (node !== this.node && !this.knows(node)) this.unlink(node);
  }

  openPort(thread: number): MessagePort {
    const port = new SimulatedPort(this);
    this.#ports.set(thread, port);
    for (const [node, { session }] of this.ends) port.tell({ kind: 'linked', node, session });
    return port as unknown as MessagePort;
  }

  pipesOf(thread: Actor): Pipes {
    return simulatedPipes(this.#network, this.node, thread);
  }

  async stop(): Promise<void> {
    await this.actor.sleep(1); // What the threads have posted last leaves first.
    this.end(true);
  }

  /** @param closesSockets false for a power cut, which the peers notice only by silence. */
  end(closesSockets: boolean): void {
    if (closesSockets) for (const node of [...this.ends.keys()]) this.unlink(node);
    for (const end of this.ends.values()) end.isOpen = false;
    this.ends.clear();
    this.#ports.clear();
    if (this.#network.hubs.get(this.node) === this) this.#network.hubs.delete(this.node);
  }

  link(node: number, end: End): void {
    this.unlink(node);
    this.ends.set(node, end);
    this.actor.scheduler.trace?.(`n${this.node} is linked to n${node}`);
    this.#tellAll({ kind: 'linked', node, session: end.session });
  }

  unlink(node: number): void {
    const end = this.ends.get(node);
    if (end === undefined) return;
    end.isOpen = false;
    this.ends.delete(node);
    this.actor.scheduler.trace?.(`n${this.node} is unlinked from n${node}`);
    this.#tellAll({ kind: 'unlinked', node });
    const { other } = end;
    if (other !== end) this.#network.transmit(end, () => other.isOpen && other.hub.unlink(this.node));
  }

  take(port: SimulatedPort, request: HubRequest): void {
    if (request.kind === 'read') return;
    if (request.kind === 'reset') throw new Error(`n${this.node} ends its link to n${request.node}: ${request.why}`);
    const { node, session, bytes } = request;
    const end = this.ends.get(node);
    if (end?.session !== session || ![...this.#ports.values()].includes(port)) return;
    const { other } = end;
    port.credit(node, session, bytes.length);
    if (other === end) {
      this.#receive(node, bytes);
      return;
    }
    this.#network.traffic.packets += 1;
    this.#network.traffic.bytes += bytes.length;
    this.#network.transmit(end, () => other.isOpen && other.hub.#receive(this.node, bytes), bytes.length);
  }

  #receive(node: number, packet: Uint8Array): void {
    for (const [thread, bytes] of splitPacket(packet, [...this.#ports.keys()]))
      this.#ports.get(thread)?.tell({ kind: 'packet', node, bytes });
  }

  #tellAll(notice: HubNotice): void {
    for (const port of this.#ports.values()) port.tell(notice);
  }
}

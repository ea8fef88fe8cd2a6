import type { Socket } from 'node:net';
import type { MessagePort } from 'node:worker_threads';
import type { Logger } from '../../../base/logger.js';
import { NO_NODE, type NodeId } from '../../../raft/messages.js';
import { WireViolation } from '../../../wire/violation.js';
import type { HubTick } from './hub-timer.js';
import { Link } from './link.js';
import { splitPacket } from './packet.js';
import { duplicateSocket } from './pipe-greeting.js';
import type { HubNotice, HubRequest, PipeRequest } from './ports.js';
import { ThreadPort } from './thread-port.js';

/** The hub stops taking packets in when a thread is behind by more than the first number, until all are within the second. */
export const UNREAD_BYTES_MAX: number = 64 * 1024 * 1024;
const UNREAD_BYTES_RESUME = 48 * 1024 * 1024;
/** Credit below this size is given only at this interval, so that a heartbeat does not wake its sender a second time. */
const SMALL_CREDIT_BYTES = 16 * 1024;
const SMALL_CREDIT_MS = 5000;

interface Session {
  readonly number: number;
  /** Null for the session of the node with itself. */
  readonly link: Link | null;
}

/** Moves packets between the ports of this node's threads and the open sessions, and applies back-pressure. */
export class Switchboard {
  onUnlinked: () => void = () => {};
  readonly #self: NodeId;
  readonly #nextSession: () => number;
  readonly #log: Logger;
  readonly #sessions = new Map<NodeId, Session>();
  readonly #ports = new Map<number, ThreadPort>();
  /** The keys of `#ports`. */
  #threads: readonly number[] = [];
  #isCongested = false;
  #smallCreditAtMs = 0;

  constructor(self: NodeId, nextSession: () => number, log: Logger) {
    this.#self = self;
    this.#nextSession = nextSession;
    this.#log = log;
    this.#begin(self, null);
  }

  isLinked(node: NodeId): boolean {
    return this.#sessions.has(node);
  }

  /** Gives a thread its port, in place of the one that it had. */
  attach(thread: number, messagePort: MessagePort): void {
    const port = new ThreadPort(messagePort);
    this.#ports.get(thread)?.close();
    this.#ports.set(thread, port);
    this.#onPortsChanged();
    messagePort.on('message', (request: HubRequest | PipeRequest) => {
      if (this.#ports.get(thread) !== port) return;
      if (request.kind === 'ring') this.#ports.get(request.thread)?.tell(request);
      else if (request.kind === 'expect') port.expectPipe(request.name);
      else this.#onRequest(port, request);
    });
    messagePort.on('close', () => {
      if (this.#ports.get(thread) !== port) return;
      this.#ports.delete(thread);
      this.#onPortsChanged();
    });
    for (const [node, { number }] of this.#sessions) port.tell({ kind: 'linked', node, session: number });
  }

  /** Starts a session on an authenticated connection. @param rest what was read beyond the handshake. */
  open(node: NodeId, socket: Socket, rest: Uint8Array): void {
    this.close(node, 'the node connected again');
    const link = new Link(socket, {
      onPacket: (packet, isOwned) => this.#distribute(node, packet, isOwned),
      onReadEnd: () => this.#flush(node),
      onClosed: (why, isViolation) => {
        if (isViolation) this.#log.error('hub.violation', 'another node sent invalid data, and its link is closed', { peer: node, why });
        else this.#log.info('hub.unlinked', 'the link to another node is closed', { peer: node, why });
        this.#end(node);
      },
    });
    this.#log.info('hub.linked', 'the link to another node is open', { peer: node });
    this.#begin(node, link);
    link.setReading(!this.#isCongested);
    link.read(rest);
  }

  /** Gives the connection of a pipe to the thread that expects it. The caller closes its own socket. @returns whether a thread got it. */
  passPipe(name: string, socket: Socket): boolean {
    for (const port of this.#ports.values()) {
      if (!port.expectedPipes.delete(name)) continue;
      const descriptor = duplicateSocket(socket);
      if (descriptor >= 0) port.tell({ kind: 'socket', name, descriptor });
      return descriptor >= 0;
    }
    return false;
  }

  /** Ends the session with another node, if there is one. */
  close(node: NodeId, why: string): void {
    this.#sessions.get(node)?.link?.close(why);
  }

  /** @returns whether a peer is overdue. */
  tick(tick: HubTick): boolean {
    const { nowMs } = tick;
    let isOverdue = false;
    for (const { link } of this.#sessions.values()) if (link?.tick(tick) === true) isOverdue = true;
    const givesAll = nowMs >= this.#smallCreditAtMs;
    if (givesAll) this.#smallCreditAtMs = nowMs + SMALL_CREDIT_MS;
    this.#flushCredits(givesAll ? 0 : SMALL_CREDIT_BYTES);
    return isOverdue;
  }

  #onRequest(port: ThreadPort, request: HubRequest): void {
    if (request.kind === 'read') {
      port.unreadBytes -= request.bytes;
      if (this.#isCongested) this.#reviewCongestion();
      return;
    }
    const { node, session } = request;
    const open = this.#sessions.get(node);
    const link = open?.number === session ? open.link : undefined;
    if (request.kind === 'reset') {
      if (link === null) this.#resetOwnSession(request.why);
      else link?.close(request.why);
      return;
    }
    const { length } = request.bytes;
    if (link === undefined) port.addCredit(node, session, length, false);
    else if (link !== null) link.send(request.bytes, () => port.addCredit(node, session, length, false));
    else {
      this.#deliverLocally(request.bytes);
      port.addCredit(node, session, length, this.#isCongested);
    }
  }

  #deliverLocally(packet: Uint8Array): void {
    try {
      this.#distribute(this.#self, packet, true);
      this.#flush(this.#self);
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.#resetOwnSession(error.message);
    }
  }

  #resetOwnSession(why: string): void {
    this.#log.warn('hub.reset', 'the link between the threads of this node is reset', { why });
    this.#end(this.#self);
    this.#begin(this.#self, null);
  }

  /** @throws WireViolation. */
  #distribute(node: NodeId, packet: Uint8Array, isOwned: boolean): void {
    for (const [thread, frames] of splitPacket(packet, this.#threads))
      this.#ports.get(thread)?.gather(node, frames, isOwned || frames !== packet);
  }

  #flush(node: NodeId): void {
    for (const port of this.#ports.values()) port.flush(node);
    if (!this.#isCongested) this.#reviewCongestion();
  }

  #begin(node: NodeId, link: Link | null): void {
    const number = this.#nextSession();
    this.#sessions.set(node, { number, link });
    this.#tellAll({ kind: 'linked', node, session: number });
  }

  #end(node: NodeId): void {
    this.#sessions.delete(node);
    for (const port of this.#ports.values()) port.dropGathered(); // A violation can end a session in the middle of a read.
    this.#tellAll({ kind: 'unlinked', node });
    this.onUnlinked();
  }

  #tellAll(notice: HubNotice): void {
    for (const port of this.#ports.values()) port.tell(notice);
  }

  #onPortsChanged(): void {
    this.#threads = [...this.#ports.keys()];
    this.#reviewCongestion();
  }

  #reviewCongestion(): void {
    const limit = this.#isCongested ? UNREAD_BYTES_RESUME : UNREAD_BYTES_MAX;
    let isCongested = false;
    for (const port of this.#ports.values()) isCongested ||= port.unreadBytes > limit;
    if (isCongested === this.#isCongested) return;
    this.#isCongested = isCongested;
    for (const { link } of this.#sessions.values()) link?.setReading(!isCongested);
    if (!isCongested) this.#flushCredits(0);
  }

  #flushCredits(bytesMin: number): void {
    for (const port of this.#ports.values()) port.flushCredits(this.#isCongested ? this.#self : NO_NODE, bytesMin);
  }
}

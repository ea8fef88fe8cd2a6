import type { EventLoop } from '../../base/event-loop.js';
import type { NodeId } from '../../raft/messages.js';
import { WireViolation } from '../../wire/violation.js';
import { AT, FRAME_HEAD_BYTES, paddedLength } from '../hub/packet.js';
import { type HubNotice, type HubPort, READ_CREDIT_BYTES } from '../hub/ports.js';
import type { Frame, FrameHead } from './frames.js';
import { PacketWriter } from './packet-writer.js';

/** A packet leaves at the end of the event loop's round, or when it has so many bytes. */
const PACKET_BYTES = 768 * 1024;
/** Packets that one round takes at most; then sockets and timers have their turn. */
const RECEIVE_BYTES_MAX = 4 * 1024 * 1024;
/** A node for which so much waits does not read, and its link is ended. One frame may be longer. */
const WAITING_BYTES_MAX = 512 * 1024 * 1024;

export interface ChannelEvents {
  onLinked(node: NodeId): void;
  onUnlinked(node: NodeId): void;
  /** @throws WireViolation, which ends the link. */
  onFrame(frame: Frame): void;
  /** All frames of this round have been given. */
  onRoundEnd(): void;
  /** Fewer bytes wait for the node than before. */
  onSent(node: NodeId): void;
}

interface Session {
  readonly number: number;
  readonly writer: PacketWriter;
  /** The bytes that the hub has and has not sent yet. */
  unsentBytes: number;
}

/** One thread's end of the links to all nodes, its own included. It batches frames in both directions, one round of the event loop at a time. */
export class Channel {
  readonly #thread: number;
  readonly #loop: EventLoop;
  readonly #events: ChannelEvents;
  readonly #sessions = new Map<NodeId, Session>();
  #port: HubPort | null = null;
  #inbox: HubNotice[] = [];
  #readBytes = 0;
  #isReceiveScheduled = false;
  #isFlushScheduled = false;

  constructor(thread: number, loop: EventLoop, events: ChannelEvents) {
    this.#thread = thread;
    this.#loop = loop;
    this.#events = events;
  }

  get nodes(): NodeId[] {
    return [...this.#sessions.keys()];
  }

  /** Ends all links, and goes on with another port of the hub, or with none. */
  attach(port: HubPort | null): void {
    this.#flush();
    this.#port?.close();
    this.#port = port;
    this.#inbox = [];
    this.#readBytes = 0;
    for (const node of this.nodes) this.#unlink(node);
    port?.onNotice((notice) => {
      if (port === this.#port) this.#onNotice(notice);
    });
  }

  isLinked(node: NodeId): boolean {
    return this.#sessions.has(node);
  }

  /** The bytes that were sent to the node and have not left this one. */
  bytesWaitingFor(node: NodeId): number {
    const session = this.#sessions.get(node);
    return session === undefined ? 0 : session.unsentBytes + session.writer.length;
  }

  /** Sends a frame whose body is the pieces, which are copied within the call. It is dropped if the node is not linked. */
  send(node: NodeId, head: FrameHead, pieces: readonly Uint8Array[]): void {
    const session = this.#sessions.get(node);
    if (session === undefined) return;
    session.writer.add(head, pieces);
    if (session.writer.length >= PACKET_BYTES) this.#post(node, session);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#loop.soon(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  /** Ends the link to a node. Nothing more of its session is received. */
  reset(node: NodeId, why: string): void {
    const session = this.#sessions.get(node);
    if (session === undefined) return;
    this.#port?.post({ kind: 'reset', node, session: session.number, why });
    this.#unlink(node);
  }

  #flush(): void {
    for (const [node, session] of this.#sessions) {
      if (session.unsentBytes > WAITING_BYTES_MAX) this.reset(node, 'the node does not read what is sent to it');
      else if (session.writer.length > 0) this.#post(node, session);
    }
  }

  #post(node: NodeId, session: Session): void {
    session.unsentBytes += session.writer.length;
    this.#port?.post({ kind: 'packet', node, session: session.number, bytes: session.writer.take() });
  }

  #onNotice(notice: HubNotice): void {
    this.#inbox.push(notice);
    this.#receiveSoon();
  }

  #receiveSoon(): void {
    if (this.#isReceiveScheduled) return;
    this.#isReceiveScheduled = true;
    this.#loop.soon(() => {
      this.#isReceiveScheduled = false;
      this.#receive();
    });
  }

  #receive(): void {
    const inbox = this.#inbox;
    let bytes = 0;
    let count = 0;
    for (; count < inbox.length && bytes < RECEIVE_BYTES_MAX && inbox === this.#inbox; count += 1) bytes += this.#take(inbox[count]);
    inbox.splice(0, count);
    this.#events.onRoundEnd();
    this.#readBytes += bytes;
    if (this.#readBytes >= READ_CREDIT_BYTES) {
      this.#port?.post({ kind: 'read', bytes: this.#readBytes });
      this.#readBytes = 0;
    }
    if (this.#inbox.length > 0) this.#receiveSoon();
  }

  /** @returns the bytes of a packet. */
  #take(notice: HubNotice): number {
    const { node } = notice;
    const session = this.#sessions.get(node);
    switch (notice.kind) {
      case 'packet':
        if (session !== undefined) this.#read(node, session, notice.bytes);
        return notice.bytes.length;
      case 'sent':
        if (session?.number !== notice.session) return 0;
        session.unsentBytes -= notice.bytes;
        this.#events.onSent(node);
        return 0;
      case 'linked':
        this.#unlink(node);
        this.#sessions.set(node, { number: notice.session, writer: new PacketWriter(this.#thread), unsentBytes: 0 });
        this.#events.onLinked(node);
        return 0;
      case 'unlinked':
        this.#unlink(node);
        return 0;
    }
  }

  /** The hub has checked the lengths of the frames. */
  #read(node: NodeId, session: Session, bytes: Uint8Array): void {
    const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2);
    try {
      for (let at = 0; at < bytes.length && this.#sessions.get(node) === session; ) {
        const length = words[(at + AT.length) >> 2];
        this.#events.onFrame({
          node,
          source: bytes[at + AT.source],
          kind: bytes[at + AT.kind],
          from: words[(at + AT.from) >> 2],
          to: words[(at + AT.to) >> 2],
          incarnation: words[(at + AT.incarnation) >> 2],
          extra: words[(at + AT.extra) >> 2],
          bytes,
          words,
          at: at + FRAME_HEAD_BYTES,
          end: at + length,
        });
        at += paddedLength(length);
      }
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.reset(node, error.message);
    }
  }

  #unlink(node: NodeId): void {
    if (this.#sessions.delete(node)) this.#events.onUnlinked(node);
  }
}

import type { EventLoop } from '../../../base/event-loop.js';
import type { NodeId } from '../../../raft/messages.js';
import { type HubNotice, type HubPort, READ_CREDIT_BYTES } from '../hub/ports.js';
import { FILLS } from './direct-steps.js';
import type { Frame, FrameHead } from './frames.js';
import { type DirectOptions, NodeSession } from './node-session.js';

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

/** One thread's end of the links to all nodes, its own included. It batches frames in both directions, one round of the event loop at a time. */
export class Channel {
  readonly #thread: number;
  readonly #loop: EventLoop;
  readonly #events: ChannelEvents;
  readonly #direct: DirectOptions | null;
  readonly #sessions = new Map<NodeId, NodeSession>();
  #port: HubPort | null = null;
  #inbox: HubNotice[] = [];
  #readBytes = 0;
  #isReceiveScheduled = false;
  #isFlushScheduled = false;

  /** @param direct null if all frames go through the hub. */
  constructor(thread: number, loop: EventLoop, events: ChannelEvents, direct: DirectOptions | null = null) {
    this.#direct = direct;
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

  /** The bytes of all packets that have not left this node. */
  get bytesWaiting(): number {
    let bytes = 0;
    for (const session of this.#sessions.values()) bytes += session.bytesWaiting;
    return bytes;
  }

  /** The bytes that wait in this node on the way to a thread. */
  bytesWaitingFor(node: NodeId, thread: number): number {
    return this.#sessions.get(node)?.bytesWaitingFor(thread) ?? 0;
  }

  /** Whether frames for that thread bypass the hub. */
  isDirect(node: NodeId, thread: number): boolean {
    return this.#sessions.get(node)?.isDirect(thread) === true;
  }

  /** Sends a frame whose body is the pieces, which are copied within the call. It is dropped if the node is not linked. */
  send(node: NodeId, head: FrameHead, pieces: readonly Uint8Array[]): void {
    this.#sessions.get(node)?.send(head.thread, head, pieces);
  }

  /** Like `send`, for the parts of a fill. They have no order with other frames. */
  sendFill(node: NodeId, head: FrameHead, pieces: readonly Uint8Array[]): void {
    this.#sessions.get(node)?.send(head.thread + FILLS, head, pieces);
  }

  /** Opens pipes for busy routes, and closes idle ones. */
  onSecond(): void {
    for (const session of this.#sessions.values()) session.onSecond();
  }

  /** A thread has a successor, which has none of its pipes. */
  onThreadReplaced(node: NodeId, thread: number): void {
    this.#sessions.get(node)?.onThreadReplaced(thread);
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
      if (session.bytesWaiting > WAITING_BYTES_MAX) this.reset(node, 'the node does not read what is sent to it');
      else session.flush();
    }
  }

  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#loop.soon(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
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
    for (const session of this.#sessions.values()) session.receiveDirect();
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
        session?.read(notice.bytes, true);
        return notice.bytes.length;
      case 'sent':
        if (session?.number !== notice.session) return 0;
        session.unsentBytes -= notice.bytes;
        this.#events.onSent(node);
        return 0;
      case 'linked':
        this.#unlink(node);
        this.#sessions.set(node, this.#open(node, notice.session));
        this.#events.onLinked(node);
        return 0;
      case 'unlinked':
        this.#unlink(node);
        return 0;
    }
  }

  #open(node: NodeId, number: number): NodeSession {
    return new NodeSession(node, number, {
      thread: this.#thread,
      port: this.#port as HubPort,
      direct: this.#direct,
      onFrame: (frame) => this.#events.onFrame(frame),
      onViolation: (why) => this.reset(node, why),
      onSent: () => this.#events.onSent(node),
      flushSoon: () => this.#flushSoon(),
      receiveSoon: () => this.#receiveSoon(),
    });
  }

  #unlink(node: NodeId): void {
    this.#sessions.get(node)?.close();
    if (this.#sessions.delete(node)) this.#events.onUnlinked(node);
  }
}

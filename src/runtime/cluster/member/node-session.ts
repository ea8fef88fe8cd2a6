import type { NodeId } from '../../../raft/messages.js';
import { WireViolation } from '../../../wire/violation.js';
import { ALL_THREADS, AT, FRAME_HEAD_BYTES, MAIN_THREAD, paddedLength } from '../hub/packet.js';
import type { HubPort, PipeReader, PipeReaderEvents, PipeWriter, PipeWriterEvents } from '../hub/ports.js';
import { DirectReceivers } from './direct-receivers.js';
import { DirectSenders } from './direct-senders.js';
import { FILLS, type SendStep, STEP } from './direct-steps.js';
import { FRAME, type Frame, type FrameHead } from './frames.js';
import { PacketWriter } from './packet-writer.js';

/** A packet is sent at the end of the event loop's round, or when it reaches this size. */
const PACKET_BYTES = 768 * 1024;
/** A message for all threads of another node crosses the network once for each pipe, so a thread has only a few. */
const REMOTE_PIPES_MAX = 4;
const LOCAL_PIPES_MAX = 32;

/** What a thread must know to bypass the hub. */
export interface DirectOptions {
  readonly self: NodeId;
  /** The host:port of a node's hub, or null while the cluster may have nodes that know no pipes. */
  addressOf(node: NodeId): string | null;
}

export interface SessionHost {
  readonly thread: number;
  readonly port: HubPort;
  readonly direct: DirectOptions | null;
  /** @throws WireViolation. */
  onFrame(frame: Frame): void;
  onViolation(why: string): void;
  onSent(): void;
  flushSoon(): void;
  receiveSoon(): void;
}

/** One thread's frames to and from one node, for one session. A frame stays within the thread, takes a pipe, or goes through the hub. */
export class NodeSession {
  readonly number: number;
  /** The bytes that the hub has and has not sent yet. */
  unsentBytes = 0;
  readonly #node: NodeId;
  readonly #host: SessionHost;
  readonly #toHub: PacketWriter;
  /** The frames of this thread to itself. Null in the session with another node. */
  readonly #toSelf: PacketWriter | null;
  readonly #senders: DirectSenders;
  readonly #receivers: DirectReceivers;
  #isClosed = false;

  constructor(node: NodeId, number: number, host: SessionHost) {
    const { thread, port, direct } = host;
    const isLocal = node === direct?.self;
    this.number = number;
    this.#node = node;
    this.#host = host;
    // Repeats save only the network.
    this.#toHub = new PacketWriter(thread, !isLocal);
    this.#toSelf = isLocal ? new PacketWriter(thread, false) : null;
    this.#senders = new DirectSenders({
      thread,
      pipesMax: isLocal ? LOCAL_PIPES_MAX : REMOTE_PIPES_MAX,
      busyBytesPerSecond: port.pipes?.busyBytesPerSecond ?? Number.POSITIVE_INFINITY,
      offer: (route, events) => this.#offer(route % FILLS, events),
      sendStep: this.#sendStep,
      onSent: host.onSent,
    });
    this.#receivers = new DirectReceivers({
      accept: (ticket, events) => this.#accept(ticket, events),
      sendStep: this.#sendStep,
      onReadable: host.receiveSoon,
      read: (packet) => this.read(packet, false),
    });
  }

  /** The bytes of whole packets that have not left this node. */
  get bytesWaiting(): number {
    return this.unsentBytes + this.#senders.bytesWaiting;
  }

  /** The bytes that wait on the way to one thread. */
  bytesWaitingFor(thread: number): number {
    if (thread === this.#host.thread && this.#toSelf !== null) return this.#toSelf.length;
    return this.isDirect(thread) ? this.#senders.bytesWaitingFor(thread) : this.unsentBytes + this.#toHub.length;
  }

  isDirect(thread: number): boolean {
    return (thread === this.#host.thread && this.#toSelf !== null) || this.#senders.writerOf(thread) !== null;
  }

  send(route: number, head: FrameHead, pieces: readonly Uint8Array[]): void {
    if (route === this.#host.thread && this.#toSelf !== null) {
      this.#toSelf.add(head, pieces);
      this.#host.receiveSoon();
      return;
    }
    const writer = this.#senders.writerOf(route) ?? this.#toHub;
    const before = writer.length;
    const isRepeat = writer.add(head, pieces, route === ALL_THREADS && this.#senders.threads.length > 0);
    if (route === ALL_THREADS) {
      for (const thread of this.#senders.threads) this.send(thread, head, pieces);
      if (this.#toSelf !== null) this.send(this.#host.thread, head, pieces);
    } else if (writer === this.#toHub && route !== MAIN_THREAD) this.#senders.onHubFrame(route, writer.length - before, isRepeat);
    if (writer.length >= PACKET_BYTES) this.flush();
    this.#host.flushSoon();
  }

  flush(): void {
    this.#senders.flush();
    if (this.#toHub.length === 0) return;
    this.unsentBytes += this.#toHub.length;
    this.#host.port.post({ kind: 'packet', node: this.#node, session: this.number, bytes: this.#toHub.take() });
  }

  /** Reads the frames that have not come through the hub. */
  receiveDirect(): void {
    if (this.#toSelf !== null && this.#toSelf.length > 0) {
      this.read(this.#toSelf.take(), false);
      this.#host.onSent();
    }
    this.#receivers.deliver();
  }

  read(bytes: Uint8Array, isFromHub: boolean): void {
    const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2);
    try {
      for (let at = 0; at < bytes.length && !this.#isClosed;) {
        const length = words[(at + AT.length) >> 2];
        if (!(length >= FRAME_HEAD_BYTES && length <= bytes.length - at)) throw new WireViolation('a frame does not fit its packet');
        const frame: Frame = {
          node: this.#node,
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
        };
        if (frame.kind === FRAME.pipe) this.#onStep(frame);
        else if (!(isFromHub && this.#comesDirectly(frame.source, bytes[at + AT.isCopied] === 1))) this.#host.onFrame(frame);
        at += paddedLength(length);
      }
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.#host.onViolation(error.message);
    }
  }

  onSecond(): void {
    this.#senders.onSecond();
  }

  onThreadReplaced(thread: number): void {
    for (const route of [thread, thread + FILLS]) {
      this.#senders.drop(route);
      this.#receivers.drop(route);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#senders.close();
    this.#receivers.close();
  }

  /** The hub also gives a frame for all threads to those that get their own copy, in order with the other frames of their route. */
  #comesDirectly(source: number, isCopied: boolean): boolean {
    return (source === this.#host.thread && this.#toSelf !== null) || (isCopied && this.#receivers.isStarted(source));
  }

  readonly #sendStep: SendStep = (step, route, id, packets = 0, ticket = new Uint8Array(0)) => {
    const thread = route % FILLS;
    this.#toHub.add({ thread, kind: FRAME.pipe, from: step, to: route - thread, incarnation: id, extra: packets }, [ticket]);
    this.#host.flushSoon();
  };

  #onStep({ source, from: step, to, incarnation: id, extra: packets, bytes, at, end }: Frame): void {
    const route = to === FILLS ? source + FILLS : source;
    if (step === STEP.offer) this.#receivers.onOffer(route, id, bytes.slice(at, end));
    else if (step === STEP.start) this.#receivers.onStart(route, id);
    else if (step === STEP.end) this.#receivers.onEnd(route, id, packets);
    else if (step === STEP.accept || step === STEP.lost) this.#senders.onStep(step, route, id);
    else throw new WireViolation('a step of a pipe is unknown');
  }

  #offer(thread: number, events: PipeWriterEvents): PipeWriter | null {
    const { port, direct } = this.#host;
    if (port.pipes === undefined || direct === null) return null;
    if (this.#node === direct.self) return port.pipes.offerRing(thread, events);
    return direct.addressOf(this.#node) === null ? null : port.pipes.offerSocket(events);
  }

  #accept(ticket: Uint8Array, events: PipeReaderEvents): PipeReader | null {
    const { port, direct } = this.#host;
    if (port.pipes === undefined || direct === null) return null;
    if (this.#node === direct.self) return port.pipes.acceptRing(ticket, events);
    const address = direct.addressOf(this.#node);
    return address === null ? null : port.pipes.acceptSocket(address, ticket, events);
  }
}

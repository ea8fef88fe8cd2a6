import type { PipeWriter, PipeWriterEvents } from '../hub/ports.js';
import { FILLS, type SendStep, STEP } from './direct-steps.js';
import { PacketWriter } from './packet-writer.js';

/** Passing a frame through two hubs costs about as much as this number of bytes. */
const FRAME_WEIGHT_BYTES = 1024;
const OPENING_SECONDS_MAX = 5;
const IDLE_SECONDS_MAX = 30;
const RETRY_SECONDS = 10;

export interface DirectSendersParts {
  readonly thread: number;
  /** The limit for pipes to this node, without those for fills. */
  readonly pipesMax: number;
  readonly busyBytesPerSecond: number;
  /** @returns null if no pipe can be made now. */
  offer(route: number, events: PipeWriterEvents): PipeWriter | null;
  readonly sendStep: SendStep;
  onSent(): void;
}

interface Sender {
  readonly id: number;
  readonly pipe: PipeWriter;
  /** Null until the route has moved to the pipe. */
  writer: PacketWriter | null;
  isAccepted: boolean;
  sentPackets: number;
  idleSeconds: number;
}

/** Moves the busy routes from this thread to one node into pipes, and idle ones back to the hub. See direct-steps.ts. */
export class DirectSenders {
  readonly #parts: DirectSendersParts;
  /** All three are keyed by route. */
  readonly #senders = new Map<number, Sender>();
  readonly #weights = new Map<number, number>();
  readonly #retrySeconds = new Map<number, number>();
  #lastRoute = 0;
  #lastWeight = 0;
  #idLast = 0;

  constructor(parts: DirectSendersParts) {
    this.#parts = parts;
  }

  /** @returns null if the route goes through the hub. */
  writerOf(route: number): PacketWriter | null {
    return this.#senders.get(route)?.writer ?? null;
  }

  /** The threads to which ordinary frames go through a pipe. */
  get threads(): number[] {
    return [...this.#senders.keys()].filter((route) => route < FILLS && this.writerOf(route) !== null);
  }

  bytesWaitingFor(route: number): number {
    const sender = this.#senders.get(route);
    return sender?.writer ? sender.writer.length + sender.pipe.waitingBytes : 0;
  }

  get bytesWaiting(): number {
    let bytes = 0;
    for (const { pipe } of this.#senders.values()) bytes += pipe.waitingBytes;
    return bytes;
  }

  /** A frame goes through the hub. A body that is repeated for several threads does not count, because the hub sends it only once. */
  onHubFrame(route: number, bytes: number, isRepeat: boolean): void {
    if (!isRepeat) this.#lastRoute = route;
    const change = isRepeat ? -this.#lastWeight : bytes + FRAME_WEIGHT_BYTES;
    this.#lastWeight = isRepeat ? 0 : change;
    this.#weights.set(this.#lastRoute, (this.#weights.get(this.#lastRoute) ?? 0) + change);
  }

  onStep(step: number, route: number, id: number): void {
    const sender = this.#senders.get(route);
    if (sender?.id !== id) return;
    if (step === STEP.lost) this.#giveUp(route);
    else {
      sender.isAccepted = true;
      this.#maybeStart(route);
    }
  }

  flush(): void {
    for (const sender of this.#senders.values()) this.#flush(sender);
  }

  onSecond(): void {
    for (const [route, seconds] of this.#retrySeconds) {
      if (seconds > 1) this.#retrySeconds.set(route, seconds - 1);
      else this.#retrySeconds.delete(route);
    }
    for (const [route, sender] of this.#senders) {
      sender.idleSeconds = this.bytesWaitingFor(route) > 0 ? 0 : sender.idleSeconds + 1;
      if (sender.writer === null && sender.idleSeconds > OPENING_SECONDS_MAX) this.#giveUp(route);
      else if (sender.idleSeconds > IDLE_SECONDS_MAX) this.#end(route);
    }
    if (this.#weights.size === 0) return;
    const busy = [...this.#weights].filter(([, weight]) => weight >= this.#parts.busyBytesPerSecond);
    this.#weights.clear();
    for (const [route] of busy.sort(([, left], [, right]) => right - left)) this.#maybeOffer(route);
  }

  /** Closes a pipe without telling its reader, who is gone. */
  drop(route: number): void {
    this.#senders.get(route)?.pipe.close();
    this.#senders.delete(route);
    this.#retrySeconds.delete(route);
  }

  close(): void {
    for (const route of this.#senders.keys()) this.drop(route);
  }

  #flush(sender: Sender): void {
    if (sender.writer === null || sender.writer.length === 0) return;
    sender.sentPackets = (sender.sentPackets + 1) | 0;
    sender.idleSeconds = 0;
    sender.pipe.send(sender.writer.lend());
  }

  #maybeOffer(route: number): void {
    const { offer, pipesMax, sendStep, onSent } = this.#parts;
    if (this.#senders.has(route) || this.#retrySeconds.has(route)) return;
    if (route < FILLS && [...this.#senders.keys()].filter((other) => other < FILLS).length >= pipesMax) return;
    const pipe = offer(route, { onOpen: () => this.#maybeStart(route), onSent, onLost: () => this.#giveUp(route) });
    if (pipe === null) return;
    this.#idLast += 1;
    this.#senders.set(route, { id: this.#idLast, pipe, writer: null, isAccepted: false, sentPackets: 0, idleSeconds: 0 });
    sendStep(STEP.offer, route, this.#idLast, 0, pipe.ticket);
  }

  #maybeStart(route: number): void {
    const sender = this.#senders.get(route);
    if (sender === undefined || sender.writer !== null || !sender.isAccepted || !sender.pipe.isOpen) return;
    this.#parts.sendStep(STEP.start, route, sender.id);
    sender.writer = new PacketWriter(this.#parts.thread, false);
  }

  #giveUp(route: number): void {
    this.#end(route);
    this.#retrySeconds.set(route, RETRY_SECONDS);
  }

  #end(route: number): void {
    const sender = this.#senders.get(route);
    if (sender === undefined) return;
    this.#flush(sender);
    this.drop(route);
    this.#parts.sendStep(STEP.end, route, sender.id, sender.sentPackets);
    this.#parts.onSent();
  }
}

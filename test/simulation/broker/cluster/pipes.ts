import type { PipeReader, PipeReaderEvents, Pipes, PipeWriter, PipeWriterEvents } from '../../../../src/runtime/cluster/hub/ports.js';
import { type Actor, Channel } from '../scheduler.js';

/* The pipes of src/runtime/cluster/hub/ports.ts. Each has a delay of its own, so it overtakes the hub and other pipes, or falls behind them. */

const RING_MS = [0.02, 0.1, 1];
const SOCKET_MS = [0.1, 0.3, 2];
/** Simulated clients send little, so most threads open pipes much sooner than the product does. */
const BUSY_BYTES_PER_SECOND = [4 * 1024, 16 * 1024, 128 * 1024];

export interface PipeNetwork {
  /** The pipes that were offered. A ticket is an index into them. */
  readonly pipes: SimulatedPipe[];
  readonly traffic: { packets: number; bytes: number };
  isBlocked(left: number, right: number): boolean;
  carry(from: number, to: number, bytes: number, then: () => void): void;
}

interface ReaderEnd {
  readonly node: number;
  readonly wire: Channel;
  readonly events: PipeReaderEvents;
  isOpen: boolean;
}

export class SimulatedPipe implements PipeWriter {
  readonly ticket: Uint8Array;
  readonly waitingBytes = 0;
  isOpen = false;
  readonly #network: PipeNetwork;
  readonly #node: number;
  readonly #thread: Actor;
  readonly #events: PipeWriterEvents;
  /** What was sent while the way was blocked. */
  readonly #held: (() => void)[] = [];
  #reader: ReaderEnd | null = null;
  #isClosed = false;

  constructor(network: PipeNetwork, node: number, thread: Actor, events: PipeWriterEvents) {
    this.ticket = Buffer.from(String(network.pipes.push(this) - 1));
    this.#network = network;
    this.#node = node;
    this.#thread = thread;
    this.#events = events;
  }

  accept(node: number, thread: Actor, events: PipeReaderEvents): PipeReader {
    const delays = node === this.#node ? RING_MS : SOCKET_MS;
    const delayMs = delays[thread.random.below(delays.length)];
    const reader = { node, wire: new Channel(`a pipe of ${this.#thread.name}`, thread, delayMs), events, isOpen: true };
    this.#reader = reader;
    this.#thread.after(delayMs, () => {
      this.isOpen = true;
      if (!this.#isClosed) this.#events.onOpen();
    });
    return {
      setReading: () => {},
      close: () => {
        reader.isOpen = false;
        if (node !== this.#node) this.#thread.after(delayMs, () => this.#isClosed || this.#events.onLost());
      },
    };
  }

  send(packet: Uint8Array): void {
    const reader = this.#reader as ReaderEnd;
    const copy = packet.slice();
    if (reader.node !== this.#node) {
      this.#network.traffic.packets += 1;
      this.#network.traffic.bytes += packet.length;
    }
    this.#network.carry(this.#node, reader.node, packet.length, () => {
      this.#held.push(() => reader.isOpen && reader.events.onPacket(copy));
      if (this.#held.length === 1) this.release((left, right) => this.#network.isBlocked(left, right));
    });
  }

  /** Lets the held packets go, unless the way between the two nodes is blocked. */
  release(isBlocked: (left: number, right: number) => boolean): void {
    const reader = this.#reader;
    if (reader === null || this.#held.length === 0 || (reader.node !== this.#node && isBlocked(this.#node, reader.node))) return;
    for (const arrive of this.#held.splice(0)) reader.wire.send(arrive);
  }

  close(): void {
    this.#isClosed = true;
  }
}

export function simulatedPipes(network: PipeNetwork, node: number, thread: Actor): Pipes {
  const accept = (ticket: Uint8Array, events: PipeReaderEvents): PipeReader =>
    network.pipes[Number(Buffer.from(ticket).toString())].accept(node, thread, events);
  const random = thread.scheduler.randomFor(`the pipes of ${thread.name}`);
  return {
    busyBytesPerSecond: BUSY_BYTES_PER_SECOND[random.below(BUSY_BYTES_PER_SECOND.length)],
    offerRing: (_thread, events) => new SimulatedPipe(network, node, thread, events),
    offerSocket: (events) => new SimulatedPipe(network, node, thread, events),
    acceptRing: accept,
    acceptSocket: (_address, ticket, events) => accept(ticket, events),
  };
}

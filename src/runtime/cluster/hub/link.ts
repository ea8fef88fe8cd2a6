import type { Socket } from 'node:net';
import { WireViolation } from '../../../wire/violation.js';
import type { HubTick } from './hub-timer.js';
import { headOf, PacketReader, type PacketSink, PING } from './link-format.js';

const OVERDUE_MS = 750;
const SILENCE_MS_MAX = 1500;

export interface LinkEvents {
  /** @throws WireViolation. */
  readonly onPacket: PacketSink;
  /** All packets of one read have been passed to `onPacket`. */
  onReadEnd(): void;
  /** Called once, and last. @param isViolation the peer sent bytes that break the format. */
  onClosed(why: string, isViolation: boolean): void;
}

/** An authenticated connection to another node. It carries packets, sends pings, and closes when the peer is silent. */
export class Link {
  readonly #socket: Socket;
  readonly #events: LinkEvents;
  readonly #reader: PacketReader;
  #heardMs = performance.now();
  #isCorked = false;
  #isReading = true;
  #isClosed = false;

  constructor(socket: Socket, events: LinkEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#reader = new PacketReader(events.onPacket);
    socket.on('data', (chunk: Buffer) => this.read(chunk));
    socket.on('error', (error) => this.close(error.message));
    socket.on('end', () => this.close('the node closed the connection'));
    socket.on('close', () => this.close('the connection was closed'));
  }

  /** Takes bytes of the connection. It is public for those that came together with the end of the handshake. */
  read(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.#heardMs = performance.now();
    try {
      this.#reader.read(chunk);
      this.#events.onReadEnd();
    } catch (error) {
      // A RangeError means that there is no memory for a packet.
      if (!(error instanceof WireViolation || error instanceof RangeError)) throw error;
      this.close(error.message, true);
    }
  }

  /** The packets of one turn of the event loop go out in one write. @param onSent is called when the kernel has the bytes, or the link is closed. */
  send(packet: Uint8Array, onSent: () => void): void {
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
      setImmediate(this.#uncork);
    }
    this.#socket.write(headOf(packet));
    this.#socket.write(packet, onSent);
  }

  setReading(isReading: boolean): void {
    if (!this.#isReading) this.#heardMs = performance.now();
    this.#isReading = isReading;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  /** @returns whether the peer's ping is overdue. */
  tick({ nowMs, pausedMs, isPingDue }: HubTick): boolean {
    this.#heardMs = this.#isReading ? Math.min(nowMs, this.#heardMs + pausedMs) : nowMs;
    const silentMs = nowMs - this.#heardMs;
    if (silentMs > SILENCE_MS_MAX) this.close('the node does not respond');
    // A ping behind bytes that wait would tell the peer nothing more, and pings must not pile up.
    else if (isPingDue && this.#socket.writableLength === 0) this.#socket.write(PING);
    return silentMs > OVERDUE_MS;
  }

  close(why: string, isViolation = false): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket.destroy();
    this.#events.onClosed(why, isViolation);
  }

  readonly #uncork = (): void => {
    this.#isCorked = false;
    this.#socket.uncork();
  };
}

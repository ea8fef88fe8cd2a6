import type { Socket } from 'node:net';
import { WireViolation } from '../../wire/violation.js';
import { SilenceWatch } from '../threads/silence-watch.js';
import { headOf, PacketReader, type PacketSink, PING } from './link-format.js';

const PING_MS = 250;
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
  readonly #silence = new SilenceWatch(SILENCE_MS_MAX);
  #hasSent = false;
  #sentMs = 0;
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
    this.#silence.heard();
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
    this.#hasSent = true;
    this.#socket.write(headOf(packet));
    this.#socket.write(packet, onSent);
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  tick(nowMs: number): void {
    if (!this.#isReading) this.#silence.heard();
    if (this.#silence.isSilent(nowMs)) {
      this.close('the node does not respond');
      return;
    }
    if (this.#hasSent) this.#sentMs = nowMs;
    this.#hasSent = false;
    // A ping behind bytes that wait would tell the peer nothing more, and pings must not pile up.
    if (nowMs - this.#sentMs < PING_MS || this.#socket.writableLength > 0) return;
    this.#sentMs = nowMs;
    this.#socket.write(PING);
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

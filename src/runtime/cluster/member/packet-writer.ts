import { ALL_THREADS, AT, copyOfPacket, FRAME_HEAD_BYTES, paddedLength, REPEAT } from '../hub/packet.js';
import type { FrameHead } from './frames.js';

const FIRST_BYTES = 64 * 1024;
/** A buffer that has grown beyond this is handed over with its packet, instead of being copied and kept. */
const KEPT_BYTES_MAX = 1024 * 1024;
/** A shorter body is sent again, because that is as cheap as finding out that it repeats. */
const REPEATED_BYTES_MIN = 32;

/** Gathers the frames that one thread sends to one node. */
export class PacketWriter {
  length = 0;
  #bytes: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  #words: Int32Array = new Int32Array(this.#bytes.buffer);
  /** The last frame that is no REPEAT; -1 if there is none. */
  #original = -1;
  readonly #source: number;
  readonly #mayRepeat: boolean;

  /** @param mayRepeat false unless the packets go to the hub, which resolves repeats. */
  constructor(source: number, mayRepeat = true) {
    this.#mayRepeat = mayRepeat;
    this.#source = source;
  }

  /** Appends a frame whose body is the pieces, one behind the other. @returns whether it became a REPEAT. */
  add(head: FrameHead, pieces: readonly Uint8Array[], isCopied = false): boolean {
    let length = FRAME_HEAD_BYTES;
    for (const piece of pieces) length += piece.length;
    const start = this.length;
    const padded = paddedLength(length);
    if (start + padded > this.#bytes.length) this.#grow(start + padded);
    const bytes = this.#bytes;
    const words = this.#words;
    // The padding must not carry old memory to another node.
    words[((start + padded) >> 2) - 2] = 0;
    words[((start + padded) >> 2) - 1] = 0;
    let at = start + FRAME_HEAD_BYTES;
    for (const piece of pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    const isRepeat = this.#mayRepeat && head.thread !== ALL_THREADS && this.#repeats(head, start, length);
    words[(start + AT.length) >> 2] = isRepeat ? FRAME_HEAD_BYTES : length;
    words[(start + AT.thread) >> 2] = head.thread | ((isRepeat ? REPEAT : head.kind) << 8) | (this.#source << 16);
    if (isCopied) bytes[start + AT.isCopied] = 1;
    words[(start + AT.from) >> 2] = head.from;
    words[(start + AT.to) >> 2] = head.to;
    words[(start + AT.incarnation) >> 2] = head.incarnation;
    words[(start + AT.extra) >> 2] = head.extra;
    if (!isRepeat) this.#original = head.thread === ALL_THREADS ? -1 : start;
    this.length = start + (isRepeat ? FRAME_HEAD_BYTES : padded);
    return isRepeat;
  }

  /** @returns the packet, in a buffer that nothing else uses. The writer is empty again. */
  take(): Uint8Array {
    const packet = this.lend();
    return packet.buffer === this.#bytes.buffer ? copyOfPacket(packet) : packet;
  }

  /** Like `take`, but the packet is good only until the next `add`. */
  lend(): Uint8Array {
    const packet = new Uint8Array(this.#bytes.buffer, 0, this.length);
    this.length = 0;
    this.#original = -1;
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#use(Buffer.allocUnsafeSlow(KEPT_BYTES_MAX));
    return packet;
  }

  /** Whether the frame that is being written has the body of the original, and another receiver. */
  #repeats({ kind, to }: FrameHead, start: number, length: number): boolean {
    const original = this.#original;
    const bytes = this.#bytes;
    if (original < 0 || length < FRAME_HEAD_BYTES + REPEATED_BYTES_MIN || bytes[original + AT.kind] !== kind) return false;
    if (this.#words[(original + AT.length) >> 2] !== length || this.#words[(original + AT.to) >> 2] === to) return false;
    return bytes.compare(bytes, original + FRAME_HEAD_BYTES, original + length, start + FRAME_HEAD_BYTES, start + length) === 0;
  }

  #grow(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(grown, 0, 0, this.length);
    this.#use(grown);
  }

  #use(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#words = new Int32Array(bytes.buffer);
  }
}

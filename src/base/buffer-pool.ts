import { copyPieces, lengthOf } from './byte-pieces.js';

const BUFFER_BYTES_MIN = 512;
/** Free buffers take at most this much together. A longer buffer than half of it is not pooled. */
const FREE_BYTES_MAX = 16 * 2 ** 20;

interface FreeBuffers {
  readonly bySize: Map<number, ArrayBufferLike[]>;
  bytes: number;
}

/**
 * Reuses the short-lived buffers of one thread. V8 collects the whole heap each time that 64 MiB of buffers were allocated, which costs
 * several times as much as filling them. Releasing a buffer is optional, and the free ones go with the next full collection.
 */
export class BufferPool {
  readonly #taken = new WeakSet<ArrayBufferLike>();
  #free: WeakRef<FreeBuffers> | null = null;

  /** Returns `length` bytes with arbitrary contents. They begin their buffer. */
  take(length: number): Uint8Array {
    if (length > FREE_BYTES_MAX / 2) return new Uint8Array(length);
    let size = BUFFER_BYTES_MIN;
    while (size < length) size *= 2;
    const free = this.#freeBuffers();
    const reused = free.bySize.get(size)?.pop();
    if (reused !== undefined) free.bytes -= size;
    const buffer = reused ?? Buffer.allocUnsafeSlow(size).buffer;
    this.#taken.add(buffer);
    return new Uint8Array(buffer, 0, length);
  }

  /** Copies the pieces into a buffer of the pool, one behind the other. */
  join(pieces: readonly Uint8Array[]): Uint8Array {
    const joined = this.take(lengthOf(pieces));
    copyPieces(pieces, joined, 0);
    return joined;
  }

  /** Nobody uses the buffer of this view any more, through any view. Memory that is not from `take`, or is released already, is ignored. */
  release({ buffer }: Uint8Array): void {
    if (!this.#taken.delete(buffer)) return;
    const free = this.#freeBuffers();
    const size = buffer.byteLength;
    if (free.bytes + size > FREE_BYTES_MAX) return;
    free.bytes += size;
    const others = free.bySize.get(size);
    if (others === undefined) free.bySize.set(size, [buffer]);
    else others.push(buffer);
  }

  #freeBuffers(): FreeBuffers {
    let free = this.#free?.deref();
    if (free === undefined) {
      free = { bySize: new Map(), bytes: 0 };
      this.#free = new WeakRef(free);
    }
    return free;
  }
}

const EMPTY = Buffer.alloc(0);

/**
 * The input of one connection that its wire has not taken yet. Bytes are never moved or overwritten, so a view of them stays valid:
 * a buffer without room is replaced by one of twice the needed size, which copies each byte a constant number of times.
 */
export class KeptInput {
  bytes: Buffer = EMPTY;
  from = 0;
  to = 0;

  get length(): number {
    return this.to - this.from;
  }

  /** @param spareBytes room for what is expected next, if a new buffer is needed. */
  append(source: Buffer, from: number, to: number, spareBytes: number): void {
    if (this.to + to - from > this.bytes.length) {
      const { length } = this;
      const bytes = Buffer.allocUnsafe(length + to - from + Math.max(length, spareBytes));
      this.bytes.copy(bytes, 0, this.from, this.to);
      this.bytes = bytes;
      this.from = 0;
      this.to = length;
    }
    this.to += source.copy(this.bytes, this.to, from, to);
  }

  /** The bytes before this position are taken. An empty buffer is given up, so an idle connection has none. */
  takeUntil(position: number): void {
    this.from = position;
    if (this.from < this.to) return;
    this.bytes = EMPTY;
    this.from = 0;
    this.to = 0;
  }
}

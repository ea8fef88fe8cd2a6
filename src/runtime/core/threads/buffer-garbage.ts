import { type Collect, exposeCollector } from './collector.js';

/** V8 begins a full collection when buffers have grown by about 12 MiB. */
const COLLECT_BYTES = 6 * 2 ** 20;

/**
 * Frees the buffers of a long transfer while they are young. If the thread makes little other garbage, V8 would find them only by
 * collecting its whole heap, which takes fifty times longer.
 */
export class BufferGarbage {
  readonly #copies: number;
  #collect: Collect | null = null;
  #bytes = 0;

  /** @param copies the number of buffers that each byte passes through on this thread. */
  constructor(copies: number) {
    this.#copies = copies;
  }

  onReceived(bytes: number): void {
    this.#bytes += bytes * this.#copies;
    if (this.#bytes < COLLECT_BYTES) return;
    this.#bytes = 0;
    this.#collect ??= exposeCollector();
    this.#collect('minor');
  }
}

import { type Collect, exposeCollector } from '../threads/collector.js';

/** Each received byte is in two buffers, and V8 begins a full collection when those have grown by about 12 MiB. */
const COLLECT_BYTES = 3 * 2 ** 20;

/**
 * Frees the buffers of downloads while they are young. The thread makes little other garbage, so V8 would find them only by collecting its
 * whole heap, which takes fifty times longer.
 */
export class DownloadGarbage {
  #collect: Collect | null = null;
  #bytes = 0;

  onReceived(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < COLLECT_BYTES) return;
    this.#bytes = 0;
    this.#collect ??= exposeCollector();
    this.#collect('minor');
  }
}

import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { loadNative } from '../../../native/binding.js';
import { type Collect, exposeCollector } from './collector.js';
import { residentBytes } from './resident-memory.js';

/** Garbage is left to V8 while the process uses less than this share of its memory limit. */
const RELAXED_SHARE = 0.4;
/** Beyond that, a thread collects when it has grown by this share of the limit. The shards divide the share among them. */
const GARBAGE_SHARE = 1 / 32;
/** Reading the resident size opens a file. While a thread does not grow, it does so only once in this number of ticks. */
const IDLE_TICKS = 10;
/** Less growth in one tick does not count, because the heartbeats of a cluster allocate small buffers all the time. */
const IDLE_GROWTH_BYTES = 64 * 1024;

function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

/** The measure for a thread that parses long texts. It leaves out small young objects, which V8 frees without a full collection. */
export function bufferAndHeapBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => name !== 'new_space');
  return spaces.reduce((sum, space) => sum + space.space_used_size, bufferBytes());
}

/**
 * Collects a thread's garbage early when the process nears its memory limit. V8 lets each thread pile up 64 MiB and more of dead buffers,
 * which long requests do within a fraction of a second, and it knows nothing of the other threads.
 */
export class GarbageWatch {
  readonly #shardCount: number;
  readonly #usedBytes: () => number;
  readonly #native = loadNative();
  #collect: Collect | null = null;
  /** The lowest measurement since the last collection. */
  #lowestBytes = 0;
  #previousBytes = 0;
  #ticks = 0;

  /** @param shardCount is 1 on the main thread. @param usedBytes measures the memory whose growth is taken for garbage. */
  constructor(shardCount: number, usedBytes: () => number = bufferBytes) {
    this.#shardCount = shardCount;
    this.#usedBytes = usedBytes;
  }

  /** Called on every tick, or before and after each request. */
  look(memoryMaxBytes: number): void {
    const bytes = this.#usedBytes();
    const hasGrown = bytes > this.#previousBytes + IDLE_GROWTH_BYTES;
    this.#previousBytes = bytes;
    this.#ticks += 1;
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    if (!hasGrown && this.#ticks % IDLE_TICKS !== 0) return;
    if (bytes - this.#lowestBytes < (memoryMaxBytes * GARBAGE_SHARE) / this.#shardCount) return;
    if (residentBytes() < memoryMaxBytes * RELAXED_SHARE) return;
    if (this.#collect === null) {
      this.#collect = exposeCollector();
      if (!('unavailable' in this.#native)) this.#native.releaseLargeBlocksAtOnce();
    }
    this.#collect('major');
    this.#lowestBytes = this.#usedBytes();
  }
}

import { loadNative } from '../../native/binding.js';
import { setV8Flag } from '../core/threads/code-caches.js';
import { GarbageWatch } from '../core/threads/garbage-watch.js';
import { residentBytes } from '../core/threads/resident-memory.js';
import { shrinkYoungGeneration } from './young-generation.js';

/** Ticks between two returns of free memory to the system: else the process stays as large as it was at its busiest. */
const RELEASE_TICKS = 150;
/** It must divide RELEASE_TICKS. */
const LOOK_TICKS = 10;
/** Ticks between two attempts to shrink this thread's young generation. LOOK_TICKS must divide it. */
const SHRINK_TICKS = 3000;
/** A shard's `new_space` reaches this size: two semi-spaces of 4 MiB. */
const YOUNG_BYTES_MAX = 8 * 2 ** 20;
/** A process that is short of memory shrinks its young generation as soon as that exceeds this size. V8 would go on to 64 MiB. */
const TIGHT_YOUNG_BYTES_MAX = 24 * 2 ** 20;
/** A heap is collected when it has grown by so much of what was alive. By itself V8 waits for up to 300 %, on every thread. */
const HEAP_GROWTH_PERCENT = 50;
/** Under load a small heap grows by half every few seconds. Full collections at that rate would raise the p99 latency. */
const BUSY_HEAP_GROWTH_PERCENT = 300;
const BUSY_MESSAGES_PER_SECOND = 5000;
/** V8 counts buffers as growth, so records that pass through from the remote store have the same effect. The count changes once a second. */
const BUSY_STORE_BYTES = 8 * 2 ** 20;
/** Heaps may grow further only while the process uses less than this share of its limit, so that they cannot take more than half of it. */
const ROOMY_SHARE = 1 / 8;
/** A process that uses this share of its limit has no room for V8's own growth, even while it starts. */
const TIGHT_SHARE = 1 / 2;
const HEAP_GROWTH_FLAG = /^--heap[-_]growing[-_]percent/;

/** Keeps the process about as large as what it uses, unless it is busy and has memory to spare. */
export class MemoryKeeper {
  readonly #native = loadNative();
  readonly #isSetByOperator = process.execArgv.some((flag) => HEAP_GROWTH_FLAG.test(flag));
  /** Large HTTP and gRPC requests leave their buffers on this thread. */
  readonly #garbage = new GarbageWatch(1);
  #ticks = 0;
  #busyUntilTick = 0;
  #growthPercent = 0;
  #storeBytes = 0;

  /** Called every 100 ms. @param messagesPerSecond the messages that the node receives or its sinks read. @param storeBytes all that it has read from a remote store. */
  onTick(messagesPerSecond: number, memoryMaxBytes: number, storeBytes = 0): void {
    this.#ticks += 1;
    this.#garbage.look(memoryMaxBytes);
    const readsStore = storeBytes - this.#storeBytes >= BUSY_STORE_BYTES;
    this.#storeBytes = storeBytes;
    if (messagesPerSecond >= BUSY_MESSAGES_PER_SECOND || readsStore) this.#busyUntilTick = this.#ticks + RELEASE_TICKS;
    if (this.#ticks % LOOK_TICKS !== 0) return;
    const usedShare = residentBytes() / memoryMaxBytes;
    if (this.#ticks >= this.#busyUntilTick) {
      if (this.#ticks % SHRINK_TICKS === 0) shrinkYoungGeneration(YOUNG_BYTES_MAX);
      else if (usedShare >= TIGHT_SHARE) shrinkYoungGeneration(TIGHT_YOUNG_BYTES_MAX);
    }
    const isStarting = this.#ticks < RELEASE_TICKS;
    // Once a flag is set, V8 discards its cached code, and a thread needs twice the time to start. So the keeper waits, if there is room.
    if (isStarting && usedShare < TIGHT_SHARE) return;
    if (!this.#isSetByOperator) this.#setGrowth(usedShare);
    if ((isStarting || this.#ticks % RELEASE_TICKS === 0) && !('unavailable' in this.#native)) this.#native.releaseFreeMemory();
  }

  #setGrowth(usedShare: number): void {
    const mayGrow = this.#ticks < this.#busyUntilTick && usedShare < ROOMY_SHARE;
    const percent = mayGrow ? BUSY_HEAP_GROWTH_PERCENT : HEAP_GROWTH_PERCENT;
    if (percent === this.#growthPercent) return;
    setV8Flag(`--heap-growing-percent=${percent}`);
    this.#growthPercent = percent;
  }
}

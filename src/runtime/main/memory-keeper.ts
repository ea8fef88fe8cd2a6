import { setFlagsFromString } from 'node:v8';
import { loadNative } from '../../native/binding.js';

/** Ticks between two returns of free memory to the system: else the process stays as large as it was at its busiest. */
const RELEASE_TICKS = 150;
/** A heap is collected when it has grown by so much of what was alive. By itself V8 waits for up to 300 %, on every thread. */
const HEAP_GROWTH_PERCENT = 50;
const HEAP_GROWTH_FLAG = /^--heap[-_]growing[-_]percent/;

/** Keeps the process about as large as what it uses. */
export class MemoryKeeper {
  readonly #native = loadNative();
  #ticks = 0;

  onTick(): void {
    this.#ticks += 1;
    // Not at the start: once a flag is set, V8 takes none of the code that it has compiled before, and a thread needs twice the time to begin.
    if (this.#ticks === RELEASE_TICKS && !process.execArgv.some((flag) => HEAP_GROWTH_FLAG.test(flag)))
      setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
    if (this.#ticks % RELEASE_TICKS === 0 && !('unavailable' in this.#native)) this.#native.releaseFreeMemory();
  }
}

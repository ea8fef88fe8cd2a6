import { setFlagsFromString } from 'node:v8';
import { getEnvironmentData } from 'node:worker_threads';

/* The cells through which the server talks to `bin/bundled.js`, which reads and writes V8's code cache on each thread. */

const HAS_CHANGED_FLAGS = 0;
const IS_STARTING = 1;

const shared = getEnvironmentData('robustmq.code-caches');
/** A process that runs without bundles has no caches. */
const cells = shared instanceof Int32Array ? shared : new Int32Array(2);

/** Lets the threads write their caches, which now contain the code of a whole start. */
export function allowCodeCaches(): void {
  Atomics.store(cells, IS_STARTING, 0);
}

/** V8 refuses code that was written with other flags, so threads that start after this call use separate caches. */
export function setV8Flag(flag: string): void {
  Atomics.store(cells, HAS_CHANGED_FLAGS, 1);
  setFlagsFromString(flag);
}

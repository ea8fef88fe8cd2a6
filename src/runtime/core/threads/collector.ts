import { runInNewContext } from 'node:vm';
import { setV8Flag } from './code-caches.js';

/** Collects this thread's garbage: all of it, or only the young generation. */
export type Collect = (type: 'major' | 'minor') => void;

/** Call it at the first need, because V8 discards its cached code when a flag is set, and threads then start more slowly. */
export function exposeCollector(): Collect {
  setV8Flag('--expose-gc');
  const collect: unknown = runInNewContext('gc');
  return (type) => typeof collect === 'function' && collect({ type });
}

/** Long enough for the messages that refer to the memory to have been handled. */
const RELEASE_DELAY_MS = 1000;

/** Frees shared memory that this thread has let go of. V8 does not count such memory, so an idle thread would keep it alive indefinitely. */
export function collectSoon(): void {
  setTimeout(() => exposeCollector()('major'), RELEASE_DELAY_MS).unref();
}

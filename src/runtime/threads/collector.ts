import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Collects this thread's garbage: all of it, or only the young generation. */
export type Collect = (type: 'major' | 'minor') => void;

/** Call it at the first need, because V8 discards its cached code when a flag is set, and threads then start more slowly. */
export function exposeCollector(): Collect {
  setFlagsFromString('--expose-gc');
  const collect: unknown = runInNewContext('gc');
  // Node 20 takes any options for a minor collection, so a major one gets none.
  return (type) => typeof collect === 'function' && (type === 'major' ? collect() : collect({ type }));
}

import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import type { Logger } from '../../../base/logger.js';
import type { Merger, MergeTask } from '../../../journal/merging/ports.js';

/** The rate limits its work, not its priority. With a niceness of 19 the shards' p99 doubled, probably behind locks that it held. */
const NICE = 1;
/** A new thread compiles its code again, which the shards notice. So it waits for the next segment of a busy lane. */
const IDLE_MS = 300_000;
const YOUNG_HEAP_MIB_MAX = 4;

/** The thread that merges batches for the journals of one shard. It starts with a task, and ends when it is idle. */
export class MergePool {
  #pool: Promise<Piscina<MergeTask, Uint8Array>> | null = null;

  /** Each journal has at most three tasks at a time: one of a segment, and one of each upload. */
  mergerFor(log: Logger, spareShare: () => number): Merger {
    return {
      spareShare,
      merge: async (task) => {
        try {
          this.#pool ??= openPool();
          return await (await this.#pool).run(task);
        } catch (error) {
          log.warn('journal.compression-failed', 'records could not be compressed, and stay as they are for now', { why: String(error) });
          return null;
        }
      },
    };
  }
}

async function openPool(): Promise<Piscina<MergeTask, Uint8Array>> {
  const { Piscina: Pool } = await import('piscina');
  return new Pool<MergeTask, Uint8Array>({
    filename: fileURLToPath(new URL('../../../../workers/merge.js', import.meta.url)),
    name: 'merge',
    minThreads: 0,
    maxThreads: 1,
    idleTimeout: IDLE_MS,
    niceIncrement: NICE,
    recordTiming: false,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_HEAP_MIB_MAX },
  }).on('error', () => undefined); // The thread failed between two tasks, and the next task starts another one.
}

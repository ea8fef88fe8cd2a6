import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import type { Logger } from '../../../base/logger.js';
import { MACHINE } from '../../../base/machine.js';
import type { Merger, MergeTask } from '../../../journal/merging/ports.js';

/** The rate limits its work, not its priority. With a niceness of 19 the shards' p99 doubled, probably behind locks that it held. */
const NICE = 1;
/** A new thread compiles its code again, which the shards notice. So it waits for the next segment of a busy lane. */
const IDLE_MS = 300_000;
/** The node has all time to spare while it uses less than the first share of its processors, and none from the second on. */
const CALM_SHARE = 0.3;
const PEAK_SHARE = 0.6;
const LOAD_PERIOD_MS = 250;
const YOUNG_HEAP_MIB_MAX = 4;

/** The thread that merges batches for the journals of one shard. It starts with a task, and ends when it is idle. */
export class MergePool {
  #pool: Promise<Piscina<MergeTask, Uint8Array>> | null = null;
  #load = { atMs: performance.now(), usage: process.cpuUsage(), spareShare: 1 };

  /** Each journal has at most three tasks at a time: one of a segment, and one of each upload. */
  mergerFor(log: Logger): Merger {
    return {
      spareShare: () => this.#spareShare(),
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

  #spareShare(): number {
    const atMs = performance.now();
    const before = this.#load;
    if (atMs - before.atMs < LOAD_PERIOD_MS) return before.spareShare;
    const { user, system } = process.cpuUsage(before.usage);
    const share = (user + system) / 1000 / (atMs - before.atMs) / MACHINE.cpus;
    const spareShare = Math.max(0, Math.min(1, (PEAK_SHARE - share) / (PEAK_SHARE - CALM_SHARE)));
    this.#load = { atMs, usage: process.cpuUsage(), spareShare };
    return spareShare;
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

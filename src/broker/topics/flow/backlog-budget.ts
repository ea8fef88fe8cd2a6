import { SharedBytes } from '../../../base/shared-bytes.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { StoredRun } from '../messages/stored-run.js';

/*
  One budget for the messages that the sessions of a shard hold in memory: those in queues, and those in flight. The body of a run counts
  once, however many sessions hold it, and so does a large frame that is in several runs.

  A session whose client has not acknowledged lately is restricted early, so that the rest is left for clients that read:

    more than 1/4 used   it has few messages in flight; what a persistent session cannot send at once stays in the log
    more than 1/2 used   sessions that end with their connection are disconnected after a long silence (stalled-sessions.ts)
    more than 3/4 used   their queues take nothing more, and those messages are dropped and counted

  Sessions whose clients acknowledge are restricted only when all of it is used.
*/

/** Memory of the objects around a run's bytes. */
const RUN_OVERHEAD_BYTES = 384;
/** An acknowledgement counts as recent for this many ticks of 100 ms. */
const RECENT_TICKS = 20;

export const NEVER_ACKNOWLEDGED: number = -RECENT_TICKS;

/** Pooled memory is used again, so other runs must not refer to it. */
function isLargeFrame({ bytes, count, memory }: StoredRun): boolean {
  return bytes.length >= LARGE_BYTES && count === 1 && memory === undefined;
}

export class BacklogBudget {
  bytesMax: number = Number.POSITIVE_INFINITY;
  usedBytes = 0;
  tick = 0;
  /** Messages that were dropped and sessions that were disconnected to keep this budget. */
  sacrifices = 0;
  /** A search for stalled sessions is running (stalled-sessions.ts). */
  isScanning = false;
  readonly #largeFrames = new SharedBytes();

  /** A queue entry or a message in flight refers to the run from now on. */
  hold(run: StoredRun): void {
    const holders = run.holders ?? 0;
    if (holders === 0) this.usedBytes += (isLargeFrame(run) ? this.#holdLarge(run) : run.bytes.length) + RUN_OVERHEAD_BYTES;
    run.holders = holders + 1;
  }

  release(run: StoredRun): void {
    run.holders = (run.holders ?? 1) - 1;
    if (run.holders === 0) this.usedBytes -= (isLargeFrame(run) ? this.#releaseLarge(run) : run.bytes.length) + RUN_OVERHEAD_BYTES;
  }

  /** Whether a session gets only a small window. */
  restricts(acknowledgedAtTick: number): boolean {
    return this.#isAbove(1 / 4, acknowledgedAtTick);
  }

  /** Whether messages that exist nowhere else are dropped rather than queued for a session. */
  drops(acknowledgedAtTick: number): boolean {
    return this.#isAbove(3 / 4, acknowledgedAtTick);
  }

  /** @returns the bytes that the frame adds, which are none if another run has the same. */
  #holdLarge(run: StoredRun): number {
    const before = this.#largeFrames.byteLength;
    run.bytes = this.#largeFrames.hold(run.bytes, false);
    return this.#largeFrames.byteLength - before;
  }

  #releaseLarge(run: StoredRun): number {
    const before = this.#largeFrames.byteLength;
    this.#largeFrames.release(run.bytes);
    return before - this.#largeFrames.byteLength;
  }

  #isAbove(share: number, acknowledgedAtTick: number): boolean {
    if (this.usedBytes <= this.bytesMax * share) return false;
    return this.usedBytes > this.bytesMax || this.tick - acknowledgedAtTick >= RECENT_TICKS;
  }
}

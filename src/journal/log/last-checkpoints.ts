import type { Clock } from '../../base/clock.js';
import type { EventLoop } from '../../base/event-loop.js';
import type { StateTables } from '../state/state-tables.js';

/** A start replays fewer bytes than this in a few milliseconds, so a stop does not wait for them. */
const REPLAY_BYTES_MIN = 256 * 1024;
/** Rows that are not written by then stay in the log, and the next start replays them. A shard has three seconds for its whole stop. */
const WAIT_MS_MAX = 1000;
const PAUSE_MS = 2;

type Tables = Pick<StateTables, 'bytesToReplay' | 'checkpointedIndex' | 'requestCheckpoint' | 'onTick'>;

/** Writes the changed rows of a shard's tables at an orderly stop, so that the next start need not replay them. All commits must be durable. */
export async function writeLastCheckpoints(all: readonly Tables[], clock: Clock, loop: EventLoop): Promise<void> {
  if (all.reduce((sum, { bytesToReplay }) => sum + bytesToReplay, 0) < REPLAY_BYTES_MIN) return;
  const endMs = clock.monotonicMs() + WAIT_MS_MAX;
  for (let round = 0; round < WAIT_MS_MAX / PAUSE_MS && clock.monotonicMs() < endMs; round += 1) {
    const behind = all.filter(({ checkpointedIndex }) => Number.isFinite(checkpointedIndex));
    if (behind.length === 0) return;
    for (const tables of behind) {
      tables.requestCheckpoint();
      tables.onTick(clock.nowMs());
    }
    await new Promise<void>((resolve) => loop.after(PAUSE_MS, resolve));
  }
}

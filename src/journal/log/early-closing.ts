import type { BatchRows } from './batch-rows.js';
import type { Lane } from './lane.js';
import type { Partition } from './partition.js';

/** Between two rounds over the partitions that say when their segments are closed. */
const ROUND_MS = 1000;
/** Of one tick. */
const PARTITIONS_PER_TICK = 2000;

interface Waiting {
  readonly lane: Lane;
  readonly partition: Partition;
}

/**
 * Retention and compaction see closed segments only, and a segment has records of many streams. So it is closed before it is full when one of
 * them says that its records must not wait so long.
 */
export class EarlyClosing {
  readonly #lanes: readonly Lane[];
  #queue: Waiting[] = [];
  #nextRoundMs = 0;

  constructor(lanes: readonly Lane[]) {
    this.#lanes = lanes;
  }

  onTick(nowMs: number): void {
    if (this.#queue.length === 0 && (nowMs >= this.#nextRoundMs || nowMs < this.#nextRoundMs - ROUND_MS)) {
      this.#nextRoundMs = nowMs + ROUND_MS;
      for (const lane of this.#lanes)
        for (const group of lane.groups)
          for (const partition of group.partitions())
            if (partition.settings.pace !== undefined && partition.unsealed.length > 0) this.#queue.push({ lane, partition });
    }
    for (let i = 0; i < PARTITIONS_PER_TICK; i += 1) {
      const waiting = this.#queue.pop();
      if (waiting === undefined) return;
      const { lane, partition } = waiting;
      const rows = partition.rowsOf(lane.active);
      if (rows === undefined || !isDue(partition, rows, nowMs)) continue;
      lane.maybeClose(nowMs);
      this.#queue = this.#queue.filter((other) => other.lane !== lane);
    }
  }
}

/** @param rows of the partition in the active segment. */
function isDue({ settings }: Partition, { maxTimestamps, bytes }: BatchRows, nowMs: number): boolean {
  const { pace, isCompacted } = settings;
  if (pace === undefined) return false;
  const { segmentMs, segmentBytes, lagMsMax } = pace;
  const ageMs = nowMs - maxTimestamps.get(0);
  const isOld = (segmentMs > 0 && ageMs >= segmentMs) || (isCompacted && lagMsMax > 0 && ageMs >= lagMsMax);
  return isOld || (segmentBytes > 0 && bytes >= segmentBytes);
}

import { assert } from '../../base/assert.js';
import type { ConfigurationState } from '../../raft/messages.js';
import { type SegmentStore, type StoreDone, StoreError } from '../../storage/ports.js';
import { firstTermOf, storedGeneration } from '../log/generation.js';
import { forkStore } from '../split/fork-store.js';
import { foundLog } from './found-log.js';
import type { Inventory } from './inventory.js';
import { LaneCopy } from './lane-copy.js';
import type { Operation } from './operation.js';
import type { StageLane } from './ports.js';
import { newLanesOf, readSplit, type SplitRow, splitOf, writeSplit } from './split-row.js';

export interface SplitterParts {
  readonly lane: number;
  readonly copy: LaneCopy;
  readonly stage: StageLane;
  /** A copy that has lost data makes no new lanes, because they would not know of the loss. */
  isWhole(): boolean;
}

/** Applies operations to a copy. Before it applies the start of a split, it makes this node's copies of the new lanes. */
export class Splitter {
  /** Resolves when no split reads the copy any more. */
  idle: Promise<unknown> = Promise.resolve();
  readonly #parts: SplitterParts;

  constructor(parts: SplitterParts) {
    this.#parts = parts;
  }

  /** Like `LaneCopy.apply`. @param members those of the lane when the operation was committed. */
  apply(operation: Operation, members: ConfigurationState, done: StoreDone): void {
    const split = splitOf(operation);
    if (split === null) this.#parts.copy.apply(operation, done);
    else
      this.idle = this.#applySplit(split, members).then(
        () => done(null),
        (error: unknown) => {
          if (!(error instanceof StoreError)) throw error;
          done(error);
        },
      );
  }

  /** The row is written last. A copy that has it already may have later operations too, so it must not make the new lanes again. */
  async #applySplit(split: SplitRow, members: ConfigurationState): Promise<void> {
    const { lane, copy, isWhole } = this.#parts;
    const stored = readSplit(copy.store.table);
    if (stored.to > split.to) return;
    if (stored.to < split.to && isWhole()) {
      const results = await Promise.allSettled(newLanesOf(lane, split).map((next) => this.#makeLane(next, split.to, members)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
    await writeSplit(copy.store, split);
    copy.onSplit();
  }

  /** Stages one of `count` lanes with its log groups from this copy, and with a new Raft log. @throws StoreError. */
  #makeLane(lane: number, count: number, members: ConfigurationState): Promise<void> {
    const { copy, stage } = this.#parts;
    assert(lane > this.#parts.lane && lane < count, 'a new lane has a higher number than the lane that it comes from');
    return stage(lane, async (store, logStore) => {
      await forkStore(copy.store, store, (group) => group % count === lane);
      await writeSplit(store, { from: count, to: count });
      // Lost nodes may have made the same lane before its parent was recovered.
      await foundLog(logStore, members, null, firstTermOf(storedGeneration(store.table)) + 1, inventoryOf(store));
    });
  }
}

/** Without an inventory, a new lane would not notice a file that is lost before its first election. */
function inventoryOf(store: SegmentStore): Inventory {
  const copy = new LaneCopy(store);
  for (const { id, isSealed } of copy.list()) if (!isSealed) copy.reader(id);
  return copy.inventory([]);
}

import type { Group } from '../log/group.js';
import type { Lane } from '../log/lane.js';
import type { GroupId, Offset, PartitionKey } from '../ports.js';
import type { Epochs } from './epochs.js';
import { SPANS_TABLE, spansOf } from './spans.js';

/*
  After a split, the new lanes still refer to objects in the folder of their former lane. That lane keeps its floor where it is until each of
  them has answered that it has gathered all references that it had when it was opened. Then it notes the new number of lanes.
  A folder of an older version has no such number, so its lane asks all others once.
*/

/** How a lane reaches those that were split from it. */
export interface OtherLanes {
  /** Asks the leader of the group for `JournalTiering.hasGathered`. `done` gets false if it cannot be asked, and may be called at once. */
  askGathered(group: GroupId, laneCount: number, done: (hasGathered: boolean) => void): void;
}

/** Finds out when a lane is the only one that refers to the objects in its folder. */
export class SharedFolder {
  readonly #epochs: Epochs;
  readonly #lane: number;
  readonly #laneCount: number;
  /** The lanes that may still refer to the folder. A lane has the number of its first log group. */
  #awaited: GroupId[] | null = null;
  #isAsking = false;

  constructor(epochs: Epochs, lane: number, laneCount: number) {
    this.#epochs = epochs;
    this.#lane = lane;
    this.#laneCount = laneCount;
  }

  /** Whether the floor may rise. If not, this asks the other lanes. Call it once a second. */
  confirmExclusive(others: OtherLanes): boolean {
    const noted = this.#epochs.laneCount;
    if (noted === this.#laneCount) return true;
    this.#awaited ??= Array.from({ length: this.#laneCount }, (_, lane) => lane).filter(
      (lane) => lane > this.#lane && (lane - this.#lane) % (noted ?? 1) === 0,
    );
    this.#askNext(this.#awaited, others);
    if (this.#awaited.length > 0) return false;
    this.#epochs.noteLaneCount();
    return true;
  }

  #askNext(awaited: GroupId[], others: OtherLanes): void {
    if (this.#isAsking || awaited.length === 0) return;
    this.#isAsking = true;
    others.askGathered(awaited[0], this.#laneCount, (hasGathered) => {
      this.#isAsking = false;
      if (!hasGathered) return;
      awaited.shift();
      this.#askNext(awaited, others);
    });
  }
}

/** The references that a lane had when it was opened. Later ones are all to its own folder. */
export class EarlierReferences {
  readonly #lane: Lane;
  readonly #ends: { readonly group: Group; readonly key: PartitionKey; readonly end: Offset }[] = [];

  constructor(lane: Lane) {
    this.#lane = lane;
    for (const group of lane.groups) {
      const table = group.table(SPANS_TABLE);
      for (const [name] of table.entries()) {
        const key = Number(name);
        this.#ends.push({ group, key, end: spansOf(table, key).at(-1)?.end ?? 0 });
      }
    }
  }

  /** Whether no reader needs them any more, even after a crash. */
  get areGathered(): boolean {
    const { pins, store } = this.#lane;
    // A segment that was set aside may have had rows of spans.
    if (pins.areObjectsPinned || store.list().some(({ isQuarantined }) => isQuarantined)) return false;
    // The partitions of a deleted stream are gone.
    return this.#ends.every(({ group, key, end }) => (group.find(key)?.keptFrom ?? end) >= end);
  }
}

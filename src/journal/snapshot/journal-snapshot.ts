import { assert } from '../../base/assert.js';
import type { StoredObject } from '../../storage/objects/ports.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import type { DirectObjects } from '../direct/direct-lane.js';
import type { Lane } from '../log/lane.js';
import type { CommitNumber } from '../ports.js';
import { encodeOperation } from '../replication/operation.js';
import type { ShardJournal } from '../shard-journal.js';
import type { HeldSegment } from './held-segment.js';
import { LaneSnapshot } from './lane-snapshot.js';

export type SnapshotItem =
  /** An encoded operation. The segment is 0 for the lane's table. */
  | { readonly kind: 'part'; readonly lane: number; readonly segment: SegmentId; readonly part: Uint8Array }
  /** The backup holds this segment or its beginning, and any parts that follow continue it. */
  | { readonly kind: 'kept'; readonly lane: number; readonly segment: SegmentId }
  | ({ readonly kind: 'object' } & StoredObject)
  | ({ readonly kind: 'direct' } & DirectObjects);

/** A portion of what the backup already has. It crosses between nodes. */
export interface HeldPortion {
  readonly segments: readonly HeldSegment[];
  /** The last name in each folder of tiered objects. Names rise with time, so these suffice to estimate what is new. */
  readonly newestObjects: readonly string[];
}

export function folderOfObject(name: string): string {
  return name.slice(0, name.lastIndexOf('/'));
}

export interface SnapshotExtent {
  /** The size of the segments on the disk, and of the tiered objects, without what the backup holds. */
  readonly bytes: number;
  readonly quarantined: number;
  readonly usesStore: boolean;
}

/** One shard's share of a backup. runtime/operations/backup/README.md explains the steps: pin, pause, resume, read, release. */
export class JournalSnapshot {
  readonly #journal: ShardJournal;
  readonly #lanes: readonly Lane[];
  readonly #laneNumbers: readonly number[];
  readonly #wasWritable: boolean;
  readonly #heldSegments: HeldSegment[] = [];
  readonly #newestObjects = new Map<string, string>();
  /** The first commit that is not in the snapshot. */
  #endCommit: CommitNumber = 0;
  #items: AsyncGenerator<SnapshotItem> | null = null;
  #isReleased = false;

  /** Pins the lanes. @param laneNumbers the numbers of the journal's lanes on the disk, which come before its lane in memory. */
  constructor(journal: ShardJournal, laneNumbers: readonly number[]) {
    this.#journal = journal;
    this.#lanes = journal.lanes.slice(0, laneNumbers.length);
    this.#laneNumbers = laneNumbers;
    this.#wasWritable = journal.state === 'writable';
    for (const { pins } of this.#lanes) {
      pins.isTablePinned = true;
      pins.areObjectsPinned = true;
    }
  }

  /** Whether the checkpoints and the rewrite that had begun have ended. */
  get isPinned(): boolean {
    return this.#lanes.every(({ rewriting, groups }) => rewriting === null && groups.every(({ tables }) => !tables.isWritingCheckpoint));
  }

  get isCommitted(): boolean {
    return this.#journal.closedCommit >= this.#endCommit - 1;
  }

  /** @throws StoreError if the snapshot must be given up. A disk that fills up needs the room of the pinned segments. */
  ensureOpen(): void {
    const { isClosed, hasReserve, state } = this.#journal;
    if (this.#isReleased || isClosed || state === 'failed') throw new StoreError('closed', 'the snapshot has ended');
    if (!hasReserve || (this.#wasWritable && state === 'full')) throw new StoreError('disk-full', 'the disk of the broker is full');
  }

  /** Call it before `pause`. */
  noteHeld({ segments, newestObjects }: HeldPortion): void {
    this.#heldSegments.push(...segments);
    for (const name of newestObjects) this.#newestObjects.set(folderOfObject(name), name);
  }

  /** Takes the snapshot, and sends no later commit until `resume`. Another call replaces the snapshot. Never call it within a turn. */
  pause(): SnapshotExtent {
    const journal = this.#journal;
    assert(this.isPinned, 'the table does not change after the snapshot');
    journal.flushAndPause();
    this.#endCommit = journal.openCommit;
    const lanes = this.#lanes.map((lane, at) => {
      const held = this.#heldSegments.filter((segment) => segment.lane === this.#laneNumbers[at]);
      return new LaneSnapshot(lane, held, journal.shape.groups);
    });
    const objects = journal.groups.flatMap(({ manifest }) => [...manifest.objects.values()]);
    const direct = journal.tiering.directObjects();
    this.#items = this.#list(lanes, objects, direct);
    const newObjects = objects.filter(({ name }) => name > (this.#newestObjects.get(folderOfObject(name)) ?? ''));
    return {
      bytes: lanes.reduce((sum, { newBytes }) => sum + newBytes, 0) + newObjects.reduce((sum, { bytes }) => sum + bytes, 0),
      quarantined: lanes.reduce((sum, { quarantined }) => sum + quarantined, 0),
      usesStore: objects.length + direct.length > 0,
    };
  }

  /** The journal's next flush sends what has waited. @returns whether no commit was sent since `pause`. */
  resume(): boolean {
    this.#journal.isPaused = false;
    return this.#journal.openCommit === this.#endCommit;
  }

  /** @returns null after the last item. @throws StoreError. */
  async next(): Promise<SnapshotItem | null> {
    assert(this.#items !== null && this.isCommitted, 'a snapshot is read when its commits have ended');
    this.ensureOpen();
    return (await this.#items.next()).value ?? null;
  }

  release(): void {
    this.#isReleased = true;
    this.resume();
    for (const { pins } of this.#lanes) pins.release();
  }

  async *#list(
    lanes: readonly LaneSnapshot[],
    objects: readonly StoredObject[],
    direct: readonly DirectObjects[],
  ): AsyncGenerator<SnapshotItem> {
    for (const [at, lane] of this.#laneNumbers.entries())
      for await (const operation of lanes[at].operations(() => this.ensureOpen()))
        if (operation.kind === 'keep') yield { kind: 'kept', lane, segment: operation.segment };
        else yield { kind: 'part', lane, segment: operation.kind === 'table' ? 0 : operation.segment, part: encodeOperation(operation) };
    for (const { name, bytes, checksum } of objects) yield { kind: 'object', name, bytes, checksum };
    for (const folder of direct) yield { kind: 'direct', ...folder };
  }
}

import type { PartitionKey } from '../../../../src/journal/ports.js';

/* What the remote store and the disks saw of tiering. Times are those of the scheduler, and null stands for never. */

export interface ObjectLife {
  readonly name: string;
  /** How many uploads had this name. */
  uploads: number;
  storedMs: number | null;
  deletedMs: number | null;
  /** The checksum with which an upload succeeded. */
  verifiedChecksum: number | null;
  /** The checksum in the object's row, if a committed manifest has ever named it, and whether one still does. */
  namedChecksum: number | null;
  isNamed: boolean;
  /** The first committed row that gave it up: as an orphan, or with the time at which its records expired. */
  givenUp: 'orphan' | number | null;
  /** For an object of direct streams: the committed references that readers still follow, and when the last one was given up. */
  references: number;
  releasedMs: number | null;
}

/** A committed row that makes readers take the records of a partition below `offset` from the store. */
export interface EvictionRow {
  readonly partition: PartitionKey;
  readonly offset: number;
  /** The committed manifest had all records of the partition up to here at that moment. */
  readonly uploadedTo: number;
  readonly atMs: number;
}

export class StoreHistory {
  readonly objects: Map<string, ObjectLife> = new Map();
  readonly evictions: EvictionRow[] = [];
  /** Ranges that readers got from the store. */
  loads = 0;
  /** What tiering had still not done long after the last fault, each as the kind of a finding and its text. */
  readonly undone: (readonly [kind: string, text: string])[] = [];

  lifeOf(name: string): ObjectLife {
    const life = this.objects.get(name) ?? {
      ...{ name, uploads: 0, storedMs: null, deletedMs: null },
      ...{ verifiedChecksum: null, namedChecksum: null, isNamed: false, givenUp: null, references: 0, releasedMs: null },
    };
    this.objects.set(name, life);
    return life;
  }
}

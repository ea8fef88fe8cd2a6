import assert from 'node:assert/strict';
import { type CheckpointName, listCheckpoints } from '../../../src/journal/checkpoints/checkpoint-object.js';
import { decodeGroupCheckpoint, type GroupCheckpoint } from '../../../src/journal/checkpoints/group-checkpoint.js';
import type { Group } from '../../../src/journal/log/group.js';
import type { Partition } from '../../../src/journal/log/partition.js';
import type { PartitionSettings } from '../../../src/journal/ports.js';
import { TIERING_LIMITS_DEFAULT } from '../../../src/journal/tiering/ports.js';
import { MemoryDisk } from '../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { JournalRig, SETTINGS } from '../log/rig.js';
import { MemoryRemote } from '../tiering/memory-remote.js';

export const TIERED: PartitionSettings = { ...SETTINGS, tier: { mode: 'behind', localTimeMs: 0, localBytes: 0 } };
export const CREATED_MS = 1000;
export const FOLDER: string = `checkpoints/${CREATED_MS}/`;
export const STREAM = 3;
const LIMITS = {
  ...TIERING_LIMITS_DEFAULT,
  objectBytes: 600_000,
  uploadIntervalMs: 1000,
  deleteGraceMs: 2000,
  orphanGraceMs: 3_600_000,
  evictBelowBytes: 0,
  checkpointIntervalMs: 3000,
};

/** A journal of one log group that writes checkpoints to a store in memory. */
export class CheckpointWorld {
  readonly remote: MemoryRemote;
  readonly rig: JournalRig;
  isTiered = true;

  /** @param before a journal whose store and time this one goes on with. */
  constructor(disk: MemoryDisk = new MemoryDisk(), before: CheckpointWorld | null = null) {
    this.remote = before?.remote ?? new MemoryRemote();
    this.rig = new JournalRig({
      store: openMemoryStore(disk),
      groupCount: 1,
      remote: this.remote,
      tiering: LIMITS,
      checkpointTarget: () => ({ folder: FOLDER, isTiered: this.isTiered, tables: ['group-offset'] }),
    });
    if (before !== null) this.rig.clock.setEpoch(before.rig.clock.nowMs());
  }

  get group(): Group {
    return this.rig.journal.groups[0];
  }

  get log(): Partition {
    return this.rig.journal.partition(STREAM, 0, TIERED);
  }

  /** Appends records, and lets them get into an object of their own and into a checkpoint. */
  async write(values: readonly string[], stream: number = STREAM, partition = 0): Promise<void> {
    this.rig.append(stream, partition, values, 'k', TIERED);
    await this.rig.elapse(9000);
  }

  names(): Promise<CheckpointName[]> {
    return listCheckpoints(this.remote, FOLDER);
  }

  async newest(): Promise<GroupCheckpoint> {
    return this.read((await this.names())[0]);
  }

  read({ name }: CheckpointName): GroupCheckpoint {
    return decodeGroupCheckpoint(this.remote.objects.get(name)?.bytes ?? assert.fail(`${name} is stored`));
  }
}

import { type SegmentStore, StoreError } from '../../storage/ports.js';
import type { ReplicaLog } from './replica-log.js';

/** A copy with such a table is not opened, because further writes would raise the table's version and hide the loss. */
export class TableBehind extends StoreError {
  constructor() {
    super('corrupt', "the lane's table is missing, or older than the Raft log has recorded");
  }
}

/** Whether a lane's table lacks changes that replaying the Raft log would not restore. */
export function isTableBehind({ table }: SegmentStore, { inventory }: ReplicaLog): boolean {
  return (table.version ?? 0) < (inventory?.tableVersion ?? 0);
}

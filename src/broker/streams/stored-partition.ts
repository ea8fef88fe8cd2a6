import { partitionKeyOf } from '../../journal/partition-key.js';
import type { PartitionLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import type { LogTarget } from '../model.js';

/** Finds the log of a partition without opening it, which would cost memory for good. Undefined means that it never had a record. */
export function storedPartition({ journal }: ShardContext, { stream, partition }: LogTarget): PartitionLog | undefined {
  return journal.find(partitionKeyOf(stream, partition));
}

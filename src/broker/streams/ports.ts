import type { Offset, PartitionLog, PartitionTransactions, Sequence } from '../../journal/ports.js';
import type { LogTarget } from '../model.js';
import type { FilterPositions } from '../ports.js';
import type { KnownProducer } from '../publish/ports.js';

/** A partition as readers see it. They can neither write to it nor reach its group. */
export interface PartitionReader
  extends Pick<
    PartitionLog,
    'logStart' | 'highWatermark' | 'stableEnd' | 'bytes' | 'read' | 'prefetch' | 'offsetForTimestamp' | 'whenPast'
  > {
  readonly transactions: Pick<PartitionTransactions, 'open' | 'abortedIn'>;
}

/** The partitions of one log group that this shard leads. */
export interface Partitions {
  /** Opens a partition, which costs memory for good. */
  open(target: LogTarget): PartitionReader;
  /** Finds a partition without opening it. Undefined means that it never had a record. */
  find(target: LogTarget): PartitionReader | undefined;
  /** The producers that a partition remembers. */
  producersOf(target: LogTarget): readonly KnownProducer[];
  /** Counts the records that the indexes of the filters have. `isCut` means that there are more than `countMax`. */
  countIndexed(filters: FilterPositions, from: Sequence, countMax: number): { readonly count: number; readonly isCut: boolean };
  /** The records before the offset are gone for all readers. */
  deleteBelow(target: LogTarget, offset: Offset): void;
  /** Calls back when the deletions so far are committed. */
  whenDeleted(done: () => void): void;
}

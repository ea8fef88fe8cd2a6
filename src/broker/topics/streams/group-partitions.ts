import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupLog, Offset, Sequence } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { LogTarget } from '../../core/model.js';
import { lostOf, wantedOf } from '../cursors/serve-pull.js';
import { sampleBuckets } from '../cursors/serve-survey.js';
import type { FilterPositions } from '../ports.js';
import type { KnownProducer } from '../publish/ports.js';
import { producersOf } from '../publish/producers.js';
import type { PartitionReader, Partitions } from './ports.js';

/** Serves the readers of one log group that this shard leads. */
export class GroupPartitions implements Partitions {
  readonly #leads: Leads;
  readonly #log: GroupLog;

  constructor(leads: Leads, log: GroupLog) {
    this.#leads = leads;
    this.#log = log;
  }

  open({ stream, partition, settings }: LogTarget): PartitionReader {
    return this.#log.partition(stream, partition, settings);
  }

  find({ stream, partition }: LogTarget): PartitionReader | undefined {
    return this.#log.find(partitionKeyOf(stream, partition));
  }

  producersOf({ stream, partition }: LogTarget): readonly KnownProducer[] {
    const stored = this.#log.find(partitionKeyOf(stream, partition));
    return stored === undefined ? [] : producersOf(stored);
  }

  countIndexed(filters: FilterPositions, from: Sequence, countMax: number): { readonly count: number; readonly isCut: boolean } {
    const { count, isCut } = wantedOf(this.#log, filters, from, countMax);
    return { count: Math.round(count * (sampleBuckets(this.#log, filters, from)?.share ?? 1)), isCut };
  }

  countLost(filters: FilterPositions, from: Sequence): number {
    return lostOf(this.#log, filters, from, this.#log.nextSequence);
  }

  deleteBelow({ stream, partition }: LogTarget, offset: Offset): void {
    this.#log.truncate(partitionKeyOf(stream, partition), offset);
  }

  whenDeleted(done: () => void): void {
    // The start of a log is kept when its group is reopened, so after a lost commit the wait goes on.
    this.#leads.whenCommitted(this.#log, done, () => this.whenDeleted(done));
  }
}

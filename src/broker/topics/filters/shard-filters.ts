import { isMemoryGroup } from '../../../journal/placement.js';
import type { GroupId, Journal } from '../../../journal/ports.js';
import { DurableInterest, type DurableInterestParts } from '../routes/durable-interest.js';
import { StreamResolver } from '../streams/stream-resolver.js';
import { IndexedFilters, type IndexedFiltersParts } from './indexed-filters.js';
import { StreamVersions } from './stream-versions.js';

/** What durable filters need of the journal and the streams. */
export interface DurableLogs {
  readonly journal: Pick<Journal, 'allGroups'>;
  readonly resolver: StreamResolver;
  /** The catalogue's revision of the last change of a stream, when the shard starts. */
  readonly revision: number;
}

/** What routes need to know of the filters of persistent sessions and shared queues. */
export class ShardFilters {
  readonly indexed: IndexedFilters;
  readonly interest: DurableInterest;
  readonly versions: StreamVersions;
  /** The groups of the node that have the rows of filters and of sessions. */
  readonly groupsOnDisk: readonly GroupId[];

  constructor(parts: DurableInterestParts & IndexedFiltersParts, logs: DurableLogs = NO_LOGS) {
    const { journal, resolver, revision } = logs;
    this.groupsOnDisk = journal.allGroups.filter((group) => !isMemoryGroup(group));
    this.indexed = new IndexedFilters(parts);
    this.interest = new DurableInterest(parts);
    this.versions = new StreamVersions(resolver, revision, { onDisk: this.groupsOnDisk, all: journal.allGroups });
  }

  has(filter: string): boolean {
    return this.indexed.isCandidate(filter) || this.interest.has(filter);
  }

  get isEmpty(): boolean {
    return this.indexed.isEmpty && this.interest.isEmpty;
  }
}

const NO_LOGS: DurableLogs = {
  journal: { allGroups: [] },
  resolver: new StreamResolver({ groupOf: () => 0 }, []),
  revision: 0,
};

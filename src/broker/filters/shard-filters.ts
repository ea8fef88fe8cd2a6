import { isMemoryGroup } from '../../journal/placement.js';
import type { GroupId, GroupLog, Journal } from '../../journal/ports.js';
import { StreamResolver } from '../streams/stream-resolver.js';
import { DurableInterest, type DurableInterestParts } from './durable-interest.js';
import { IndexedFilters, type IndexedFiltersParts } from './indexed-filters.js';
import { StreamVersions } from './stream-versions.js';

/** What durable filters need of the journal and the streams. */
export interface DurableLogs {
  readonly journal: Pick<Journal, 'group' | 'groups' | 'allGroups' | 'ownerOf'>;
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
  /** One of those groups for each leader, for questions whose answer is the same for all groups of a leader. */
  readonly oneOfEachLeader: readonly GroupId[];
  /** Routes must be compiled again. */
  readonly onChanged: () => void;
  readonly #journal: DurableLogs['journal'];

  constructor(parts: DurableInterestParts & Pick<IndexedFiltersParts, 'isQueued'>, logs: DurableLogs = NO_LOGS) {
    const { journal, resolver, revision } = logs;
    this.#journal = journal;
    this.onChanged = parts.onChanged;
    this.groupsOnDisk = journal.allGroups.filter((group) => !isMemoryGroup(group));
    this.oneOfEachLeader = [...new Map(this.groupsOnDisk.map((group) => [journal.ownerOf(group), group])).values()];
    this.indexed = new IndexedFilters({ ...parts, journal });
    this.interest = new DurableInterest(parts);
    this.versions = new StreamVersions(resolver, revision, { onDisk: this.groupsOnDisk, all: journal.allGroups });
  }

  get isEmpty(): boolean {
    return this.indexed.isEmpty && this.interest.isEmpty;
  }

  /** The group, if this shard leads it. */
  logOf(group: GroupId): GroupLog | undefined {
    return this.#journal.group(group);
  }
}

const NO_LOGS: DurableLogs = {
  journal: { ownerOf: () => 0, groups: [], allGroups: [], group: () => undefined },
  resolver: new StreamResolver({ groupOf: () => 0, ownerOf: () => 0 }, []),
  revision: 0,
};

import { isMemoryGroup, type JournalShape, sessionGroupsOf } from '../../journal/placement.js';
import type { GroupId, GroupLog, Journal } from '../../journal/ports.js';
import { StreamResolver } from '../streams/stream-resolver.js';
import { DurableInterest, type DurableInterestParts } from './durable-interest.js';
import { IndexedFilters, type IndexedFiltersParts } from './indexed-filters.js';
import { StreamVersions } from './stream-versions.js';

/** What durable filters need of the journal and the streams. */
export interface DurableLogs {
  readonly journal: Pick<Journal, 'group' | 'groups' | 'allGroups'> & { readonly shape: JournalShape };
  readonly resolver: StreamResolver;
  /** The catalogue's revision of the last change of a stream, when the shard starts. */
  readonly revision: number;
}

/** What routes need to know of the filters of persistent sessions and shared queues. */
export class ShardFilters {
  readonly indexed: IndexedFilters;
  readonly interest: DurableInterest;
  readonly versions: StreamVersions;
  /** The groups of the node that have the rows of sessions. Every shard leads at least one. */
  readonly homes: readonly GroupId[];
  /** The groups of the node that have the rows of filters. */
  readonly groupsOnDisk: readonly GroupId[];
  /** Routes must be compiled again. */
  readonly onChanged: () => void;
  readonly #journal: DurableLogs['journal'];

  constructor(parts: DurableInterestParts & Pick<IndexedFiltersParts, 'isQueued'>, logs: DurableLogs = NO_LOGS) {
    const { journal, resolver, revision } = logs;
    this.#journal = journal;
    this.onChanged = parts.onChanged;
    this.homes = sessionGroupsOf(journal.shape);
    this.groupsOnDisk = journal.allGroups.filter((group) => !isMemoryGroup(group));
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
  journal: { shape: { groups: 0, groupLanes: 0, lanes: 0 }, groups: [], allGroups: [], group: () => undefined },
  resolver: new StreamResolver({ groupOf: () => 0, ownerOf: () => 0 }, []),
  revision: 0,
};

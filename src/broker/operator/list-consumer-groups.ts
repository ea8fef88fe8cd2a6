import { assert } from '../../base/assert.js';
import { matchesGlob } from '../../base/glob.js';
import { settledAheadOf } from '../../base/lease-mark.js';
import { splitSessionKey } from '../../base/tenant-names.js';
import { matchesTenant } from '../../base/tenant-patterns.js';
import type { ShardContext } from '../topics/context.js';
import type { CommittedPlace, ConsumerGroups, GroupFacts, GroupTopic, PartitionPlace } from '../topics/groups/ports.js';
import { FirstKeys } from './first-keys.js';

/** Empty: anything. */
export interface GroupsAsk {
  /** The keys of the groups that are wanted; null for all. */
  readonly only: readonly string[] | null;
  /** The key of the last that was seen: only what is behind it. */
  readonly after: string;
  readonly limit: number;
  readonly match: string;
  readonly tenant: string;
  readonly state: string;
}

export interface GroupsPage {
  readonly groups: readonly GroupFacts[];
  readonly isCut: boolean;
}

/** Offsets that one answer looks at: of all its groups, and of each. It ends behind the group that passes the first. */
const LOOKS_MAX = 2000;
const LOOKS_OF_GROUP_MAX = 1000;

export function groupsOf({ coordinators: { consumerGroups } }: ShardContext): ConsumerGroups {
  assert(consumerGroups !== null, 'there is a protocol with consumer groups');
  return consumerGroups;
}

function listConsumerGroups(context: ShardContext, { after, limit, ...wanted }: GroupsAsk): GroupsPage {
  const groups = groupsOf(context);
  const first = new FirstKeys(after, limit);
  const keys = groups.ids();
  for (const key of wanted.only?.filter((only) => keys.has(only)) ?? keys) if (isWanted(groups, key, wanted)) first.offer(key);
  const found: GroupFacts[] = [];
  let looks = 0;
  for (const key of first.keys) {
    if (looks >= LOOKS_MAX) return { groups: found, isCut: true };
    const look = new Look(groups, key);
    found.push(look.facts());
    looks += look.count;
  }
  return { groups: found, isCut: first.isCut };
}

function isWanted(groups: ConsumerGroups, key: string, { match, tenant, state }: Pick<GroupsAsk, 'match' | 'tenant' | 'state'>): boolean {
  const { tenant: of, clientId: group } = splitSessionKey(key);
  if (match !== '' && !matchesGlob(match, group)) return false;
  if (!matchesTenant(tenant, of)) return false;
  return state === '' || state.toLowerCase() === groups.view(key).state.toLowerCase();
}

/** Topics of which a group has an offset, by name. Those that were deleted are left out. */
export function topicsOf({ offsets, topics: known }: Pick<ConsumerGroups, 'offsets' | 'topics'>, key: string): readonly GroupTopic[] {
  const { tenant } = splitSessionKey(key);
  const topics = offsets.topicsOf(key).map((topicId) => known.findById(tenant, topicId));
  return topics.filter((topic) => topic !== null).sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns the field that marks the partitions of a share group, and nothing for other groups. */
export function shareField(type: GroupFacts['type'], key: string, { topicId }: GroupTopic): Pick<PartitionPlace, 'share'> {
  if (type !== 'share') return {};
  const { tenant, clientId: group } = splitSessionKey(key);
  return { share: { tenant, group, topicId } };
}

/** At one group, and as many of its offsets as one answer has time for. */
class Look {
  count = 1;
  readonly #groups: ConsumerGroups;
  readonly #key: string;

  constructor(groups: ConsumerGroups, key: string) {
    this.#groups = groups;
    this.#key = key;
  }

  facts(): GroupFacts {
    const key = this.#key;
    const { tenant, clientId: group } = splitSessionKey(key);
    const { type, state, protocolType, protocol, memberCount: members } = this.#groups.view(key);
    const committed = this.#committed(tenant, type);
    return { key, group, tenant, type, state, protocolType, protocol, members, committed, isCut: this.count > LOOKS_OF_GROUP_MAX };
  }

  #committed(tenant: string, type: GroupFacts['type']): CommittedPlace[] {
    const { offsets, topics } = this.#groups;
    const found: CommittedPlace[] = [];
    for (const topic of topicsOf(this.#groups, this.#key))
      for (let partition = 0; partition < topic.partitionCount; partition += 1) {
        if (this.count > LOOKS_OF_GROUP_MAX) return found;
        this.count += 1;
        const place = offsets.find(this.#key, topic.topicId, partition);
        const log = place === null ? null : topics.logOf(tenant, topic, partition);
        if (place === null || log === null) continue;
        found.push({
          topic: topic.name,
          partition,
          stream: log.stream,
          offset: place.offset,
          settledAhead: settledAheadOf(place),
          ...shareField(type, this.#key, topic),
        });
      }
    return found;
  }
}

export interface GroupTotals {
  /** By state. */
  readonly groups: Readonly<Record<string, number>>;
  /** Partitions of which a group has an offset, added up. */
  readonly offsets: number;
}

function countConsumerGroups(context: ShardContext, _ask: null): GroupTotals {
  const groups = groupsOf(context);
  const counts: Record<string, number> = {};
  for (const key of groups.ids()) {
    const { state } = groups.view(key);
    counts[state] = (counts[state] ?? 0) + 1;
  }
  return { groups: counts, offsets: groups.offsets.size };
}

export const GROUP_LIST_QUERIES = [
  { name: 'consumer-groups', on: 'lanes', isRepeatable: true, run: listConsumerGroups },
  { name: 'count-groups', on: 'lanes', isRepeatable: true, run: countConsumerGroups },
] as const;

import { matchesGlob } from '../../../base/glob.js';
import { settledAheadOf } from '../../../base/lease-mark.js';
import { splitSessionKey } from '../../../base/tenant-names.js';
import { matchesTenant } from '../../../base/tenant-patterns.js';
import type { ShardContext } from '../../topics/context.js';
import type { ConsumerGroups, GroupTopic, GroupView } from '../../topics/groups/ports.js';
import { shareField, topicsOf } from '../list-consumer-groups.js';
import type { ConsumerFacts, ConsumerPatterns, ConsumerSource, ReadPosition } from './ports.js';

/** Groups and positions that are read in one turn, and in one answer of a shard. */
const STEPS_PER_TURN = 2000;
const STEPS_MAX = 100_000;
/** Positions of one group. A group with more is reported with a lower bound. */
const POSITIONS_MAX = 10_000;

export const GROUP_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'consumer-group',
  knowsWholeLag: false,
  async visit(context: ShardContext, { match, tenant }: ConsumerPatterns, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    const groups = context.coordinators.consumerGroups;
    if (groups === null) return true;
    let steps = 0;
    let stepsOfTurn = 0;
    for (const key of [...groups.ids()]) {
      if (stepsOfTurn >= STEPS_PER_TURN) {
        await new Promise<void>((resolve) => context.later(resolve));
        stepsOfTurn = 0;
      }
      stepsOfTurn += 1;
      const { tenant: its, clientId: name } = splitSessionKey(key);
      if ((match !== '' && !matchesGlob(match, name)) || !matchesTenant(tenant, its)) continue;
      if (!groups.offsets.isHere(key) || !groups.has(key)) continue;
      if (steps >= STEPS_MAX) return false;
      const facts = factsOf(groups, key, its, name);
      steps += 1 + facts.positions.length;
      stepsOfTurn += facts.positions.length;
      visit(facts);
    }
    return true;
  },
};

function factsOf(groups: ConsumerGroups, key: string, tenant: string, name: string): ConsumerFacts {
  const view = groups.view(key);
  const positions = positionsOf(groups, key, tenant, view);
  return {
    kind: 'consumer-group',
    protocol: view.protocolType === 'rocketmq' ? 'rocketmq' : 'kafka',
    tenant,
    name,
    filter: '',
    state: view.state,
    members: view.memberCount,
    backlog: 0,
    oldestAtMs: null,
    isLowerBound: positions.length >= POSITIONS_MAX,
    positions,
  };
}

/** The partitions for which the group has committed an offset, then those that are only assigned to a member. */
function positionsOf({ offsets, topics }: ConsumerGroups, key: string, tenant: string, view: GroupView): ReadPosition[] {
  const positions: ReadPosition[] = [];
  const add = (topic: GroupTopic, partition: number, offset: number | null, settledAhead = 0): void => {
    const log = partition >= 0 && partition < topic.partitionCount ? topics.logOf(tenant, topic, partition) : null;
    if (log !== null)
      positions.push({ topic: topic.name, partition, stream: log.stream, offset, settledAhead, ...shareField(view.type, key, topic) });
  };
  const listed = new Map<string, Set<number>>();
  for (const topic of topicsOf({ offsets, topics }, key)) {
    const partitions = offsets.partitionsOf(key, topic.topicId);
    listed.set(topic.name, new Set(partitions));
    for (const partition of partitions) {
      if (positions.length >= POSITIONS_MAX) return positions;
      const stored = offsets.find(key, topic.topicId, partition);
      add(topic, partition, stored?.offset ?? null, settledAheadOf(stored));
    }
  }
  for (const member of view.members())
    member.partitions((name, partition) => {
      if (positions.length >= POSITIONS_MAX || listed.get(name)?.has(partition) === true) return;
      // Several members of a share group can have the same partition.
      listed.set(name, (listed.get(name) ?? new Set<number>()).add(partition));
      const topic = topics.find(tenant, name);
      if (topic !== null) add(topic, partition, null);
    });
  return positions;
}

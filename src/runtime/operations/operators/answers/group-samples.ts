import type { NodeSample } from '../../../../admin/ports.js';
import type { AskedNode } from './answerer.js';
import { lagOf, readGroups } from './group-answers.js';
import { PartitionSpans } from './partition-spans.js';

/** Groups, and partitions that they read, that have samples of their own: the first by name. */
const GROUPS_MAX = 1000;
const PARTITIONS_MAX = 2000;

/** What `/metrics` says of consumer groups. */
export async function readGroupSamples(node: AskedNode): Promise<readonly NodeSample[]> {
  const totals = await node.askAll('count-groups', null);
  const states: Record<string, number> = { Empty: 0, Stable: 0, PreparingRebalance: 0, CompletingRebalance: 0, Reconciling: 0 };
  let offsets = 0;
  for (const [, counted] of totals.bodies) {
    offsets += counted.offsets;
    for (const [state, count] of Object.entries(counted.groups)) states[state] = (states[state] ?? 0) + count;
  }
  const all = Object.values(states).reduce((sum, count) => sum + count, 0);
  const members: NodeSample['samples'][number][] = [];
  const lags: NodeSample['samples'][number][] = [];
  const acquired: NodeSample['samples'][number][] = [];
  let isCut = false;
  for (let after: string | null = all === 0 ? null : ''; after !== null;) {
    const { groups, next } = await readGroups(node, { after, limit: GROUPS_MAX - members.length, match: '', tenant: '', state: '' });
    const spans = await PartitionSpans.ask(
      node,
      groups.flatMap(({ committed }) => committed),
    );
    for (const { tenant, group, members: count, committed, isCut: hasMore } of groups) {
      members.push([{ tenant, group }, count]);
      isCut ||= hasMore;
      for (const place of committed) {
        const share = spans.shareAt(place);
        const lag = share?.lag ?? lagOf(place.offset, spans.of(place)?.[1], place.settledAhead);
        if (lag === null) continue;
        if (lags.length >= PARTITIONS_MAX) {
          isCut = true;
          break;
        }
        const labels = { tenant, group, topic: place.topic, partition: String(place.partition) };
        lags.push([labels, lag]);
        if (share !== null) acquired.push([labels, share.acquired]);
      }
    }
    const isFull = members.length >= GROUPS_MAX || lags.length >= PARTITIONS_MAX;
    isCut ||= isFull && next !== null;
    after = isFull ? null : next;
  }
  const leftOut: NodeSample['samples'] = [
    [{ of: 'groups' }, Math.max(0, all - members.length)],
    [{ of: 'partitions' }, isCut ? Math.max(0, offsets - lags.length) : 0],
  ];
  return [
    gauge(
      'robustmq_kafka_groups',
      'Consumer groups, by state',
      Object.entries(states).map(([state, count]) => [{ state }, count] as const),
    ),
    gauge('robustmq_kafka_group_members', 'Members of each consumer group', members),
    gauge('robustmq_kafka_group_lag', 'Records that a consumer group has not read, by partition', lags),
    gauge('robustmq_kafka_group_acquired', 'Records that the members of a share group hold, by partition', acquired),
    gauge(
      'robustmq_kafka_group_left_out',
      `Groups and their partitions without samples of their own: the first ${GROUPS_MAX} and ${PARTITIONS_MAX} by name have some`,
      leftOut,
    ),
  ];
}

function gauge(name: string, help: string, samples: NodeSample['samples']): NodeSample {
  return { name, kind: 'gauge', help, samples };
}

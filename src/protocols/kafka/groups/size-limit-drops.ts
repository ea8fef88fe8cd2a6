import { runInSteps, type Steps } from '../../../base/steps.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { GroupId, Offset, StreamId } from '../../../journal/ports.js';
import { KAFKA_DROP, ROCKETMQ_DROP } from '../../../telemetry/metrics/drops.js';
import type { Coordinator } from './coordinator.js';

/*
  A size limit deletes records that a consumer group has not read, and its consumers then skip ahead without an error. Only the leader of
  the partition knows what was deleted, and only the group's coordinator knows its offset. So the leader tells all coordinators at once,
  before a consumer can commit an offset beyond the gap.

  Nothing is stored or repeated: a coordinator that cannot be reached at that moment does not count.
*/

/** The offsets from `from` up to, but not including, `to`. It crosses between nodes. */
type DeletedRange = readonly [stream: StreamId, partition: number, from: Offset, to: Offset];

const SIZE_LIMIT_REACHED: RequestKind<readonly DeletedRange[], never> = { name: 'size-limit-reached', whenLeadEnds: 'unknown' };

/** Committed offsets that are compared in one turn. */
const OFFSETS_PER_STEP = 1000;

/** Reports what size limits delete on this shard, and counts what the consumer groups of its coordinators lose on any shard. */
export function countSizeLimitDrops(context: ShardContext, coordinators: ReadonlyMap<GroupId, Coordinator>): void {
  const { journal, peers, features } = context;
  const unreported: DeletedRange[] = [];
  const report = (): void => {
    const ranges = unreported.splice(0);
    for (const leader of peers.leaders) if (peers.isReachable(leader)) peers.tell(SIZE_LIMIT_REACHED, leader, ranges);
  };
  journal.onSizeLimit = (stream, partition, from, to) => {
    if (!features.has('size-limit-drops')) return;
    if (unreported.length === 0) context.later(report);
    unreported.push([stream, partition, from, to]);
  };
  peers.serve(SIZE_LIMIT_REACHED, (ranges) => runInSteps(context, countUncommitted(context, coordinators, ranges)));
}

function* countUncommitted(context: ShardContext, coordinators: ReadonlyMap<GroupId, Coordinator>, ranges: readonly DeletedRange[]): Steps {
  let compared = 0;
  for (const home of [...coordinators.keys()])
    for (const [stream, partition, from, to] of ranges)
      for (const [group, topicId] of coordinators.get(home)?.offsets.readersOf(stream) ?? []) {
        // The lead of the home may have ended since the last step.
        const coordinator = coordinators.get(home);
        const offset = coordinator?.offsets.find(group, topicId, partition)?.offset ?? -1;
        // Kafka's clients commit -1 for "no offset".
        if (offset >= 0 && offset < to)
          context.counts[(coordinator?.isGuest(group) ? ROCKETMQ_DROP : KAFKA_DROP).sizeLimit] += to - Math.max(from, offset);
        compared += 1;
        if (compared % OFFSETS_PER_STEP === 0) yield;
      }
}

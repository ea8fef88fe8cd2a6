import { compactList } from '../../../base/compact-list.js';
import type { GroupId } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Audience } from '../ports.js';
import type { QueuedGroup } from '../shared/ports.js';
import { compileFanOuts } from './fan-outs.js';
import type { Plan, SharedMembers, SplitPlan } from './ports.js';

const NO_FILTERS: readonly string[] = [];

export class CompiledPlan implements Plan {
  readonly audience: Audience<Session>;
  readonly fanOuts: readonly FanOut[];
  readonly shared: readonly SharedMembers[];
  readonly queues: readonly QueuedGroup[];
  readonly own: Map<Session, boolean> | null = null;
  split: SplitPlan | null = null;
  /** The plans of the same filters by `ShardFilters.subscribedAmong`, with this one among them. Null if its topics fit no shape. */
  variants: Map<number, CompiledPlan> | null = null;
  readonly #context: ShardContext;
  /** The answers of `indexesIn`. The topics of one device are often all in one log group, and then need no map. */
  #firstGroup: GroupId = -1;
  #firstIndexes: readonly string[] = NO_FILTERS;
  #indexes: Map<GroupId, readonly string[]> | null = null;

  constructor(context: ShardContext, audience: Audience<Session>) {
    const { queues } = context.broker;
    this.#context = context;
    this.audience = audience;
    this.fanOuts = compileFanOuts(context, audience.receivers);
    this.shared = compactList(
      audience.shared.map((group) => ({
        group,
        queue: queues.find(group.key),
        members: group.members.map((member) => member.subscriber.protocol.fanOutToOne(member)),
      })),
    );
    this.queues = compactList(audience.indexed.flatMap((filter) => queues.ofFilter(filter)));
    for (const receiver of audience.receivers) {
      if (!receiver.noLocal && receiver.own === null) continue;
      this.own ??= new Map();
      this.own.set(receiver.subscriber, receiver.own !== null && receiver.own.qos > 0);
    }
  }

  get hasSubscribers(): boolean {
    const { receivers, shards, shared } = this.audience;
    return receivers.length + shards.length + shared.length > 0;
  }

  indexesIn(group: GroupId): readonly string[] {
    if (group === this.#firstGroup) return this.#firstIndexes;
    const { indexed } = this.audience;
    const known = indexed.length === 0 ? NO_FILTERS : this.#indexes?.get(group);
    if (known !== undefined) return known;
    const found = this.#context.broker.filters.indexed.among(indexed, group);
    const filters = found.length === indexed.length ? indexed : found;
    if (this.#firstGroup < 0) {
      this.#firstGroup = group;
      this.#firstIndexes = filters;
    } else this.#indexes = (this.#indexes ?? new Map()).set(group, filters);
    return filters;
  }

  isUnheardIn(log: Pick<LogTarget, 'group'> | null): boolean {
    return !this.hasSubscribers && !this.audience.mayBeIndexed && (log === null || this.indexesIn(log.group).length === 0);
  }

  release(): void {
    for (const fanOut of this.fanOuts) fanOut.release();
    if (this.split !== null) for (const fanOut of [...this.split.persistent, ...this.split.clean]) fanOut.release();
  }
}

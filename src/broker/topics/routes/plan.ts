import { compactList } from '../../../base/compact-list.js';
import type { GroupId } from '../../../journal/ports.js';
import type { LogTarget, Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { Audience } from '../ports.js';
import type { QueuedGroup } from '../shared/ports.js';
import { areInOrder, type FilterReceivers, joinAll, type LocalReceivers, leave } from './local-receivers.js';
import type { Plan, SharedMembers, SplitPlan } from './ports.js';
import type { ReceiverCache } from './receiver-cache.js';

const NO_FILTERS: readonly string[] = [];
const NONE: readonly never[] = [];
const NO_SPLIT: SplitPlan = { persistent: NONE, clean: NONE, cleanCount: 0, latestSinceMs: 0, hasNoLocal: false };

export class CompiledPlan implements Plan {
  readonly audience: Audience<Session>;
  readonly shared: readonly SharedMembers[];
  readonly queues: readonly QueuedGroup[];
  /** The plans of the same filters by `ShardFilters.subscribedAmong`, with this one among them. Null if its topics fit no shape. */
  variants: Map<number, CompiledPlan> | null = null;
  readonly #cache: ReceiverCache;
  /** The filters with subscribers on this shard, if there are several, in the order in which they are joined. */
  readonly #filters: FilterReceivers[] | null;
  /** They may be outdated: see `#current`. Null if this shard has no subscriber, and once the plan is released. */
  #receivers: LocalReceivers | null;
  /** The answers of `indexesIn`. The topics of one device are often all in one log group, and then need no map. */
  #firstGroup: GroupId = -1;
  #firstIndexes: readonly string[] = NO_FILTERS;
  #indexes: Map<GroupId, readonly string[]> | null = null;

  constructor(cache: ReceiverCache, routing: string, audience: Audience<Session>) {
    const { broker } = cache.context;
    const filters = audience.hasReceivers ? broker.subscribedFiltersOf(routing).map((filter) => cache.use(filter)) : [];
    this.#cache = cache;
    this.audience = audience;
    this.#filters = filters.length > 1 ? filters : null;
    this.#receivers = filters[0] ?? null;
    if (filters.length > 1) {
      for (const filter of filters) filter.load(cache, cache.rights.version);
      this.#receivers = joinAll(filters);
      this.#receivers.users += 1;
    }
    this.shared = compactList(audience.shared.map((group) => cache.membersOf(group)));
    this.queues = compactList(audience.indexed.flatMap((filter) => broker.queues.ofFilter(filter)));
  }

  get fanOuts(): readonly FanOut[] {
    return this.#current()?.fanOuts ?? NONE;
  }

  get receiverCount(): number {
    return this.#current()?.count ?? 0;
  }

  get receivers(): readonly (readonly Receiver<Session>[])[] {
    return this.#current()?.receivers ?? NONE;
  }

  get split(): SplitPlan {
    return this.#current()?.split(this.#cache) ?? NO_SPLIT;
  }

  get hasSubscribers(): boolean {
    const { hasReceivers, shards, shared } = this.audience;
    return hasReceivers || shards.length + shared.length > 0;
  }

  receiverOf(session: Session): Receiver<Session> | null {
    return this.#current()?.receiverOf(session) ?? null;
  }

  getsOwn(session: Session): boolean | undefined {
    const receivers = this.#current();
    const receiver = receivers?.hasNoLocal === true ? receivers.receiverOf(session) : null;
    if (receiver === null) return undefined;
    if (receiver.own !== null) return receiver.own.qos > 0;
    return receiver.noLocal ? false : undefined;
  }

  indexesIn(group: GroupId): readonly string[] {
    if (group === this.#firstGroup) return this.#firstIndexes;
    const { indexed } = this.audience;
    const known = indexed.length === 0 ? NO_FILTERS : this.#indexes?.get(group);
    if (known !== undefined) return known;
    const found = this.#cache.context.broker.filters.indexed.among(indexed, group);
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
    if (this.#receivers === null) return;
    leave(this.#cache, this.#receivers);
    for (const filter of this.#filters ?? NONE) leave(this.#cache, filter);
    this.#receivers = null;
  }

  /** Returns the receivers as the subscriptions and the access rules are now. */
  #current(): LocalReceivers | null {
    const known = this.#receivers;
    return known === null || known.rightsVersion === this.#cache.rights.version ? known : this.#refresh(known);
  }

  #refresh(known: LocalReceivers): LocalReceivers {
    const cache = this.#cache;
    const { version } = cache.rights;
    let receivers = known;
    for (const filter of this.#filters ?? known.filters) filter.load(cache, version);
    if (this.#filters !== null && !areInOrder(this.#filters)) {
      receivers = joinAll(this.#filters);
      receivers.users += 1;
      leave(cache, known);
      this.#receivers = receivers;
    }
    receivers.compile(cache, version);
    return receivers;
  }
}

import { assert } from '../../../base/assert.js';
import { compactList } from '../../../base/compact-list.js';
import type { Receiver } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { needsGuard } from './fan-outs.js';
import { joinLists, overlaps } from './overlaps.js';
import type { Plan, SplitPlan } from './ports.js';
import { isClean, ReceiverList } from './receiver-list.js';
import { mergeReceivers } from './subscription.js';

/*
  Plans share their receivers, so that memory follows the sum of the subscriptions and not their product with the topics:

    plan of devices/1 --> JoinedReceivers --base--> JoinedReceivers --base--> FilterReceivers  devices/#
                            | added                    ^    | added
                            v                          |    v
                          FilterReceivers  devices/1   |  FilterReceivers  +/+
    plan of devices/2 --> JoinedReceivers --base-------+

  The larger filters are joined first, so a join that only one plan has is a small one. A change of a filter empties its receivers and
  the joins on top of them at once, so that idle plans keep no old list alive. The next use of a plan fills them again.
*/

/** The `rightsVersion` of receivers whose fan-outs must not be used. */
const UNCHECKED = -1;
/** The smaller filters beyond this number are joined in one step, which bounds the fan-outs of a plan. */
const SHARED_FILTERS_MAX = 8;
const NONE: readonly never[] = [];

/** The owner of all receivers of a shard. */
export interface ReceiverHost {
  readonly context: ShardContext;
  /** Releases a list at the start of the next turn, because a delivery may be using it. */
  retire(list: ReceiverList): void;
  /** Reports that no plan has the filter any more. */
  onUnused(filter: FilterReceivers): void;
}

/** The sessions of this shard that have any of some filters, each once. */
export abstract class LocalReceivers {
  /** The version of the access rules for which `fanOuts`, `count` and `hasNoLocal` are valid. */
  rightsVersion: number = UNCHECKED;
  fanOuts: readonly FanOut[] = NONE;
  count = 0;
  /** Whether a subscription with No Local affects some receiver. */
  hasNoLocal = false;
  /** The plans and joins that refer to this object. */
  users = 0;
  #receivers: Plan['receivers'] | null = null;
  #split: SplitPlan | null = null;
  /** The joins that have these receivers as their base and add one filter. */
  #joins: Map<FilterReceivers, JoinedReceivers> | null = null;
  /** The joins that were filled from the current lists. An exact filter is mostly in one, and needs no Set. */
  #dependents: Set<JoinedReceivers> | JoinedReceivers | null = null;

  /** Each session is in one of the lists. There are none while the receivers are outdated. */
  abstract get lists(): readonly ReceiverList[];
  abstract get filters(): readonly FilterReceivers[];

  get receivers(): Plan['receivers'] {
    this.#receivers ??= this.lists.map(({ receivers }) => receivers);
    return this.#receivers;
  }

  /** The caller has loaded all filters for this version of the access rules. */
  compile({ context }: ReceiverHost, rightsVersion: number): void {
    if (this.fanOuts === NONE) {
      const lists = this.fill(context);
      let fanOuts: readonly FanOut[] = NONE;
      this.count = 0;
      this.hasNoLocal = false;
      for (const list of lists) {
        fanOuts = fanOuts === NONE ? list.fanOuts(context) : fanOuts.concat(list.fanOuts(context));
        this.count += list.receivers.length;
        this.hasNoLocal ||= list.hasNoLocal;
      }
      this.fanOuts = fanOuts;
    }
    this.rightsVersion = rightsVersion;
  }

  split(host: ReceiverHost): SplitPlan {
    if (this.#split !== null) return this.#split;
    const splits = this.lists.map((list) => list.split(host.context));
    this.#split = {
      persistent: splits.flatMap(({ persistent }) => persistent),
      clean: splits.flatMap(({ clean }) => clean),
      cleanCount: splits.reduce((sum, { cleanCount }) => sum + cleanCount, 0),
      latestSinceMs: this.findLatestSinceMs(host),
      hasNoLocal: splits.some(({ hasNoLocal }) => hasNoLocal),
    };
    return this.#split;
  }

  receiverOf(session: Session): Receiver<Session> | null {
    for (const list of this.lists) {
      const position = list.positionOf(session);
      if (position >= 0) return list.receivers[position];
    }
    return null;
  }

  /** Returns these receivers together with those of one more filter. */
  join(added: FilterReceivers): JoinedReceivers {
    this.#joins ??= new Map();
    const join = this.#joins.get(added) ?? new JoinedReceivers(this, [added]);
    this.#joins.set(added, join);
    return join;
  }

  addDependent(join: JoinedReceivers): void {
    const known = this.#dependents;
    if (known === null || known === join) this.#dependents = join;
    else if (known instanceof Set) known.add(join);
    else this.#dependents = new Set([known, join]);
  }

  /** Removes the references to a join that has ended, and whose first added filter is given. */
  forget(join: JoinedReceivers, added: FilterReceivers): void {
    if (this.#joins?.get(added) === join) this.#joins.delete(added);
    if (this.#dependents === join) this.#dependents = null;
    else if (this.#dependents instanceof Set) this.#dependents.delete(join);
  }

  /** Empties these receivers, and all joins that contain them. */
  outdate(host: ReceiverHost): void {
    const dependents = this.#dependents;
    this.#dependents = null;
    this.rightsVersion = UNCHECKED;
    this.fanOuts = NONE;
    this.#receivers = null;
    this.#split = null;
    if (dependents instanceof Set) for (const join of dependents) join.outdate(host);
    else dependents?.outdate(host);
  }

  /** Returns `lists`, after bringing them up to date. All filters must be loaded. */
  abstract fill(context: ShardContext): readonly ReceiverList[];
  protected abstract findLatestSinceMs(host: ReceiverHost): number;
}

/** The subscribers of one filter. The object outlives their changes, and loads them again when they are needed. */
export class FilterReceivers extends LocalReceivers {
  readonly filter: string;
  #list: ReceiverList | null = null;
  /** The receivers that needed a guard when the list was loaded. */
  #guarded: readonly Receiver<Session>[] = NONE;
  /** The version of the access rules for which `#guarded` is complete. */
  #checkedVersion = UNCHECKED;

  constructor(filter: string) {
    super();
    this.filter = filter;
  }

  get lists(): readonly ReceiverList[] {
    return this.#list === null ? NONE : [this.#list];
  }

  get filters(): readonly FilterReceivers[] {
    return [this];
  }

  get size(): number {
    return this.#list?.receivers.length ?? 0;
  }

  /** Loads the subscribers if they have changed. New access rules keep the list, unless they change who needs a guard. */
  load(host: ReceiverHost, rightsVersion: number): void {
    if (this.#checkedVersion === rightsVersion) return;
    const { context } = host;
    const receivers = this.#list?.receivers ?? mergeReceivers(context.broker.ringsOf([this.filter]));
    const guarded = receivers.filter(({ subscriber }) => needsGuard(context, subscriber));
    const known = this.#guarded;
    if (this.#list !== null && (guarded.length !== known.length || guarded.some((receiver, at) => receiver !== known[at])))
      this.outdate(host);
    this.#list ??= new ReceiverList(receivers);
    this.#guarded = compactList(guarded);
    this.#checkedVersion = rightsVersion;
  }

  fill(): readonly ReceiverList[] {
    return this.lists;
  }

  override outdate(host: ReceiverHost): void {
    if (this.#list !== null) host.retire(this.#list);
    this.#list = null;
    this.#guarded = NONE;
    this.#checkedVersion = UNCHECKED;
    super.outdate(host);
  }

  protected findLatestSinceMs({ context }: ReceiverHost): number {
    let latest = 0;
    for (const receiver of this.#list?.receivers ?? NONE)
      if (isClean(receiver)) latest = Math.max(latest, context.broker.subscriptionOf(receiver.subscriber, this.filter)?.sinceMs ?? 0);
    return latest;
  }
}

/** The receivers of a base and of further filters. */
export class JoinedReceivers extends LocalReceivers {
  lists: readonly ReceiverList[] = NONE;
  readonly #base: LocalReceivers;
  readonly #added: readonly FilterReceivers[];
  /** The one of `lists` that no other object owns. */
  #own: ReceiverList | null = null;

  constructor(base: LocalReceivers, added: readonly FilterReceivers[]) {
    super();
    this.#base = base;
    this.#added = added;
    base.users += 1;
  }

  get filters(): readonly FilterReceivers[] {
    return [...this.#base.filters, ...this.#added];
  }

  fill(context: ShardContext): readonly ReceiverList[] {
    if (this.lists !== NONE) return this.lists;
    const added = this.#added;
    const baseLists = this.#base.fill(context);
    const addedList = added.length === 1 ? added[0].lists[0] : null;
    if (addedList !== null && !overlaps(baseLists, addedList)) this.lists = baseLists.concat([addedList]);
    else this.#merge(context, baseLists, addedList);
    this.#base.addDependent(this);
    for (const filter of added) filter.addDependent(this);
    return this.lists;
  }

  override outdate(host: ReceiverHost): void {
    if (this.#own !== null) host.retire(this.#own);
    this.#own = null;
    this.lists = NONE;
    super.outdate(host);
  }

  /** No plan uses the join any more. */
  end(host: ReceiverHost): void {
    this.outdate(host);
    for (const part of [this.#base, ...this.#added]) part.forget(this, this.#added[0]);
    leave(host, this.#base);
  }

  #merge({ broker }: ShardContext, baseLists: readonly ReceiverList[], addedList: ReceiverList | null): void {
    const { filters } = this.#base;
    const added = mergeReceivers(broker.ringsOf(this.#added.map(({ filter }) => filter)));
    const { lists, own } = joinLists(baseLists, added, addedList, (session) =>
      filters.flatMap(({ filter }) => broker.subscriptionOf(session, filter) ?? []),
    );
    this.lists = lists;
    this.#own = own;
  }

  protected findLatestSinceMs(host: ReceiverHost): number {
    return this.filters.reduce((latest, filter) => Math.max(latest, filter.split(host).latestSinceMs), 0);
  }
}

/** Ends one use of some receivers. A join ends with its last use. */
export function leave(host: ReceiverHost, receivers: LocalReceivers): void {
  assert(receivers.users > 0, 'each use ends once');
  receivers.users -= 1;
  if (receivers.users > 0) return;
  if (receivers instanceof FilterReceivers) host.onUnused(receivers);
  else if (receivers instanceof JoinedReceivers) receivers.end(host);
}

/** Sorts loaded filters in place, the largest first, and joins them. */
export function joinAll(filters: FilterReceivers[]): LocalReceivers {
  filters.sort((left, right) => right.size - left.size);
  let receivers: LocalReceivers = filters[0];
  for (const filter of filters.slice(1, SHARED_FILTERS_MAX)) receivers = receivers.join(filter);
  return filters.length > SHARED_FILTERS_MAX ? new JoinedReceivers(receivers, filters.slice(SHARED_FILTERS_MAX)) : receivers;
}

/** Whether the order of `joinAll` still fits. It has some slack, so that filters of about the same size do not keep changing places. */
export function areInOrder(filters: readonly FilterReceivers[]): boolean {
  let smallest = filters[0].size;
  for (const { size } of filters) {
    if (size > 2 * smallest + 1) return false;
    smallest = Math.min(smallest, size);
  }
  return true;
}

import type { RightsBook } from '../../../auth/ports.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { SharedGroup } from '../ports.js';
import type { QueuedGroup } from '../shared/ports.js';
import { isShared } from '../shared/shared-keys.js';
import { FilterReceivers, type ReceiverHost } from './local-receivers.js';
import type { SharedMembers } from './ports.js';
import type { ReceiverList } from './receiver-list.js';

/** The compiled subscribers of each filter and shared subscription of a shard, which all plans with that filter share. */
export class ReceiverCache implements ReceiverHost {
  readonly context: ShardContext;
  readonly rights: Pick<RightsBook, 'version'>;
  /** Has the filters of all plans. It keeps further ones up to the limit of plans, because a dropped plan is mostly made again. */
  readonly #byFilter = new Map<string, FilterReceivers>();
  #byGroup = new WeakMap<SharedGroup<Session>, GroupMembers>();
  readonly #retired: ReceiverList[] = [];

  constructor(context: ShardContext) {
    this.context = context;
    this.rights = context.access.rights;
  }

  /** The caller ends the use with `leave`. */
  use(filter: string): FilterReceivers {
    const receivers = this.#byFilter.get(filter) ?? new FilterReceivers(filter);
    this.#byFilter.set(filter, receivers);
    receivers.users += 1;
    return receivers;
  }

  membersOf(group: SharedGroup<Session>): SharedMembers {
    const members = this.#byGroup.get(group) ?? new GroupMembers(group);
    this.#byGroup.set(group, members);
    members.queue = this.context.broker.queues.find(group.key);
    return members;
  }

  /** The subscribers of a filter, `$share/...` included, are compiled again at their next use. */
  outdate(filter: string): void {
    if (isShared(filter)) {
      const group = this.context.broker.sharedGroupOf(filter);
      if (group !== undefined) this.#byGroup.get(group)?.outdate();
      return;
    }
    const receivers = this.#byFilter.get(filter);
    receivers?.outdate(this);
    if (receivers?.users === 0) this.#byFilter.delete(filter);
  }

  /** All plans must be dropped too. */
  clear(): void {
    for (const filter of this.#byFilter.keys()) this.outdate(filter);
    this.#byGroup = new WeakMap();
  }

  onUnused(receivers: FilterReceivers): void {
    if (receivers.size > 0 && this.#byFilter.size <= this.context.transport.topicsMax) return;
    receivers.outdate(this);
    this.#byFilter.delete(receivers.filter);
  }

  retire(list: ReceiverList): void {
    this.#retired.push(list);
  }

  releaseRetired(): void {
    for (let list = this.#retired.pop(); list !== undefined; list = this.#retired.pop()) list.release();
  }
}

class GroupMembers implements SharedMembers {
  readonly group: SharedGroup<Session>;
  /** A queue that begins or ends drops the plans of its filter, and each new plan sets this field. */
  queue: QueuedGroup | null = null;
  #members: readonly FanOut[] | null = null;

  constructor(group: SharedGroup<Session>) {
    this.group = group;
  }

  get members(): readonly FanOut[] {
    this.#members ??= this.group.members.map((member) => member.subscriber.protocol.fanOutToOne(member));
    return this.#members;
  }

  outdate(): void {
    this.#members = null;
  }
}

import { settledAheadOf } from '../../../base/lease-mark.js';
import type { Front } from '../../../broker/core/peers/ports.js';
import type { PartitionAddress } from '../../../broker/streams/partitions/ports.js';
import type { ConsumerGroups } from '../../../broker/topics/groups/ports.js';
import type { GroupLog, Offset, StateTable } from '../../../journal/ports.js';
import type { GroupConfig } from './group-config.js';
import { GROUP_DEFAULTS } from './group-config.js';
import type { Member, Members, Subscription } from './members.js';
import type { QueueLocks } from './queue-locks.js';

/** It has the settings of each consumer group under its session key. A group with a row exists, and its offsets do not expire. */
export const GROUP_TABLE = 'rocketmq-groups';
const GROUPS_MAX = 2 ** 13;
const OFFSETS_MAX = 1_000_000;
const POP_TOPICS_MAX = 256;
const NO_LEADER_EPOCH = -1;
/** The metadata of an offset that an operator has set, until a consumer has gone there. */
const RESET = 'reset';

export interface OffsetCommit {
  readonly queue: PartitionAddress;
  readonly offset: Offset;
  /** Empty unless the sender is a member. */
  readonly clientId: string;
}

export interface PullNotice extends Omit<OffsetCommit, 'offset'> {
  readonly from: Offset;
  readonly commit: Offset | null;
}

export interface PullPermit extends Pick<GroupConfig, 'mayConsume' | 'mayBroadcast'> {
  /** The consumer must go on at this offset. */
  readonly resetTo: Offset | null;
}

export interface LockRequest {
  readonly clientId: string;
  readonly queues: readonly PartitionAddress[];
}

export interface HomeParts {
  readonly members: Members;
  readonly locks: QueueLocks;
  readonly groups: ConsumerGroups;
  readonly log: GroupLog;
  readonly front: Front;
  readonly nowMs: number;
}

/** One consumer group on the leader of its home, for one request. Each public method is a request of fronts, and can be repeated. */
export class GroupHome {
  readonly #parts: HomeParts;
  readonly #key: string;
  readonly #table: StateTable;

  constructor(parts: HomeParts, key: string) {
    this.#parts = parts;
    this.#key = key;
    this.#table = parts.log.table(GROUP_TABLE);
  }

  /** A group that only Kafka's consumers have used has the default settings. */
  find(_: null): GroupConfig | 'absent' {
    return this.#stored() ?? (this.#parts.groups.has(this.#key) ? GROUP_DEFAULTS : 'absent');
  }

  /** Creates the group unless it exists. */
  open(_: null): GroupConfig | 'no-room' {
    return this.#stored() ?? this.configure({});
  }

  configure(changes: Partial<GroupConfig>): GroupConfig | 'no-room' {
    const stored = this.#stored();
    if (stored === null && this.#table.size >= GROUPS_MAX) return 'no-room';
    const config = { ...(stored ?? GROUP_DEFAULTS), ...changes };
    this.#table.put(this.#key, new TextEncoder().encode(JSON.stringify(config)));
    return config;
  }

  setMode({ topic, isPop }: { readonly topic: string; readonly isPop: boolean }): GroupConfig | 'no-room' {
    const others = (this.#stored()?.popTopics ?? []).filter((name) => name !== topic);
    if (others.length >= POP_TOPICS_MAX) return 'no-room';
    this.#parts.members.noteChange(this.#key);
    return this.configure({ popTopics: isPop ? [...others, topic] : others });
  }

  /** @returns false if Kafka's consumers are using the offsets. */
  delete({ withOffsets }: { readonly withOffsets: boolean }): boolean {
    if (withOffsets && this.#hasKafkaMembers) return false;
    if (withOffsets) this.#parts.groups.forget(this.#key);
    else this.#table.delete(this.#key);
    return true;
  }

  join(member: Member): GroupConfig | 'no-room' {
    const config = this.open(null);
    return config !== 'no-room' && this.#parts.members.put(this.#key, this.#parts.front, member) ? config : 'no-room';
  }

  leave(number: number): true {
    this.#parts.members.remove(this.#key, this.#parts.front, number);
    return true;
  }

  clientIds(_: null): string[] {
    return this.#parts.members
      .of(this.#key)
      .map(({ clientId }) => clientId)
      .sort();
  }

  /** The members, and the newest subscription to each topic. */
  describe(_: null): { readonly members: readonly Member[]; readonly subscriptions: readonly Subscription[] } {
    const members = this.#parts.members.of(this.#key);
    const newest = new Map<string, Subscription>();
    for (const { subscriptions } of members)
      for (const one of subscriptions) if (one.version >= (newest.get(one.topic)?.version ?? one.version)) newest.set(one.topic, one);
    return { members: members.map((member) => ({ ...member, subscriptions: [] })), subscriptions: [...newest.values()] };
  }

  /** The ids of the topics in which the group has offsets. */
  topicIds(_: null): readonly string[] {
    return this.#parts.groups.offsets.topicsOf(this.#key);
  }

  offsets(queues: readonly PartitionAddress[]): (Offset | null)[] {
    return queues.map((queue) => this.#offsetOf(queue)?.offset ?? null);
  }

  /** A member that has lost the queue cannot move its offset back, and none can undo a reset that it has not heard of. */
  commit({ queue, offset, clientId }: OffsetCommit): true | 'no-room' {
    const stored = this.#offsetOf(queue);
    if (stored === null) return this.#store(queue, offset, '');
    const puller = this.#parts.members.groups.get(this.#key)?.pullers.get(pullerKeyOf(queue)) ?? clientId;
    const isStale = clientId !== '' && (stored.metadata === RESET || (offset < stored.offset && puller !== clientId));
    return isStale || offset === stored.offset || this.#store(queue, offset, '');
  }

  pull({ queue, clientId, from, commit }: PullNotice): PullPermit | 'no-room' {
    const config = this.open(null);
    if (config === 'no-room') return config;
    const { mayConsume, mayBroadcast } = config;
    const stored = this.#offsetOf(queue);
    if (stored?.metadata === RESET && mayConsume) {
      // The mark stays until the consumer has arrived, because it goes on committing its old offset for a while.
      if (from !== stored.offset) return { mayConsume, mayBroadcast, resetTo: stored.offset };
      this.#store(queue, from, '');
    } else if (commit !== null && commit > (stored?.offset ?? -1)) this.#store(queue, commit, '');
    if (clientId !== '') this.#parts.members.groups.get(this.#key)?.pullers.set(pullerKeyOf(queue), clientId);
    return { mayConsume, mayBroadcast, resetTo: null };
  }

  /** @returns false if Kafka's consumers are using the offsets. */
  reset(offsets: readonly (readonly [PartitionAddress, Offset])[]): boolean | 'no-room' {
    if (this.#hasKafkaMembers) return false;
    const metadata = this.#parts.members.groups.has(this.#key) ? RESET : '';
    return offsets.every(([queue, offset]) => this.#store(queue, offset, metadata) === true) || 'no-room';
  }

  lock({ clientId, queues }: LockRequest): boolean[] {
    return queues.map((queue) => this.#parts.locks.lock(this.#key, queue, clientId));
  }

  /** The next owner has usually tried already, and would otherwise wait 20 s for its next rebalance. */
  unlock({ clientId, queues }: LockRequest): true {
    for (const queue of queues) if (this.#parts.locks.unlock(this.#key, queue, clientId)) this.#parts.members.noteChange(this.#key);
    return true;
  }

  hasLocks(_: null): boolean {
    return this.#parts.locks.hasAny(this.#key);
  }

  get #hasKafkaMembers(): boolean {
    const { memberCount, protocolType } = this.#parts.groups.view(this.#key);
    return memberCount > 0 && protocolType !== 'rocketmq';
  }

  #stored(): GroupConfig | null {
    const row = this.#table.get(this.#key);
    return row === undefined ? null : configOfRow(row);
  }

  /** The number of popped and acknowledged messages after the offset of each queue. */
  settledAhead(queues: readonly PartitionAddress[]): number[] {
    return queues.map((queue) => settledAheadOf(this.#offsetOf(queue)));
  }

  #offsetOf({ topicId, partition }: PartitionAddress): { readonly offset: Offset; readonly metadata: string } | null {
    return this.#parts.groups.offsets.find(this.#key, topicId, partition);
  }

  #store(queue: PartitionAddress, offset: Offset, metadata: string): true | 'no-room' {
    const { groups, nowMs } = this.#parts;
    if (this.#offsetOf(queue) === null && (groups.offsets.size >= OFFSETS_MAX || this.open(null) === 'no-room')) return 'no-room';
    groups.offsets.commit(this.#key, queue.topicId, queue.partition, { offset, leaderEpoch: NO_LEADER_EPOCH, metadata }, nowMs);
    return true;
  }
}

export function configOfRow(row: Uint8Array): GroupConfig {
  return JSON.parse(Buffer.from(row).toString()) as GroupConfig; // Only `configure` writes the rows.
}

function pullerKeyOf({ stream, partition }: PartitionAddress): string {
  return `${stream} ${partition}`;
}

import { splitSessionKey } from '../../../base/tenant-names.js';
import type { Front, FrontKind, FrontRequests } from '../../../broker/core/peers/ports.js';

const MEMBERS_OF_GROUP_MAX = 4096;
/** The memory for the members of all consumer groups whose homes one shard leads. */
const BYTES_MAX = 64 * 2 ** 20;
const MEMBER_BYTES = 512;
/** So many members are told of a change at once in each tick. Further changes wait for its end, so that a crowd causes one rebalance. */
const PROMPT_NOTICES_MAX = 256;

export interface Subscription {
  /** Its name within the tenant. */
  readonly topic: string;
  readonly type: string;
  readonly expression: string;
  /** The client's time of the last change. */
  version: number;
}

/** What a consumer says of itself. The words are RocketMQ's. */
export interface Membership {
  readonly consumeType: string;
  readonly isBroadcasting: boolean;
  readonly consumeFrom: string;
  readonly subscriptions: readonly Subscription[];
}

export interface ClientFacts {
  readonly clientId: string;
  readonly address: string;
  readonly language: string;
  /** The number of a RocketMQ release. */
  readonly version: number;
}

export interface Member extends ClientFacts, Membership {
  /** The number of the client on its front. */
  readonly number: number;
}

interface Presence {
  readonly front: Front;
  readonly member: Member;
  /** A change of this text makes the group rebalance. */
  readonly topics: string;
  readonly bytes: number;
}

/** A consumer group that has members. */
export interface LiveGroup {
  readonly presences: Map<string, Presence>;
  /** The client that has pulled last, by `<stream> <queue>`. */
  readonly pullers: Map<string, string>;
}

export const GROUP_CHANGED: FrontKind<readonly [group: string, clients: readonly number[]], never> = { name: 'rocketmq-group-changed' };

/** The members of the consumer groups whose homes this shard leads. They are not stored: their fronts tell each new leader. */
export class Members {
  /** By session key. */
  readonly groups: Map<string, LiveGroup> = new Map();
  readonly #peers: FrontRequests;
  readonly #changed = new Set<string>();
  #bytes = 0;
  #promptNotices = 0;

  constructor(peers: FrontRequests) {
    this.#peers = peers;
    peers.onFrontLost((lost) => {
      for (const [key, { presences }] of this.groups)
        for (const { front, member } of presences.values()) if (front === lost) this.remove(key, front, member.number);
    });
  }

  /** A client that has reconnected may be present twice, and is listed once. */
  of(key: string): Member[] {
    const presences = this.groups.get(key)?.presences.values() ?? [];
    return [...new Map(Array.from(presences, ({ member }) => [member.clientId, member])).values()];
  }

  /** @returns false at a limit. */
  put(key: string, front: Front, member: Member): boolean {
    const group = this.groups.get(key) ?? { presences: new Map<string, Presence>(), pullers: new Map() };
    const id = `${front} ${member.number}`;
    const before = group.presences.get(id);
    const bytes = MEMBER_BYTES + 2 * JSON.stringify(member).length;
    const added = bytes - (before?.bytes ?? 0);
    if (this.#bytes + added > BYTES_MAX || (before === undefined && group.presences.size >= MEMBERS_OF_GROUP_MAX)) return false;
    const topics = member.subscriptions
      .map(({ topic }) => topic)
      .sort()
      .join();
    this.#bytes += added;
    this.groups.set(key, group);
    group.presences.set(id, { front, member, topics, bytes });
    if (before?.topics !== topics) this.noteChange(key);
    return true;
  }

  remove(key: string, front: Front, number: number): void {
    const presences = this.groups.get(key)?.presences;
    const id = `${front} ${number}`;
    const presence = presences?.get(id);
    if (presences === undefined || presence === undefined) return;
    this.#bytes -= presence.bytes;
    presences.delete(id);
    if (presences.size === 0) this.groups.delete(key);
    this.noteChange(key);
  }

  /** Makes the members rebalance. Until they do, two of them may consume the same queue. */
  noteChange(key: string): void {
    this.#promptNotices += this.groups.get(key)?.presences.size ?? 0;
    if (this.#promptNotices <= PROMPT_NOTICES_MAX) this.#notify(key);
    else this.#changed.add(key);
  }

  onTick(): void {
    this.#promptNotices = 0;
    for (const key of this.#changed) this.#notify(key);
  }

  #notify(key: string): void {
    this.#changed.delete(key);
    const presences = [...(this.groups.get(key)?.presences.values() ?? [])];
    for (const [front, its] of Map.groupBy(presences, (presence) => presence.front))
      this.#peers.askFront(GROUP_CHANGED, front, [splitSessionKey(key).clientId, its.map(({ member }) => member.number)]);
  }
}

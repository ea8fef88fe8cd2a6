import type { Audience } from './assignors.js';
import type { ConsumerMember } from './consumer-member.js';
import { isSameList, type TopicPartition, topicPartition } from './topic-partitions.js';

/** The partitions of a group are assigned in one turn, and a short pattern can subscribe to all of them. */
export const GROUP_PARTITIONS_MAX = 25_000;

export interface GroupTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
}

/** What there is to subscribe to. */
export interface GroupTopics {
  /** The same list for as long as nothing changes. */
  all(): readonly GroupTopic[];
  find(name: string): GroupTopic | null;
}

/** A name that members subscribe to. */
interface Subscribed {
  /** Null: there is none of that name. */
  readonly topic: GroupTopic | null;
  readonly partitions: readonly TopicPartition[];
}

/** What the members of a group subscribe to. Most have the same list, so that it is read once for all of them. */
export class Subscriptions {
  #known: ReadonlyMap<string, Subscribed> = new Map();
  #all: readonly GroupTopic[] | null = null;
  /** Topics that would take the group above GROUP_PARTITIONS_MAX. Those of earlier members come first. */
  readonly #excess = new Set<string>();

  /** Whether the member subscribes to a topic that was left out because the group has too many partitions. */
  isInExcess({ subscribed }: ConsumerMember): boolean {
    return this.#excess.size > 0 && subscribed.some((name) => this.#excess.has(name));
  }

  /** Whether a topic is another one since they were read. */
  areOutdated(topics: GroupTopics): boolean {
    const all = topics.all();
    if (all === this.#all) return false;
    this.#all = all;
    for (const [name, { topic }] of this.#known) if (!isSame(topic, topics.find(name))) return true;
    return false;
  }

  read(members: Iterable<ConsumerMember>, topics: GroupTopics): Audience<ConsumerMember>[] {
    const lists: { readonly names: readonly string[]; readonly members: ConsumerMember[] }[] = [];
    for (const member of members) {
      const known = lists.find(({ names }) => isSameList(names, member.subscribed));
      if (known === undefined) lists.push({ names: member.subscribed, members: [member] });
      else {
        member.subscribed = known.names; // One in memory, and found at once the next time.
        known.members.push(member);
      }
    }
    const listsOf = new Map<string, number[]>();
    for (const [at, { names }] of lists.entries())
      for (const name of names) {
        const those = listsOf.get(name);
        if (those === undefined) listsOf.set(name, [at]);
        else those.push(at);
      }
    const found = new Map<string, Subscribed>();
    const audiences = new Map<string, { readonly topics: (readonly TopicPartition[])[]; readonly subscribers: ConsumerMember[] }>();
    let room = GROUP_PARTITIONS_MAX;
    this.#excess.clear();
    for (const [name, those] of listsOf) {
      const topic = topics.find(name);
      if ((topic?.partitionCount ?? 0) > room) this.#excess.add(name);
      const subscribed = this.#excess.has(name) ? { topic, partitions: [] } : this.#withPartitions(name, topic);
      room -= subscribed.partitions.length;
      found.set(name, subscribed);
      const key = those.join();
      const audience = audiences.get(key);
      if (audience !== undefined) audience.topics.push(subscribed.partitions);
      else audiences.set(key, { topics: [subscribed.partitions], subscribers: those.flatMap((at) => lists[at].members) });
    }
    this.#known = found;
    this.#all = topics.all();
    return [...audiences.values()];
  }

  #withPartitions(name: string, topic: GroupTopic | null): Subscribed {
    const known = this.#known.get(name);
    const { topicId = '', partitionCount = 0 } = topic ?? {};
    if (known?.partitions.length === partitionCount && isSame(known.topic, topic)) return known;
    return { topic, partitions: Array.from({ length: partitionCount }, (_, partition) => topicPartition(topicId, partition)) };
  }
}

function isSame(a: GroupTopic | null, b: GroupTopic | null): boolean {
  return a?.topicId === b?.topicId && a?.partitionCount === b?.partitionCount;
}

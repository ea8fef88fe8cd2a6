import { NO_TOPIC_ID } from './ports.js';
import type { Leader, Spread } from './route.js';

/* Ways in which requests are spread over leaders. */

/** Things by the leader that has each. */
export function byLeader<T>(things: readonly T[], leaderOf: (thing: T) => Leader): ReadonlyMap<Leader, readonly T[]> {
  const found = new Map<Leader, T[]>();
  for (const thing of things) {
    const leader = leaderOf(thing);
    const known = found.get(leader);
    if (known === undefined) found.set(leader, [thing]);
    else known.push(thing);
  }
  return found;
}

export function mapValues<T, R>(map: ReadonlyMap<Leader, T>, change: (value: T, leader: Leader) => R): ReadonlyMap<Leader, R> {
  return new Map([...map].map(([leader, value]) => [leader, change(value, leader)]));
}

/** All of it is about one group. */
export function toGroup<Request extends { readonly groupId: string }, Response>(): Spread<Request, Response> {
  return { split: (request, places) => new Map([[places.ofGroup(request.groupId), request]]), join: ([answer]) => answer };
}

interface TopicPart {
  readonly partitions: readonly unknown[];
}

/** Topics with some of their partitions, by leader. */
export function topicsByLeader<T extends TopicPart>(
  topics: readonly T[],
  leaderOf: (topic: T, partition: T['partitions'][number]) => Leader,
): ReadonlyMap<Leader, readonly T[]> {
  const found = new Map<Leader, T[]>();
  const add = (leader: Leader, part: T): void => {
    const known = found.get(leader);
    if (known === undefined) found.set(leader, [part]);
    else known.push(part);
  };
  for (const topic of topics) {
    // The request with the most topics has one partition in each. Copying those would double the work of the garbage collector.
    if (topic.partitions.length === 1) add(leaderOf(topic, topic.partitions[0]), topic);
    else
      for (const [leader, partitions] of byLeader(topic.partitions, (partition) => leaderOf(topic, partition)))
        add(leader, { ...topic, partitions });
  }
  return found;
}

/** All of it is about partitions. @param nameOf and @param partitionOf: each API has other names for both. */
export function toPartitions<
  Request extends { readonly topics: readonly TopicPart[] },
  Response extends { readonly topics: readonly TopicPart[] },
>(
  nameOf: (topic: Request['topics'][number] | Response['topics'][number]) => string,
  partitionOf: (partition: Request['topics'][number]['partitions'][number]) => number,
): Spread<Request, Response> {
  return {
    split: (request, { ofPartition }) =>
      mapValues(
        topicsByLeader(request.topics, (topic, partition) =>
          ofPartition({ name: nameOf(topic), topicId: NO_TOPIC_ID }, partitionOf(partition)),
        ),
        (topics) => ({ ...request, topics }),
      ),
    join: (answers) => ({
      ...answers[0],
      topics: joinTopics(
        answers.flatMap(({ topics }) => topics),
        nameOf,
      ),
    }),
  };
}

/** Each topic once, with the partitions of all leaders: some clients take the last of two for all of it. */
export function joinTopics<T extends TopicPart>(parts: readonly T[], nameOf: (topic: T) => string): T[] {
  const byName = new Map<string, T & { partitions: unknown[] }>();
  for (const part of parts) {
    const name = nameOf(part);
    const known = byName.get(name);
    if (known === undefined) byName.set(name, { ...part, partitions: [...part.partitions] });
    else for (const partition of part.partitions) known.partitions.push(partition);
  }
  return [...byName.values()];
}

import { heldTopics } from '../../../broker/topics/streams/held-topics.js';
import type { mayRead } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import type { KafkaContext } from '../route.js';

/* Topics and partitions as the requests about groups and transactions name them. */

/** Whether the client has a right on the topic of this name. A missing topic is judged too, so that a refusal does not reveal what exists. */
export function mayByName({ broker, topics }: KafkaContext, client: Client, name: string, right: typeof mayRead): boolean {
  return right(broker, client, topics.find(client.tenantName, name) ?? heldTopics(name, []));
}

/** Each topic once, with each of its partitions once, so that repeating a name multiplies neither the work nor the answer. */
export function distinctPartitions(topics: Iterable<readonly [name: string, partitions: readonly number[]]>): [string, number[]][] {
  const byName = new Map<string, Set<number>>();
  for (const [name, partitions] of topics) {
    const known = byName.get(name) ?? new Set();
    for (const partition of partitions) known.add(partition);
    byName.set(name, known);
  }
  return [...byName].map(([name, partitions]) => [name, [...partitions]]);
}

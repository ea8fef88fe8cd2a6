import type { StreamWish } from './resources.js';

/* Like its tier, the priority of a stream is kept in its `topicConfigs`, unless it is 0. Kafka clients neither see nor set it. */

const PRIORITY = 'robustmq.priority';

type Configured = Pick<StreamWish, 'topicConfigs'>;

/** The gRPC service `Catalogue` can store any text there. Text that is not an integer counts as 0. */
export function priorityOf({ topicConfigs }: Configured): number {
  const priority = Number(topicConfigs.find(({ name }) => name === PRIORITY)?.value);
  return Number.isInteger(priority) ? priority : 0;
}

export function withPriority<S extends Configured>(stream: S, priority: number): S {
  const others = stream.topicConfigs.filter(({ name }) => name !== PRIORITY);
  return { ...stream, topicConfigs: priority === 0 ? others : [...others, { name: PRIORITY, value: String(priority) }] };
}

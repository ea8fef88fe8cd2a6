/* The user who created a stream over Kafka, AMQP or RocketMQ is kept in its `topicConfigs`. Clients neither see nor set it. */

const CREATOR = 'robustmq.creator';

interface Configured {
  readonly topicConfigs: readonly { readonly name: string; readonly value: string }[];
}

/** Empty for an anonymous client. Null if an operator, the broker or a version before 0.12 created the stream. */
export function creatorOf({ topicConfigs }: Configured): string | null {
  return topicConfigs.find(({ name }) => name === CREATOR)?.value ?? null;
}

export function withCreator<S extends Configured>(stream: S, creator: string | null): S {
  const others = stream.topicConfigs.filter(({ name }) => name !== CREATOR);
  return { ...stream, topicConfigs: creator === null ? others : [...others, { name: CREATOR, value: creator }] };
}

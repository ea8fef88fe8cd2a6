import type { StreamId } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { groupsOf } from '../operator/list-consumer-groups.js';
import type { BatchRequest, StoredBatch } from '../publish/ports.js';
import { publishBatch } from '../publish/publish-batch.js';

/** A batch that an operator produces. Main has built it and checked it against the settings of the stream. */
export interface ProducedBatch extends Omit<BatchRequest, 'target'> {
  readonly name: string;
  /** Keeps the batch away from a newer stream of the same name. */
  readonly stream: StreamId;
  readonly partition: number;
}

/** Stores the batch as if a Kafka producer had sent it, and answers when it is durable. Null: the stream was deleted. */
export function produceBatch(context: ShardContext, { name, stream, partition, ...batch }: ProducedBatch): Promise<StoredBatch> | null {
  const { topics } = groupsOf(context);
  const topic = topics.find(batch.tenant, name);
  const target = topic === null ? null : topics.logOf(batch.tenant, topic, partition);
  if (target === null || target.stream !== stream) return null;
  return new Promise((resolve) => publishBatch(context, { ...batch, target }, resolve));
}

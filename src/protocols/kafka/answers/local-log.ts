import type { LogTarget } from '../../../broker/core/model.js';
import type { PartitionReader, Partitions, StreamTopic } from '../../../broker/topics/streams/ports.js';
import type { mayRead } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { KafkaContext } from '../route.js';

/** The log of a partition, if this shard leads its group and the client may know of it; else the error to say. */
export function localLog(
  kafka: KafkaContext,
  client: Client,
  topic: StreamTopic | null,
  partition: number,
  isAllowed: typeof mayRead,
): PartitionReader | ErrorCode {
  const found = localPartition(kafka, client, topic, partition, isAllowed);
  return typeof found === 'number' ? found : found.partitions.open(found.target);
}

export function localPartition(
  { broker, topics }: KafkaContext,
  client: Client,
  topic: StreamTopic | null,
  partition: number,
  isAllowed: typeof mayRead,
): { readonly partitions: Partitions; readonly target: LogTarget } | ErrorCode {
  if (topic !== null && !isAllowed(broker, client, topic)) return ERROR.topicAuthorizationFailed;
  if (topic === null || partition < 0 || partition >= topic.partitionCount) return ERROR.unknownTopicOrPartition;
  const target = topics.logOf(client.tenantName, topic, partition);
  if (target === null) return ERROR.unknownTopicOrPartition;
  const partitions = topics.partitionsOf(target);
  return partitions === 'not-leader' ? ERROR.notLeaderOrFollower : { partitions, target };
}

import { ConnectionLost } from '../../clients/kafka/kafka-calls.js';
import { KafkaCluster, type TopicLayout } from '../../clients/kafka/kafka-cluster.js';
import { KafkaError } from '../../clients/kafka/kafka-error.js';
import { ERROR } from '../../protocols/kafka/error-codes.js';
import { dial, endpointOf, isNetworkError, refusePath } from '../messaging/endpoint.js';
import { type Target, Unavailable } from '../ports.js';
import type { KafkaOptions } from './kafka-options.js';

const DEFAULT_PORT = 9092;
/** The pauses between tries while leaders change. After the last one the connector reports the fault and starts again. */
export const RETRY_PAUSES_MS: readonly number[] = [50, 100, 200, 400, 800, 1600];
/** Kafka's numbers of ACL operations. */
const OPERATION = { read: 3, write: 4 } as const;

export async function openCluster(target: Target<KafkaOptions>): Promise<KafkaCluster> {
  const { url, user, password, options } = target;
  refusePath(url);
  if (user === '' && (password !== '' || options.sasl !== 'PLAIN')) throw new Error('a login needs a user in the URL');
  const cluster = new KafkaCluster({
    bootstrap: [url, ...options.servers.map((server) => new URL(`kafka://${server}`))].map((server) => endpointOf(server, DEFAULT_PORT)),
    login: user === '' ? null : { mechanism: options.sasl, user, password },
    dial: (address) => dial(target, address),
  });
  try {
    await cluster.describe([], false);
    return cluster;
  } catch (error) {
    cluster.close();
    throw classified(error);
  }
}

/** Tests the right, and that each leader can be reached under its advertised name. */
export async function checkTopic(cluster: KafkaCluster, topic: TopicLayout, right: keyof typeof OPERATION): Promise<void> {
  const { name, errorCode, topicAuthorizedOperations: rights, partitions } = topic;
  if (errorCode !== 0) throw new KafkaError(errorCode, `the topic ${name}`);
  if (rights >= 0 && (rights & (1 << OPERATION[right])) === 0) throw new Error(`the user may not ${right} the topic ${name}`);
  for (const { leaderId } of partitions) await cluster.broker(leaderId);
}

export function isRetriable(error: unknown): error is Error {
  if (error instanceof KafkaError) return error.isRetriable;
  return error instanceof ConnectionLost || error instanceof Unavailable || isNetworkError(error);
}

/** Tells an outage from a wrong setup. A topic that stays unknown is the latter. */
export function classified(error: unknown): unknown {
  if (error instanceof KafkaError && error.code === ERROR.unknownTopicOrPartition) return error;
  return isRetriable(error) ? new Unavailable(error.message, { cause: error }) : error;
}

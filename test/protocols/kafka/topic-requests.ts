import { DESCRIBE_CONFIGS } from '../../../src/protocols/kafka/messages/configs.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import type { RequestOf } from '../../../src/protocols/kafka/wire/api.js';
import type { KafkaClient } from './kafka-client.js';

/* Requests about topics, as tests need them. */

export const TOPIC = 2;

type NewTopic = RequestOf<typeof CREATE_TOPICS>['topics'][number];

export function newTopic(name: string, numPartitions = 1, settings: Readonly<Record<string, string | null>> = {}): NewTopic {
  const configs = Object.entries(settings).map(([setting, value]) => ({ name: setting, value }));
  return { name, numPartitions, replicationFactor: -1, assignments: [], configs };
}

/** @returns the error code of each topic. */
export async function createTopics(client: KafkaClient, topics: readonly NewTopic[], validateOnly = false): Promise<number[]> {
  return (await client.ask(CREATE_TOPICS, 7, { topics, validateOnly })).topics.map(({ errorCode }) => errorCode);
}

export async function settingsOf(client: KafkaClient, resourceName: string): Promise<Record<string, string | null>> {
  const { results } = await client.ask(DESCRIBE_CONFIGS, 4, { resources: [{ resourceType: TOPIC, resourceName }] });
  return Object.fromEntries(results[0].configs.map(({ name, value }) => [name, value]));
}

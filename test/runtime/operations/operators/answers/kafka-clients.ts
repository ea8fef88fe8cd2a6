import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { TestContext } from 'node:test';
import { API_VERSIONS } from '../../../../../src/protocols/kafka/messages/connection.js';
import { JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from '../../../../../src/protocols/kafka/messages/groups.js';
import { OFFSET_COMMIT } from '../../../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../../../src/protocols/kafka/messages/topics.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from '../../../../protocols/kafka/requests.js';
import { listenerOf } from '../../../listener-rig.js';

/* Kafka clients with client ids of their own, for the tests of the API and of the dashboard. */

/** Streams stay in a shared broker, so these tests have a node of their own. */
export const WITH_KAFKA: readonly string[] = [
  'node.id=clients',
  'kafka.tcp.enabled=true',
  'kafka.tcp.port=0',
  'kafka.default_partitions=4',
];

/** Connects as a library does: it names its software, then asks for its topic, which creates it. */
export async function connectKafka(context: TestContext, node: RunningNode, clientId: string, topic: string): Promise<KafkaClient> {
  const socket = connect(listenerOf(node, 'kafka.tcp').port, '127.0.0.1');
  context.after(() => socket.destroy());
  await once(socket, 'connect');
  const client = new KafkaClient(socket, clientId);
  await client.ask(API_VERSIONS, 3, { clientSoftwareName: 'test-library', clientSoftwareVersion: '1.2' });
  await client.ask(METADATA, 12, metadataOf([topic], true));
  return client;
}

export async function produce(client: KafkaClient, topic: string, partition: number, records: number): Promise<void> {
  const values = Array.from({ length: records }, (_, at) => `{"order":${at}}`);
  const { responses } = await client.ask(PRODUCE, 9, produceOf(topic, partition, batchOf(...values)));
  assert.equal(responses[0].partitionResponses[0].errorCode, 0);
}

/** @returns the error code of the partition. */
export async function fetchFrom(client: KafkaClient, topic: string, partition: number, offset: number): Promise<number> {
  const { responses } = await client.ask(FETCH, 12, fetchOf(topic, partition, offset));
  return responses[0].partitions[0].errorCode;
}

/** Joins a new group as its only member, takes the partitions, and commits the offset for each. @returns a function that leaves it. */
export async function joinAlone(
  client: KafkaClient,
  groupId: string,
  topic: string,
  partitions: readonly number[],
  committedOffset: number,
): Promise<() => Promise<unknown>> {
  const { memberId, generationId } = await client.ask(JOIN_GROUP, 3, {
    groupId,
    sessionTimeoutMs: 60_000,
    rebalanceTimeoutMs: 60_000,
    memberId: '',
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
  });
  await client.ask(SYNC_GROUP, 2, {
    groupId,
    generationId,
    memberId,
    assignments: [{ memberId, assignment: assignmentOf(topic, partitions) }],
  });
  const offsets = partitions.map((partitionIndex) => ({ partitionIndex, committedOffset }));
  const { topics } = await client.ask(OFFSET_COMMIT, 8, {
    groupId,
    generationIdOrMemberEpoch: generationId,
    memberId,
    topics: [{ name: topic, topicId: NO_ID, partitions: offsets }],
  });
  for (const { errorCode } of topics[0].partitions) assert.equal(errorCode, 0);
  return () => client.ask(LEAVE_GROUP, 2, { groupId, memberId, members: [] });
}

/** Version 0 of the consumer protocol's assignment: one topic, its partitions, and no user data. */
function assignmentOf(topic: string, partitions: readonly number[]): Buffer {
  const hex = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, '0');
  const name = `${hex(topic.length, 2)}${Buffer.from(topic).toString('hex')}`;
  return Buffer.from(`0000${hex(1, 4)}${name}${hex(partitions.length, 4)}${partitions.map((at) => hex(at, 4)).join('')}ffffffff`, 'hex');
}

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { STREAM_CREATE } from '../../../../../src/admin/questions/streams.js';
import { ACKNOWLEDGE } from '../../../../../src/broker/queues/shares/ports.js';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../../../src/protocols/kafka/messages/configs.js';
import { SHARE_GROUP_HEARTBEAT } from '../../../../../src/protocols/kafka/messages/share-groups.js';
import { SHARE_ACKNOWLEDGE, SHARE_FETCH } from '../../../../../src/protocols/kafka/messages/share-records.js';
import { METADATA } from '../../../../../src/protocols/kafka/messages/topics.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import type { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { metadataOf } from '../../../../protocols/kafka/requests.js';
import { askOf } from './consumer-rig.js';
import { connectKafka, produce } from './kafka-clients.js';

/* A share group for the tests of the API and of the dashboard. */

export const WITH_SHARE_GROUPS: readonly string[] = [
  'node.id=share-groups',
  'runtime.shards=3',
  'http.enabled=true',
  'kafka.tcp.enabled=true',
  'kafka.tcp.port=0',
];

const GROUP_RESOURCE = 32;
const LONG_MS = '600000';
const MEMBER_IDS = ['first', 'second'];

export interface BusyGroup {
  readonly client: KafkaClient;
  readonly leave: () => Promise<void>;
}

/**
 * Creates a topic with one partition, and a share group of the same name with two members. Its start offset is 2 and its lag 9:
 *
 *     offsets   0-1        2-4        5-8        9          10-14
 *               accepted   acquired   accepted   released   not yet fetched
 */
export async function busyShareGroup(context: TestContext, node: RunningNode, groupId: string): Promise<BusyGroup> {
  await askOf(node, STREAM_CREATE, { name: groupId, partitions: 1 });
  const client = await connectKafka(context, node, 'worker', groupId);
  const [{ topicId }] = (await client.ask(METADATA, 12, metadataOf([groupId]))).topics;
  const settings = { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': LONG_MS, 'share.session.timeout.ms': LONG_MS };
  const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value }));
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configs }];
  await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false });
  const heartbeats = async (memberEpoch: number): Promise<void> => {
    for (const memberId of MEMBER_IDS) {
      const { errorCode } = await client.ask(SHARE_GROUP_HEARTBEAT, 1, { groupId, memberId, memberEpoch, subscribedTopicNames: [groupId] });
      assert.equal(errorCode, 0);
    }
  };
  await heartbeats(0);
  await produce(client, groupId, 0, 10);
  const member = { groupId, memberId: MEMBER_IDS[0] };
  await client.ask(SHARE_FETCH, 2, {
    ...member,
    shareSessionEpoch: 0,
    maxWaitMs: 30_000,
    minBytes: 1,
    maxRecords: 10,
    batchSize: 10,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
  });
  const acknowledgementBatches = [
    { firstOffset: 0, lastOffset: 1, acknowledgeTypes: [ACKNOWLEDGE.accept] },
    { firstOffset: 5, lastOffset: 8, acknowledgeTypes: [ACKNOWLEDGE.accept] },
    { firstOffset: 9, lastOffset: 9, acknowledgeTypes: [ACKNOWLEDGE.release] },
  ];
  const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
  const { responses } = await client.ask(SHARE_ACKNOWLEDGE, 2, { ...member, shareSessionEpoch: 1, topics });
  assert.equal(responses[0].partitions[0].errorCode, 0);
  await produce(client, groupId, 0, 5);
  const leave = async (): Promise<void> => {
    await client.ask(SHARE_ACKNOWLEDGE, 2, { ...member, shareSessionEpoch: -1, topics: [] });
    await heartbeats(-1);
  };
  return { client, leave };
}

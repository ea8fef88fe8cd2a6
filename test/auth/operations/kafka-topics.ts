import { RecordHeaders } from '../../../src/broker/topics/messages/record-headers.js';
import { BatchWriter } from '../../../src/journal/batch/batch-writer.js';
import { DESCRIBE_LOG_DIRS, ELECT_LEADERS } from '../../../src/protocols/kafka/messages/cluster.js';
import {
  ALTER_CONFIGS,
  DESCRIBE_CONFIGS,
  INCREMENTAL_ALTER_CONFIGS,
  LIST_CONFIG_RESOURCES,
} from '../../../src/protocols/kafka/messages/configs.js';
import { DELETE_RECORDS, FETCH, LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import {
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_TOPIC_PARTITIONS,
  METADATA,
} from '../../../src/protocols/kafka/messages/topics.js';
import { DESCRIBE_PRODUCERS } from '../../../src/protocols/kafka/messages/transactions.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from '../../protocols/kafka/requests.js';
import { outcomeOf, row } from './kafka-rows.js';
import { type Operation, PUBLISH_RATES, type Quota } from './operation.js';
import type { Scene } from './scene.js';

export const PRODUCED: readonly Quota[] = [...PUBLISH_RATES, 'storageBytes'];
const TOPIC = 2;
const LISTED = { shows: ({ stream }: Scene): string => stream };

function retainedRecord(topic: string): Uint8Array {
  const [key, value, headers, writer] = [Buffer.from(topic), Buffer.from('1'), new RecordHeaders(), new BatchWriter()];
  headers.begin();
  headers.add('mqtt:retain', value, 0, value.length);
  headers.finish();
  writer.begin(0, Date.now());
  writer.append(Date.now(), key, 0, key.length, value, 0, value.length, headers.bytes, headers.start, headers.end - headers.start);
  writer.finish();
  return writer.bytes.slice(0, writer.length);
}

async function topicIdOf(scene: Scene, name: string): Promise<string> {
  return (await (await scene.admin()).ask(METADATA, 12, metadataOf([name]))).topics[0].topicId;
}

async function spareStream(scene: Scene): Promise<string> {
  const name = scene.newName('t.spare');
  await scene.createStream(name);
  return name;
}

export const TOPIC_OPERATIONS: readonly Operation[] = [
  row(PRODUCE, ['write-stream'], ({ stream }) => produceOf(stream, 0, batchOf('x')), { version: 9, limitedBy: PRODUCED }),
  {
    request: 'Produce',
    variant: 'retained record',
    needs: ['write-stream'],
    limitedBy: [...PRODUCED, 'retained'],
    async prepare(scene) {
      const client = await scene.kafka('user');
      return async () => {
        const topic = scene.newName('data/');
        const outcome = outcomeOf(await client.ask(PRODUCE, 9, produceOf(scene.stream, 0, retainedRecord(topic))));
        return outcome === 'done' && !(await scene.isRetained(topic)) ? 'limited' : outcome;
      };
    },
  },
  row(FETCH, ['read-stream'], ({ stream }) => fetchOf(stream, 0, 0), { version: 11, limitedBy: ['consumer_byte_rate'] }),
  row(
    FETCH,
    ['read-stream'],
    async (scene) => {
      const request = fetchOf(scene.stream, 0, 0);
      return { ...request, topics: [{ ...request.topics[0], topicId: await topicIdOf(scene, scene.stream) }] };
    },
    { variant: 'by topic id', limitedBy: ['consumer_byte_rate'] },
  ),
  row(LIST_OFFSETS, ['describe-stream'], ({ stream }) => ({
    replicaId: -1,
    isolationLevel: 0,
    timeoutMs: 30_000,
    topics: [{ name: stream, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  })),
  row(OFFSET_FOR_LEADER_EPOCH, ['describe-stream'], ({ stream }) => ({
    topics: [{ topic: stream, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  })),
  row(DESCRIBE_PRODUCERS, ['read-stream'], ({ stream }) => ({ topics: [{ name: stream, partitionIndexes: [0] }] })),
  row(DELETE_RECORDS, ['delete-stream', 'describe-stream'], ({ stream }) => ({
    timeoutMs: 30_000,
    topics: [{ name: stream, partitions: [{ partitionIndex: 0, offset: 0 }] }],
  })),
  row(METADATA, ['describe-stream'], ({ stream }) => metadataOf([stream])),
  row(METADATA, ['describe-stream'], () => metadataOf(null), { variant: 'all topics', ...LISTED }),
  {
    request: 'Metadata',
    variant: 'creates a topic',
    needs: ['create-stream', 'describe-stream'],
    limitedBy: ['streams'],
    async prepare(scene) {
      const [client, admin] = [await scene.kafka('user'), await scene.admin()];
      return async () => {
        const name = scene.newName('t.auto');
        const outcome = outcomeOf(await client.ask(METADATA, 12, metadataOf([name], true)));
        await scene.settle();
        if ((await admin.ask(METADATA, 12, metadataOf([name]))).topics[0].errorCode === 0) return 'done';
        return outcome === 'refused' ? outcome : 'limited';
      };
    },
  },
  row(DESCRIBE_TOPIC_PARTITIONS, ['describe-stream'], ({ stream }) => ({ topics: [{ name: stream }] })),
  row(DESCRIBE_TOPIC_PARTITIONS, ['describe-stream'], () => ({ topics: [] }), { variant: 'all topics', ...LISTED }),
  row(
    CREATE_TOPICS,
    ['create-stream'],
    (scene) => ({ topics: [{ name: scene.newName('t.new'), numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }] }),
    { limitedBy: ['streams'] },
  ),
  row(CREATE_PARTITIONS, ['alter-stream', 'describe-stream'], ({ stream }) => ({
    topics: [{ name: stream, count: 2 }],
    timeoutMs: 30_000,
    validateOnly: true,
  })),
  row(DELETE_TOPICS, ['delete-stream', 'describe-stream'], async (scene) => ({
    topics: [{ name: await spareStream(scene), topicId: NO_ID }],
    topicNames: [],
    timeoutMs: 30_000,
  })),
  row(DESCRIBE_CONFIGS, ['describe-stream'], ({ stream }) => ({ resources: [{ resourceType: TOPIC, resourceName: stream }] })),
  row(LIST_CONFIG_RESOURCES, ['describe-stream'], () => ({ resourceTypes: [TOPIC] }), LISTED),
  row(ALTER_CONFIGS, ['configure-stream', 'describe-stream'], ({ stream }) => ({
    resources: [{ resourceType: TOPIC, resourceName: stream, configs: [] }],
    validateOnly: true,
  })),
  row(INCREMENTAL_ALTER_CONFIGS, ['configure-stream', 'describe-stream'], ({ stream }) => ({
    resources: [{ resourceType: TOPIC, resourceName: stream, configs: [] }],
    validateOnly: true,
  })),
  row(DESCRIBE_LOG_DIRS, ['describe-stream'], () => ({ topics: null }), LISTED),
  row(ELECT_LEADERS, ['describe-stream'], ({ stream }) => ({ electionType: 0, topicPartitions: [{ topic: stream, partitions: [0] }] })),
];

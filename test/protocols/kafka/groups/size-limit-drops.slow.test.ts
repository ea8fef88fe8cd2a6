import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { OFFSET_COMMIT } from '../../../../src/protocols/kafka/messages/offsets.js';
import { LIST_OFFSETS, PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { Cluster } from '../../../harness/cluster.js';
import { DEADLINE_MS } from '../../../harness/cluster-node.js';
import { eventually } from '../../../resilience/deadline.js';
import { WITH_ROCKETMQ } from '../../rocketmq/listeners.js';
import { dialPort, ok, RemotingClient } from '../../rocketmq/remoting-client.js';
import { batchOfValue } from '../batches.js';
import { KafkaClient } from '../kafka-client.js';
import { NO_ID, produceOf } from '../requests.js';

const RECORDS = 60;
const SEGMENTS = 'journal.segment_bytes=1MiB';
const COMMIT_ROCKETMQ_OFFSET = 15;
/** The committed offset of each consumer group. There are enough of them for coordinators on several shards. */
const OFFSETS: readonly number[] = [0, 0, 1, 2, 3, 5, 8, 13, 21, 34, RECORDS, -1];

async function fill(client: KafkaClient): Promise<void> {
  const request = produceOf('orders', 0, batchOfValue(new Uint8Array(200_000)));
  for (let count = 0; count < RECORDS; count += 1)
    assert.equal((await client.ask(PRODUCE, 9, request)).responses[0].partitionResponses[0].errorCode, ERROR.none);
}

async function commitOffsets(client: KafkaClient): Promise<void> {
  for (const [at, committedOffset] of OFFSETS.entries()) {
    const partitions = [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }];
    const member = { groupId: `group-${at}`, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null };
    const { topics } = await client.ask(OFFSET_COMMIT, 8, { ...member, topics: [{ name: 'orders', topicId: NO_ID, partitions }] });
    assert.equal(topics[0].partitions[0].errorCode, ERROR.none);
  }
}

async function logStartOf(client: KafkaClient): Promise<number> {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -2 }] }];
  return (await client.ask(LIST_OFFSETS, 5, { replicaId: -1, isolationLevel: 0, timeoutMs: 0, topics })).topics[0].partitions[0].offset;
}

function missedBefore(logStart: number): number {
  return OFFSETS.reduce((sum, offset) => sum + (offset < 0 ? 0 : Math.max(0, logStart - offset)), 0);
}

async function dropsAt(url: string, protocol: string, headers: Record<string, string> = {}): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`, { headers })).text()).split('\n');
  const line = lines.find((one) => /^robustmq_messages_dropped_total.*"size-limit"/.test(one) && one.includes(`"${protocol}"`));
  return Number(line?.split(' ').at(-1));
}

test('size-limit drops: each consumer group counts the records that it has not committed once, over several cuts', async (context) => {
  const listeners = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'http.enabled=true', 'http.port=0', ...WITH_ROCKETMQ];
  const broker = await BrokerProcess.start(context, SEGMENTS, ...listeners);
  const kafka = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  const rocketMq = new RemotingClient(dialPort(broker.portOf('rocketmq.broker')));
  context.after(() => kafka.close());
  context.after(() => rocketMq.close());
  await said(broker, 'stream', 'create', 'orders', '--partitions', '2');
  await fill(kafka);
  await commitOffsets(kafka);
  await ok(rocketMq.join('courier', 'couriers', { topic: 'orders' }));
  await ok(rocketMq.ask(COMMIT_ROCKETMQ_OFFSET, { consumerGroup: 'couriers', topic: 'orders', queueId: 0, commitOffset: 4 }));
  let startBefore = 0;
  for (const limit of [['--retention-bytes', '8MiB'] as const, ['--retention-records', '10'] as const]) {
    await said(broker, 'stream', 'change', 'orders', ...limit);
    await eventually('the limit has deleted records', async () => (await logStartOf(kafka)) > startBefore);
    await eventually('the counts equal what the consumer groups have lost', async () => {
      startBefore = await logStartOf(kafka);
      const url = broker.urlOf('http');
      return (await dropsAt(url, 'kafka')) === missedBefore(startBefore) && (await dropsAt(url, 'rocketmq')) === startBefore - 4;
    });
  }
});

test('size-limit drops: the coordinators on all nodes of a cluster count', { timeout: 3 * DEADLINE_MS }, () =>
  Cluster.use('loopback', async (cluster) => {
    // One shard: three nodes share one machine.
    await cluster.startThree(undefined, () => ['runtime.shards=1', 'http.enabled=true', SEGMENTS]);
    const [first] = cluster.members;
    await first.ctl('stream', 'create', 'orders', '--partitions', '1');
    const kafka = await KafkaClient.connect(first.ports.kafka);
    try {
      await fill(kafka);
      await commitOffsets(kafka);
      await first.ctl('stream', 'change', 'orders', '--retention-bytes', '2MiB');
      await eventually('the limit has deleted records', async () => (await logStartOf(kafka)) > 0, DEADLINE_MS);
      await eventually('the counts equal what the consumer groups have lost', async () => {
        let drops = 0;
        for (const node of cluster.members) {
          const authorization = `Bearer ${readFileSync(join(node.dataPath, 'secrets/http-token'), 'utf8').trim()}`;
          drops += await dropsAt(`http://${(await node.status()).httpAddress}`, 'kafka', { authorization });
        }
        return drops === missedBefore(await logStartOf(kafka));
      });
    } finally {
      kafka.close();
    }
  }),
);

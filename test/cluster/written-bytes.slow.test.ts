import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { Cluster } from '../harness/cluster.js';
import { type ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { batchOfValue, createTopic, produceToAll } from '../protocols/kafka/batches.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';
import { retry } from './damage/acknowledged-records.js';

/** The large batches fill more than one segment of the Raft log, and the small ones more than a write-ahead log. */
const LOADS = [
  { batchBytes: 8192, batches: 400, ratioMax: 2.6 },
  { batchBytes: 2 ** 19, batches: 80, ratioMax: 1.3 },
];

/** The bytes that the process has caused to be sent to a disk, including those that are still in the page cache. */
function writtenBytes({ pid }: ClusterNode): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
}

test('cluster: a member writes at most 1.3 bytes for each byte of large batches, and 2.6 with commits of 8 kB', {
  timeout: 300_000,
}, async (t) => {
  await Cluster.use('loopback', async (cluster) => {
    // One shard: the load has one partition.
    await cluster.startThree(undefined, () => ['runtime.shards=1', 'journal.groups=1', 'journal.flush_deadline=60s']);
    const { members } = cluster;
    if (writtenBytes(members[0]) === 0) return t.skip('TEST_DISK is not on a disk');
    const client = await KafkaClient.connect((await cluster.leaders())[0].ports.kafka);
    t.after(() => client.close());
    const produce = async (batch: Uint8Array): Promise<void> => {
      const { responses } = await client.ask(PRODUCE, 8, produceToAll('load', [batch]));
      assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    };
    await createTopic(client, 'load', 1);
    await retry('the topic takes records', () => produce(batchOfValue(new Uint8Array(1))));
    for (const { batchBytes, batches, ratioMax } of LOADS) {
      const batch = batchOfValue(new Uint8Array(batchBytes));
      const before = members.map(writtenBytes);
      const ratios = (): number[] => members.map((node, at) => (writtenBytes(node) - before[at]) / (batches * batchBytes));
      for (let sent = 0; sent < batches; sent += 1) await retry('a batch is acknowledged', () => produce(batch));
      await eventually('all members have written the batches', () => Math.min(...ratios()) >= 1, DEADLINE_MS);
      await cluster.healthy();
      const measured = ratios();
      const result = `batches of ${batchBytes} bytes: ${measured.map((ratio) => ratio.toFixed(2)).join(', ')} bytes written for each byte`;
      t.diagnostic(result);
      assert.ok(Math.max(...measured) <= ratioMax, result);
    }
  });
});

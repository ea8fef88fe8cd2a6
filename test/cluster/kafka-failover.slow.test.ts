import assert from 'node:assert/strict';
import { test } from 'node:test';
import { METADATA } from '../../src/protocols/kafka/messages/topics.js';
import { LISTED_MS_MAX } from '../../src/runtime/cluster/member/departed-brokers.js';
import { Cluster } from '../harness/cluster.js';
import { type ClusterNode, DEADLINE_MS } from '../harness/cluster-node.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { metadataOf } from '../protocols/kafka/requests.js';
import { eventually } from '../resilience/deadline.js';

/** The Kafka ports that a node's Metadata lists, and those that it names as the controller or a leader. */
async function portsAt({ ports }: ClusterNode): Promise<{ listed: number[]; named: (number | undefined)[] }> {
  const client = await KafkaClient.connect(ports.kafka);
  try {
    const { brokers, topics, controllerId } = await client.ask(METADATA, 4, metadataOf(['orders']));
    const ids = [controllerId, ...Array.from(topics[0].partitions, ({ leaderId }) => leaderId)];
    return { listed: brokers.map(({ port }) => port), named: ids.map((id) => brokers.find(({ nodeId }) => nodeId === id)?.port) };
  } finally {
    client.close();
  }
}

test(
  'kafka failover: a dead broker leads nothing but is listed for a while, also by a node that has restarted since',
  {
    timeout: 3 * DEADLINE_MS,
  },
  () =>
    Cluster.use('loopback', async (cluster) => {
      // One shard: three nodes share one machine.
      await cluster.startThree(undefined, () => ['runtime.shards=1']);
      const [victim, witness, restarted] = cluster.members;
      const deadPort = victim.ports.kafka;
      await witness.ctl('stream', 'create', 'orders', '--partitions', '6');
      await victim.kill();
      const killedMs = performance.now();
      await eventually('other brokers are named', async () => !(await portsAt(witness)).named.includes(deadPort), DEADLINE_MS);
      assert.ok((await portsAt(witness)).listed.includes(deadPort));
      await restarted.kill();
      await restarted.start();
      const { listed, named } = await portsAt(restarted);
      // A machine that is too slow for this shows nothing, because the time is then over on every node.
      if (performance.now() - killedMs < LISTED_MS_MAX) assert.ok(listed.includes(deadPort));
      assert.ok(!named.includes(deadPort));
      for (const node of [witness, restarted])
        await eventually('the dead broker is dropped', async () => !(await portsAt(node)).listed.includes(deadPort), 2 * LISTED_MS_MAX);
    }),
);

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OFFSET_COMMIT } from '../../../src/protocols/kafka/messages/offsets.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { eventually } from '../../resilience/deadline.js';
import { listenerOf } from '../../runtime/listener-rig.js';
import { settingsWithAllPorts, withNode } from '../../runtime/running-node.js';
import { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, NO_ID, produceOf } from './requests.js';

test('kafka metrics: requests, errors, records and bytes are counted apart from those of MQTT, and lag is told for each partition', async () => {
  const settings = settingsWithAllPorts('native', 3);
  const { kafka } = settings;
  await withNode(
    { ...settings, kafka: { ...kafka, default_partitions: 16, tcp: { ...kafka.tcp, enabled: true, port: 0 } } },
    async (node) => {
      const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
      await client.ask(METADATA, 12, metadataOf(['orders'], true));
      for (const partition of [0, 1, 2]) await client.ask(PRODUCE, 9, produceOf('orders', partition, batchOf('a', 'b', 'c')));
      await client.ask(PRODUCE, 9, produceOf('nowhere', 0, batchOf('a')));
      await client.ask(FETCH, 11, fetchOf('orders', 1, 0));
      const places = [0, 1].map((at) => ({ partitionIndex: at, committedOffset: at, committedLeaderEpoch: -1, committedMetadata: '' }));
      await client.ask(OFFSET_COMMIT, 8, {
        ...{ groupId: 'billing', generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
        topics: [{ name: 'orders', topicId: NO_ID, partitions: places }],
      });
      const read = async (): Promise<Map<string, number>> => {
        const text = await (await fetch(`http://${node.httpAddress}/metrics`)).text();
        return new Map([...text.matchAll(/^(\w+\S*) (\S+)$/gm)].map(([, sample, value]) => [sample, Number(value)]));
      };
      let samples = new Map<string, number>();
      await eventually('groups are counted: a page does not wait long for them', async () => {
        samples = await read();
        return samples.get('robustmq_kafka_groups{state="Empty"}') === 1;
      });
      const expected: Readonly<Record<string, number>> = {
        'robustmq_kafka_requests_total{api="Produce"}': 4,
        'robustmq_kafka_requests_total{api="Fetch"}': 1,
        'robustmq_kafka_requests_failed_total{api="Produce"}': 1,
        'robustmq_kafka_requests_failed_total{api="Metadata"}': 0,
        'robustmq_kafka_request_seconds_count{api="Produce"}': 4,
        'robustmq_messages_received_total{protocol="kafka"}': 9,
        'robustmq_messages_sent_total{protocol="kafka"}': 3,
        'robustmq_connections{protocol="kafka",listener="kafka.tcp"}': 1,
        'robustmq_connections_accepted_total{protocol="kafka"}': 1,
        'robustmq_connections_accepted_total{protocol="mqtt"}': 0,
        'robustmq_authentications_total{protocol="kafka",result="admitted"}': 1,
        'robustmq_kafka_groups{state="Empty"}': 1,
        'robustmq_kafka_group_members{tenant="default",group="billing"}': 0,
        'robustmq_kafka_group_lag{tenant="default",group="billing",topic="orders",partition="0"}': 3,
        'robustmq_kafka_group_lag{tenant="default",group="billing",topic="orders",partition="1"}': 2,
        'robustmq_kafka_group_left_out{of="partitions"}': 0,
      };
      for (const [sample, value] of Object.entries(expected)) assert.equal(samples.get(sample), value, sample);
      const bytes = samples.get('robustmq_received_bytes_total{protocol="kafka"}') ?? 0;
      assert.ok(bytes > 400 && bytes < 4000, String(bytes));
      await eventually('the shards have told what is of MQTT: nothing', async () => {
        return (await read()).get('robustmq_received_bytes_total{protocol="mqtt"}') === 0;
      });
      client.close();
    },
  );
});

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { OFFSET_COMMIT } from '../../src/protocols/kafka/messages/offsets.js';
import { PRODUCE } from '../../src/protocols/kafka/messages/records.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { WITH_AMQP } from '../protocols/amqp/connections.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { batchOf, NO_ID, produceOf } from '../protocols/kafka/requests.js';
import { WITH_ROCKETMQ } from '../protocols/rocketmq/listeners.js';
import { read, run, said } from './run-ctl.js';

/* What robust-ctl does for Kafka's clients. */

const broker = new BrokerProcess({
  settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...WITH_AMQP, ...WITH_ROCKETMQ],
});
before(() => broker.start());
after(() => broker.dispose());

test('robust-ctl: the demo takes messages between MQTT, Kafka, AMQP and RocketMQ', async () => {
  const { steps } = await read(broker, 'demo');
  const texts = steps.map(({ protocol, text }: { protocol: string; text: string }) => `${protocol} ${text}`);
  assert.match(texts[1], /^MQTT a subscriber receives "hello"$/);
  assert.match(texts[2], /^Kafka a consumer of the topic mqtt receives "hello": key demo\/[0-9a-f]{8}, partition \d+, offset \d+$/);
  assert.deepEqual(
    texts.slice(3).map((text: string) => `${text.split(' ')[0]} ${/\w+ ".*"/.exec(text)}`),
    [
      'AMQP receives "hello"',
      'RocketMQ receives "hello"',
      'AMQP publishes "hello from AMQP"',
      'MQTT receives "hello from AMQP"',
      'Kafka receives "hello from AMQP"',
      'Kafka writes "hello back"',
      'MQTT receives "hello back"',
      'AMQP receives "hello back"',
    ],
  );
  assert.match(await said(broker, 'demo'), /^MQTT {6}publishes "hello" to demo\//);
});

test('robust-ctl: a consumer group is shown, set back only when somebody says yes, and deleted', async () => {
  const client = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await client.ask(PRODUCE, 9, produceOf('mqtt', 3, batchOf('a', 'b', 'c')));
  const place = { partitionIndex: 3, committedOffset: 2, committedLeaderEpoch: -1, committedMetadata: '' };
  await client.ask(OFFSET_COMMIT, 8, {
    ...{ groupId: 'billing', generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null },
    topics: [{ name: 'mqtt', topicId: NO_ID, partitions: [place] }],
  });
  client.close();
  const end = (await read(broker, 'stream', 'describe', 'mqtt')).partitions[3].end;
  assert.match(await said(broker, 'group', 'list'), new RegExp(`^GROUP .*\nbilling +default +classic +Empty +0 +1 +${end - 2} +\\S.*\n$`));
  assert.match(await said(broker, 'group', 'show', 'billing'), new RegExp(`\nmqtt +3 +2 +0 +${end} +${end - 2} +\\S.* +- +- +-\n$`));
  const shift = ['group', 'reset', 'billing', '--shift', '-1'];
  assert.match(await said(broker, ...shift, '--dry-run'), new RegExp(`\nmqtt +3 +2 +1 +${end - 1}\n$`));
  const unsure = await run(broker, ...shift);
  assert.match(unsure.err, /^RMQ-1025/);
  const offset = async (): Promise<number> => (await read(broker, 'group', 'show', 'billing')).partitions[0].offset;
  assert.equal(await offset(), 2);
  assert.match(await said(broker, ...shift, '--yes'), /set 1 offset of the group "billing"\n$/);
  assert.equal(await offset(), 1);
  assert.equal(await said(broker, 'group', 'delete', 'billing', '--yes'), 'deleted the group "billing"\n');
  assert.match((await run(broker, 'group', 'show', 'billing')).err, /^RMQ-1023/);
});

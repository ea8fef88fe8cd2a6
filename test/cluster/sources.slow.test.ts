import assert from 'node:assert/strict';
import { test } from 'node:test';
import { said } from '../clients/run-ctl.js';
import { KafkaAdmin } from '../connectors/kafka/kafka-admin.js';
import { startOtherKafka } from '../connectors/kafka/other-kafka.js';
import { asAdmin, startOtherRabbitmq } from '../connectors/rabbitmq/other-rabbitmq.js';
import { PASSWORD } from '../connectors/suite/stored-reading.js';
import { Cluster } from '../harness/cluster.js';
import type { ClusterNode } from '../harness/cluster-node.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually, pass } from '../resilience/deadline.js';

skipFileIf(withoutOpenssl());

const CHUNK = 50;
const CHUNKS_OF_ROUND = 20;
const WAIT_MS = 120_000;
/** Each look reads a whole stream. */
const POLL_MS = 500;

async function valuesOf(node: ClusterNode, stream: string): Promise<string[]> {
  await pass(POLL_MS);
  const text = await said(node, 'stream', 'tail', stream, '--from', '1h', '--count', '10000', '-o', 'json');
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line).value);
}

test('cluster: a source moves when its node dies, misses nothing, and doubles nothing from Kafka', async (context) => {
  const [kafka, rabbitmq] = await Promise.all([startOtherKafka(), startOtherRabbitmq()]);
  context.after(() => Promise.all([kafka.close(), rabbitmq.close()]));
  const remote = new KafkaAdmin(kafka.port);
  await remote.create('in', 1);
  await asAdmin(rabbitmq, (channel) => channel.assertQueue('in'));
  const sources = [
    { name: 'kafka', url: `kafka://sink:${PASSWORD}@127.0.0.1:${kafka.port}`, option: 'topic=in' },
    { name: 'rabbitmq', url: `amqp://sink:${PASSWORD}@127.0.0.1:${rabbitmq.port}`, option: 'queue=in' },
  ];
  const sent: string[] = [];
  const sendChunk = async (): Promise<void> => {
    const values = Array.from({ length: CHUNK }, (_, at) => String(sent.length + at));
    sent.push(...values);
    await Promise.all([
      remote.produce('in', 0, ...values),
      asAdmin(rabbitmq, async (channel) => values.map((value) => channel.sendToQueue('in', Buffer.from(value)))),
    ]);
  };
  const expectAll = async (node: ClusterNode): Promise<void> => {
    for (const { name } of sources) {
      // A stream cannot be read during the election of its leader.
      const isComplete = async () => new Set(await valuesOf(node, name).catch(() => [])).size === sent.length;
      await eventually(`all messages of ${name} are stored`, isComplete, WAIT_MS);
    }
    assert.deepEqual(await valuesOf(node, 'kafka'), sent);
  };

  await Cluster.use('loopback', async (cluster) => {
    await cluster.startThree();
    const { members } = cluster;
    for (const { name, url, option } of sources)
      await said(members[0], 'source', 'create', name, '--from', url, '--option', option, '--option', `to_stream=${name}`);
    for (const { name } of sources) {
      for (const node of members) if (node.state === 'down') await node.start();
      await cluster.healthy();
      await sendChunk();
      await expectAll(members[0]);
      let place = -1;
      const isPlaced = async (): Promise<boolean> => {
        const { node } = JSON.parse(await said(members[0], 'source', 'show', name, '-o', 'json'));
        place = members.findIndex((member) => member.name === node);
        return place >= 0;
      };
      await eventually(`${name} runs on a node`, isPlaced, WAIT_MS);
      for (let chunk = 0; chunk < CHUNKS_OF_ROUND; chunk += 1) {
        await sendChunk();
        if (chunk === CHUNKS_OF_ROUND / 2) await members[place].kill();
      }
      await expectAll(members[(place + 1) % members.length]);
    }
  });
});

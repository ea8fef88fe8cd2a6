import assert from 'node:assert/strict';
import { test } from 'node:test';
import { said } from '../../../clients/run-ctl.js';
import { connectClient } from '../../../clients/running-broker.js';
import { countOf, seededRandom } from '../../../durability/run-options.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { freePort } from '../../../harness/free-port.js';
import { WITH_KAFKA } from '../../../protocols/amqp/crossing/clients.js';
import { KafkaClient } from '../../../protocols/kafka/kafka-client.js';
import { eventually } from '../../../resilience/deadline.js';
import { bad, good, recordsOf, registerReading, WAIT_MS } from './stage.js';

const KILLS = countOf('DIVERT_KILLS', 2);
const PARTITIONS = 6;
const IN_FLIGHT = 24;

test(`bound schemas: over ${KILLS} kills each QoS 2 message is stored or diverted exactly once`, {
  timeout: (3 + KILLS) * WAIT_MS,
}, async (context) => {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  const broker = await BrokerProcess.start(context, ...WITH_KAFKA, `mqtt.tcp.port=${await freePort()}`);
  await registerReading(broker);
  await said(broker, 'stream', 'create', 'plant', '--filters', 'plant/#', '--partitions', String(PARTITIONS), '--store-origin');
  await said(broker, 'schema', 'bind', 'plant', 'reading', '--action', 'divert');
  const client = await connectClient(context, broker.url, { clientId: 'device', clean: false, reconnectPeriod: 100 });
  client.on('error', () => {});
  const sent: string[] = [];
  let isOver = false;
  const publishers = Array.from({ length: IN_FLIGHT }, async (_, topic) => {
    while (!isOver) {
      const payload = (sent.length % 2 === 0 ? good : bad)(sent.length);
      sent.push(payload);
      await client.publishAsync(`plant/${topic}`, payload, { qos: 2 });
    }
  });
  for (let kill = 0; kill < KILLS; kill += 1) {
    const killAt = sent.length + 2 * IN_FLIGHT + random.below(200);
    await eventually('messages are acknowledged', () => sent.length >= killAt, WAIT_MS);
    await broker.kill();
    await broker.start();
  }
  isOver = true;
  await Promise.all(publishers);

  const kafka = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  context.after(() => kafka.close());
  await eventually('the outboxes are empty', async () => (await recordsOf(kafka, 'invalid.plant')).length >= sent.length >> 1, WAIT_MS);
  for (const [rest, records] of [await recordsOf(kafka, 'plant', PARTITIONS), await recordsOf(kafka, 'invalid.plant')].entries()) {
    assert.deepEqual(records.map(({ text }) => text).sort(), sent.filter((_, n) => n % 2 === rest).sort());
    assert.ok(records.every(({ origin }) => origin?.clientId === 'device'));
  }
  context.diagnostic(`${sent.length} messages`);
});

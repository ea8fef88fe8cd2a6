import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { said } from '../../../clients/run-ctl.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { createTopic } from '../../../protocols/kafka/batches.js';
import { KafkaClient } from '../../../protocols/kafka/kafka-client.js';
import { eventually } from '../../../resilience/deadline.js';
import { ROOT } from '../../../source-files.js';

/** A built checkout of the latest release. Without it, this build also stores the sessions. */
const OLD_BUILD = resolve(process.env.CLUSTER_OLD_BUILD ?? ROOT);
const SETTINGS = ['kafka.tcp.enabled=true', 'kafka.tcp.port=0'];
/** Enough topics to reach each log group. */
const TOPICS = Array.from({ length: 1000 }, (_, number) => `devices/${number}/heat`);
/** The filter of each client. The sessions fall asleep when the broker stops, except that of the shared subscription's member. */
const FILTERS: Readonly<Record<string, string>> = { all: '#', heat: 'devices/+/heat', worker: '$share/workers/devices/#' };

async function startWithSessions(context: TestContext, partitions: number, build: string, ...settings: string[]): Promise<BrokerProcess> {
  const broker = new BrokerProcess({ settings: [...SETTINGS, ...settings] });
  context.after(() => broker.dispose());
  broker.build = build;
  await broker.start();
  const kafka = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await createTopic(kafka, 'telemetry', partitions);
  kafka.close();
  await said(broker, 'stream', 'change', 'telemetry', '--filters', 'devices/#');
  for (const [clientId, filter] of Object.entries(FILTERS)) {
    const client = await mqtt.connectAsync(broker.url, { clientId, clean: false, reconnectPeriod: 0 });
    await client.subscribeAsync(filter, { qos: 1 });
    await client.endAsync();
  }
  return broker;
}

async function publishAll(broker: BrokerProcess): Promise<void> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  await Promise.all(TOPICS.map((topic) => client.publishAsync(topic, '', { qos: 1 })));
  await client.endAsync();
}

/** The clients resume their sessions, and do not subscribe again. */
async function expectAll(context: TestContext, broker: BrokerProcess): Promise<void> {
  for (const clientId of Object.keys(FILTERS)) {
    const received: string[] = [];
    const client = mqtt.connect(broker.url, { clientId, clean: false, reconnectPeriod: 0 }).on('message', (topic) => received.push(topic));
    context.after(() => client.end(true));
    await eventually(`the client "${clientId}" has all messages`, () => received.length >= TOPICS.length);
    assert.deepEqual(received.toSorted(), TOPICS.toSorted());
  }
}

test('wide streams: offline sessions and a shared subscription get the messages of all 512 partitions', async (context) => {
  const broker = await startWithSessions(context, 512, ROOT);
  await publishAll(broker);
  await expectAll(context, broker);
});

test('wide streams: they also get the messages of partitions that are added while they are offline', async (context) => {
  const broker = await startWithSessions(context, 256, ROOT);
  await broker.stop();
  await broker.start();
  await said(broker, 'stream', 'change', 'telemetry', '--partitions', '1500');
  await publishAll(broker);
  await expectAll(context, broker);
});

for (const shards of [1, 3])
  test(`wide streams: sessions of the latest release get all that is published after the upgrade, on ${shards} shards`, async (context) => {
    const broker = await startWithSessions(context, 512, OLD_BUILD, `runtime.shards=${shards}`);
    await broker.stop();
    broker.build = ROOT;
    await broker.start();
    await publishAll(broker);
    // The sessions sleep through the first start and a crash.
    await broker.kill();
    await broker.start();
    await expectAll(context, broker);
  });

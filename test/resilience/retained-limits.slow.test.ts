import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { read, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';

const SHARDS = 3;

/** Publishes to the topics `from` to `to`, and returns the number of retained messages afterwards. */
async function retain(context: TestContext, broker: BrokerProcess, from: number, to: number): Promise<number> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  context.after(() => client.end(true));
  for (let device = from; device < to; device += 1) await client.publishAsync(`devices/${device}/state`, 'on', { qos: 1, retain: true });
  return (await read(broker, 'mqtt', 'retained', 'list', '--limit', '1000')).items.length;
}

test('retained limits: the shards reach the limit of the node together, also after a restart', async (context) => {
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`, 'mqtt.retained_messages_max=200');
  assert.equal(await retain(context, broker, 0, 200), 200);
  assert.equal(await retain(context, broker, 200, 230), 200);
  await broker.stop();
  broker.set('mqtt.retained_messages_max=210');
  await broker.start();
  assert.equal(await retain(context, broker, 200, 230), 210);
});

test('retained limits: the shards reach the quota of a tenant together, and deletions make room on all of them', async (context) => {
  const broker = await BrokerProcess.start(context, `runtime.shards=${SHARDS}`);
  await said(broker, 'mqtt', 'tenant', 'set', 'default', '--retained', '50');
  assert.equal(await retain(context, broker, 0, 50), 50);
  assert.equal(await retain(context, broker, 50, 70), 50);
  await said(broker, 'mqtt', 'retained', 'clear', 'devices/7/state', '--yes');
  assert.equal(await retain(context, broker, 70, 90), 50);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { measureCosts } from '../../bench/macro/growth/costs.js';
import { GROWTH_LOADS } from '../../bench/macro/growth/loads.js';
import { BrokerUnderTest } from '../../bench/robust-bench/broker-under-test.js';

test('growth bench: MQTT and Kafka messages on three shards cost CPU, flushes and ring records', async (context) => {
  const broker = await BrokerUnderTest.start('runtime.shards=3');
  context.after(() => broker.stop());
  for (const load of GROWTH_LOADS.filter(({ name }) => name === 'pairs-20' || name === 'kafka-1')) {
    const { faults, cpuUs, flushes, ringRecords, wakeUps } = await measureCosts(broker, load, 0, 3000);
    assert.deepEqual(faults, []);
    for (const cost of [cpuUs, flushes, ringRecords, wakeUps]) assert.ok(cost > 0 && Number.isFinite(cost), `${load.name}: ${cost}`);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerProcess } from '../harness/broker-process.js';
import { IN_MEMORY, leaveCopiesInFlight, leaveInFlight } from './resumed-deliveries.js';

test('resume: deliveries keep their packet identifiers and order over two stops, and those of QoS 2 over a crash', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', IN_MEMORY);
  const leave = (name: string, qos: 1 | 2, goesOffline: boolean): Promise<(url: string) => Promise<void>> =>
    leaveInFlight(context, broker.url, { name, qos, goesOffline });
  const crashed = await leave('crashed', 2, false);
  await broker.kill();
  await broker.start();
  await crashed(broker.url);
  const checks = await Promise.all([leave('online', 1, false), leave('offline', 1, true), leave('offline-2', 2, true)]);
  // The second stop finds one session that has not connected since the first.
  for (const due of [checks.slice(0, 2), [...checks, crashed]]) {
    assert.equal(await broker.stop(), 0);
    await broker.start();
    await Promise.all(due.map((check) => check(broker.url)));
  }
});

test('resume: of the copies for overlapping subscriptions, only the unfinished ones come again after a crash and a stop', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', IN_MEMORY);
  const checks = await Promise.all(['disk', 'memory'].map((name) => leaveCopiesInFlight(context, broker.url, name)));
  await broker.kill();
  await broker.start();
  for (const check of checks) await check(broker.url, false);
  assert.equal(await broker.stop(), 0);
  await broker.start();
  for (const check of checks) await check(broker.url, true);
});

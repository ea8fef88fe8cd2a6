import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';

/** Pairs of messages for 30 segments; only 24 sealed ones stay open. */
const COUNT = 45;
const PADDING = 'x'.repeat(600_000);
const skip: string | false = spawnSync('prlimit', ['--version']).status === 0 ? false : 'needs prlimit';

test('replay: while no file can be opened it waits, and then delivers each message once', { skip }, async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', 'journal.segment_bytes=1MiB');
  const publisher = await RawClient.connect(context, broker.url);
  for (let number = 0; number < COUNT; number += 1) {
    await publisher.publish({ topic: 'log', payload: `${number} ${number % 3 === 0 ? '' : PADDING}`, qos: 1 }, 1 + 2 * number);
    await publisher.publish({ topic: 'log', payload: `${number} ${number % 3 === 1 ? '' : PADDING}`, qos: 1 }, 2 + 2 * number);
  }
  const expected = Array.from({ length: 2 * COUNT }, (_, at) => at >> 1);
  const limit = (count: number): unknown => execFileSync('prlimit', [`--pid=${broker.pid}`, `--nofile=${count}:`]);
  const byTime = await RawClient.connect(context, broker.url);
  const fromStart = await RawClient.connect(context, broker.url);

  limit(3);
  await byTime.subscribe('$replay/10m/log', 0);
  await fromStart.subscribe('$replay/earliest/log', 0);
  for (let round = 0; round < 5; round += 1) await publisher.subscribe(`round/${round}`, 0); // Each needs an answer of every shard.
  assert.ok(byTime.publishes.length < expected.length);
  limit(1024);

  for (const reader of [byTime, fromStart]) {
    await reader.until(() => reader.publishes.length >= expected.length, 'all messages', 60_000);
    assert.deepEqual(
      reader.publishes.map(({ payload }) => Number.parseInt(String(payload.slice(0, 4)), 10)),
      expected,
    );
  }
  assert.deepEqual(
    broker.log.filter(({ event }) => event === 'shard.died'),
    [],
  );
});

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, pass } from '../../resilience/deadline.js';
import { numbers, Receiver, SinkNode } from './sink-node.js';

test('sinks: history, streams and dead letters', { concurrency: true }, async (context) => {
  const sinks = await SinkNode.start(context);
  const create = async (name: string, more: object = {}): Promise<Receiver> => {
    const receiver = await Receiver.start(context);
    await sinks.ask('sink-create', { name, url: receiver.url, filters: [`${name}/#`], ...more });
    return receiver;
  };
  const marks = async (): Promise<string> => {
    await pass(5);
    const mark = new Date().toISOString();
    await pass(5);
    return mark;
  };
  await Promise.all([
    context.test('a sink fills in a span of the past, ends, and begins again after a reset', async () => {
      await sinks.publish('past', numbers(0, 10));
      const from = await marks();
      await sinks.publish('past', numbers(10, 20));
      const until = await marks();
      await sinks.publish('past', numbers(20, 30));
      const receiver = await create('past', { from, until });
      await sinks.until('past', ({ state }) => state === 'finished');
      assert.deepEqual(receiver.taken, numbers(10, 20));
      receiver.requests.length = 0;
      await sinks.ask('sink-reset', { name: 'past', from: 'earliest', until });
      await sinks.until('past', ({ state, counts }) => state === 'finished' && counts.rows === 30);
      assert.deepEqual(receiver.taken, numbers(0, 20));
    }),
    context.test('a paused sink follows its topics into a new stream and out of it', async () => {
      const receiver = await create('moving', { isPaused: true });
      await sinks.publish('moving', numbers(0, 10));
      await sinks.node.ctl('stream', 'create', 'fleet', '--filters', 'moving/#', '--partitions', '2');
      await sinks.publish('moving', numbers(10, 20));
      await sinks.until('moving', ({ partitions }) => partitions.some(({ stream }) => stream === 'fleet'));
      await sinks.node.ctl('stream', 'change', 'fleet', '--filters', 'elsewhere/#');
      await sinks.publish('moving', numbers(20, 30));
      assert.deepEqual(receiver.taken, []);
      await sinks.ask('sink-resume', { name: 'moving' });
      await sinks.until('moving', ({ counts }) => counts.rows === 30);
      assert.deepEqual(receiver.taken, numbers(0, 30));
    }),
    context.test('refused records are found by halving, and can be retried and discarded', async () => {
      const receiver = await create('picky');
      let bad = [0, 7, 50, 99];
      receiver.statusOf = (list) => (list.some((n) => bad.includes(n)) ? 400 : 200);
      await sinks.publish('picky', numbers(0, 100));
      await sinks.until('picky', ({ counts, deadLettersWaiting }) => counts.rows === 96 && deadLettersWaiting === 4);
      bad = [99];
      await sinks.ask('sink-retry', { name: 'picky' });
      await sinks.until(
        'picky',
        ({ counts, deadLettersWaiting }) => counts.rows === 99 && counts.deadLetters === 5 && deadLettersWaiting === 1,
      );
      await sinks.ask('sink-discard', { name: 'picky' });
      await sinks.until('picky', ({ deadLettersWaiting }) => deadLettersWaiting === 0);
      assert.deepEqual(receiver.taken, numbers(0, 99));
    }),
    context.test('a target that refuses everything is waited for', async () => {
      const receiver = await create('wrong', { options: { refusals_max: '5' } });
      receiver.statusOf = () => 400;
      await sinks.publish('wrong', numbers(0, 50), {}, 50);
      const { lastError } = await sinks.until('wrong', ({ state }) => state === 'misconfigured');
      assert.match(lastError?.text ?? '', /more than 5 records in a row/);
      receiver.statusOf = () => 200;
      await sinks.until('wrong', ({ counts }) => counts.rows === 45 && counts.deadLetters === 5);
    }),
  ]);
});

test('sinks: a batch comes again with the same name and rows after a crash', async (context) => {
  const sinks = await SinkNode.start(context);
  const receiver = await Receiver.start(context);
  receiver.statusOf = () => 503;
  await sinks.publish('same', numbers(0, 50));
  await sinks.ask('sink-create', { name: 'same', url: receiver.url, filters: ['same/#'], from: 'earliest' });
  await sinks.until('same', ({ state, lag }) => state === 'unavailable' && lag === 50);
  await sinks.publish('same', numbers(50, 100));
  await sinks.crash();
  receiver.statusOf = () => 200;
  await eventually('all have arrived', () => receiver.taken.length >= 100, 60_000);
  assert.deepEqual(
    receiver.requests.find(({ status }) => status === 200),
    { ...receiver.requests[0], status: 200 },
  );
  assert.deepEqual(receiver.taken, numbers(0, 100));
});

test('sinks: retention waits across a crash, up to its limit, and a gap is counted exactly', async (context) => {
  const sinks = await SinkNode.start(context, 'journal.segment_bytes=1MiB', 'connectors.hold_bytes_max=8MiB');
  const receiver = await Receiver.start(context);
  const fill = async (name: string, from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at += 10) await sinks.publish(name, numbers(at, at + 10), { padding: 'x'.repeat(50_000) });
  };
  const startOf = async (name: string): Promise<number> =>
    (await sinks.ask<{ partitionRows: { start: number }[] }>('stream-show', { name })).partitionRows[0].start;
  for (const name of ['held', 'free'])
    await sinks.node.ctl('stream', 'create', name, '--filters', `${name}/#`, '--partitions', '1', '--retention-bytes', '1KiB');
  await sinks.ask('sink-create', { name: 'held', url: receiver.url, streams: ['held'], isPaused: true });
  await fill('held', 0, 80);
  await sinks.crash();
  await fill('free', 0, 80);
  await eventually('retention has run', async () => (await startOf('free')) > 0, 60_000);
  assert.equal(await startOf('held'), 0);
  await fill('held', 80, 300);
  await sinks.until('held', ({ counts }) => counts.missed > 0);
  await sinks.ask('sink-resume', { name: 'held' });
  const { counts, lastGap } = await sinks.until('held', ({ counts: { rows, missed } }) => rows + missed >= 300);
  assert.equal(counts.missed + receiver.taken.length, 300);
  assert.match(lastGap?.text ?? '', /partition 0 of "held"/);
  await sinks.ask('sink-pause', { name: 'held' });
  await sinks.until('held', ({ state }) => state === 'paused');
  await fill('held', 300, 380);
  await sinks.ask('sink-delete', { name: 'held' });
  await eventually('the hold ends with its sink', async () => (await startOf('held')) > 300, 60_000);
});

test('sinks: dead letters outlast their retention until they are discarded, and are counted beyond the limit', async (context) => {
  const sinks = await SinkNode.start(context, 'journal.segment_bytes=1MiB', 'connectors.hold_bytes_max=8MiB');
  const fill = async (name: string, from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at += 10) await sinks.publish(name, numbers(at, at + 10), { padding: 'x'.repeat(50_000) });
  };
  const startOf = async (name: string): Promise<number> =>
    (await sinks.ask<{ partitionRows: { start: number }[] }>('stream-show', { name })).partitionRows[0].start;
  await sinks.ask('sink-create', { name: 'bad', url: `topic:out/\${missing}`, filters: ['bad/#'] });
  await fill('bad', 0, 80);
  await sinks.until('bad', ({ deadLettersWaiting }) => deadLettersWaiting === 80);
  // The next attempt of the sink begins with its holds.
  await sinks.ask('sink-pause', { name: 'bad' });
  await sinks.until('bad', ({ state }) => state === 'paused');
  await sinks.node.ctl('stream', 'change', 'dead-letters.bad', '--retention-time', '1s');
  await sinks.node.ctl('stream', 'create', 'free', '--filters', 'free/#', '--partitions', '1', '--retention-time', '1s');
  await fill('free', 0, 80);
  await eventually('retention has run', async () => (await startOf('free')) > 0, 60_000);
  assert.equal(await startOf('dead-letters.bad'), 0);

  await sinks.ask('sink-resume', { name: 'bad' });
  await fill('bad', 80, 300);
  await sinks.until('bad', ({ counts: { missed }, deadLettersWaiting }) => missed > 0 && missed + deadLettersWaiting === 300);
  await sinks.node.ctl('sink', 'discard', 'bad', '--yes');
  await eventually('discarded letters expire', async () => (await startOf('dead-letters.bad')) > 250, 60_000);
});

test('sinks: the past comes from the remote store when it has left the disk', async (context) => {
  const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
  const sinks = await SinkNode.start(context, 'journal.segment_bytes=1MiB', `storage.remote.url=file://${store}`);
  context.after(() => rmSync(store, { recursive: true, force: true }));
  const receiver = await Receiver.start(context);
  for (const [at, tier] of ['behind', 'direct'].entries()) {
    await sinks.node.ctl('stream', 'create', tier, '--filters', `old/${tier}/#`, '--partitions', '1', '--tier', tier);
    for (const n of numbers(at * 4, at * 4 + 4))
      await sinks.publish(`old/${tier}`, numbers(n * 20, n * 20 + 20), { padding: 'x'.repeat(50_000) });
  }
  await sinks.node.ctl('storage', 'upload', 'behind');
  assert.match(await sinks.node.ctl('storage', 'evict', 'behind'), /evicted [\d.]+ [KM]iB/);
  await sinks.node.stop();
  await sinks.node.start();
  await sinks.ask('sink-create', { name: 'old', url: receiver.url, filters: ['old/#'], from: '1d' });
  await sinks.until('old', ({ counts }) => counts.rows === 160);
  assert.deepEqual(receiver.taken, numbers(0, 160));
});

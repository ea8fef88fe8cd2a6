import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommanderError } from 'commander';
import { formatKafkaSeries } from '../../bench/robust-bench/kafka/kafka-comparison.js';
import type { KafkaPlan } from '../../bench/robust-bench/kafka/kafka-plan.js';
import { formatOutcome, outcomeOf } from '../../bench/robust-bench/kafka/kafka-report.js';
import { KafkaTally } from '../../bench/robust-bench/kafka/kafka-tally.js';
import { type KafkaRequest, runKafka } from '../../bench/robust-bench/kafka/run-kafka.js';
import { createProgram } from '../../bench/robust-bench/program.js';
import { KafkaCalls } from '../../src/clients/kafka/kafka-calls.js';
import { makeBatch, RecordWalk } from '../../src/clients/kafka/records.js';
import { BatchView } from '../../src/journal/batch/batch-view.js';
import { sealBatch } from '../../src/journal/batch/seal.js';
import { CREATE_TOPICS } from '../../src/protocols/kafka/messages/topics.js';
import { sharedBroker } from '../clients/shared-broker.js';
import { listenerOf } from '../runtime/listener-rig.js';

async function requestOf(...words: string[]): Promise<KafkaRequest> {
  const requests: KafkaRequest[] = [];
  const program = createProgram(
    async () => {},
    async (request) => void requests.push(request),
  );
  for (const command of program.commands) command.configureOutput({ writeErr: () => {} });
  await program.parseAsync(['kafka', ...words], { from: 'user' });
  return requests[0];
}

test('robust-bench kafka: both ways at once against a broker, every record arrives once and in order', async () => {
  const node = await sharedBroker('kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const port = String(listenerOf(node, 'kafka.tcp').port);
  const short = ['--port', port, '--duration', '300ms', '--warmup', '100ms', '-o', 'json'];
  for (const words of [
    ['--consumers', '3', '--batch', '70'],
    ['--consumers', '1', '--rate', '500', '--producers', '7'],
    ['--acks', '0', '--producers', '2'],
  ]) {
    const said: string[] = [];
    const screen = { out: (part: string) => void said.push(part), live: null };
    const isSound = await runKafka(await requestOf(...short, ...words), screen, new AbortController().signal);
    const { outcome } = JSON.parse(said.join(''));
    assert.deepEqual([isSound, outcome.faults], [true, []], words.join(' '));
    assert.ok(outcome.sent > 0 && outcome.sent === outcome.acknowledged);
    if (words.includes('--consumers')) assert.equal(outcome.received, outcome.sent);
  }
});

test('robust-bench kafka: consumers alone read what a topic has, from its beginning', async () => {
  const node = await sharedBroker('kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const { port } = listenerOf(node, 'kafka.tcp');
  const calls = await KafkaCalls.open('127.0.0.1', port);
  const topic = { name: 'read-alone', numPartitions: 2, replicationFactor: -1, assignments: [], configs: [] };
  await calls.ask(CREATE_TOPICS, 5, { topics: [topic], timeoutMs: 30_000 });
  calls.close();
  const words = ['--port', String(port), '--topic', topic.name, '-o', 'json'];
  const outcomeWith = async (...more: string[]): Promise<{ sent: number; received: number }> => {
    const said: string[] = [];
    await runKafka(await requestOf(...words, ...more), { out: (part) => void said.push(part), live: null }, new AbortController().signal);
    return JSON.parse(said.join('')).outcome;
  };
  const { sent } = await outcomeWith('--producers', '2', '--duration', '100ms', '--warmup', '0ms');
  const { received } = await outcomeWith('--producers', '0', '--consumers', '2', '--duration', '500ms', '--warmup', '0ms');
  assert.ok(sent > 0);
  assert.equal(received, sent);
});

test('robust-bench kafka: what is lost, refused or out of order is said', async () => {
  const { plan } = await requestOf('--consumers', '1');
  const faultsOf = (changes: Partial<KafkaTally>, stored = 10, of: KafkaPlan = plan): readonly string[] =>
    outcomeOf(
      of,
      Object.assign(new KafkaTally(), { sent: 10, acknowledged: 10, received: 10 }, changes),
      2,
      { own: 1, broker: null, busyShare: 0.1 },
      stored,
    ).faults;
  assert.deepEqual(faultsOf({}), []);
  assert.deepEqual(faultsOf({ received: 9 }), ['1 acknowledged records did not arrive']);
  assert.deepEqual(faultsOf({}, 8), ['2 acknowledged records are not in the log']);
  assert.deepEqual(faultsOf({ disordered: 1 }), ['1 records came out of order, twice, or after a gap']);
  assert.match(
    faultsOf({ acknowledged: 7, received: 7, refused: 2, firstError: 10 }).join('; '),
    /2 records were refused .*10.*; 1 records were not ackn/,
  );
  assert.deepEqual(faultsOf({ received: 9 }, 9, { ...plan, acks: 0 }), [], 'nobody promised them');
});

test('robust-bench kafka: its batches are those of the protocol, and are read again from any offset', () => {
  const { bytes, values } = makeBatch(200, Buffer.alloc(20), 1_700_000_000_000);
  for (const [record, at] of values.entries()) bytes.writeUInt32LE(record, at);
  sealBatch(bytes, 0, bytes.length);
  const view = new BatchView();
  view.reset(bytes, 0, bytes.length);
  assert.ok(view.isIntact);
  bytes.writeBigInt64BE(5_000_000_000n);
  const seen: number[] = [];
  const part = Buffer.concat([bytes, bytes.subarray(0, 100)]);
  const next = new RecordWalk().visit(part, 5_000_000_150, ({ valueOffset, valueLength }) =>
    seen.push(part.readUInt32LE(valueOffset), valueLength),
  );
  assert.equal(next, 5_000_000_200);
  assert.deepEqual([seen.length, seen[0], seen[1], seen.at(-2)], [100, 150, 20, 199]);
});

test('robust-bench kafka: a load that cannot be is wrong usage', async () => {
  for (const words of [
    '--producers 0',
    '--producers 0 --consumers 1',
    '--size 15',
    '--consumers 17',
    '--acks 2',
    '--batch 100000 --size 1MiB',
  ])
    await assert.rejects(requestOf(...words.split(' ')), (error) => error instanceof CommanderError && error.exitCode === 2, words);
});

test('robust-bench kafka: --against loads two brokers in turn, and reports medians and their ratio', async () => {
  const { port } = listenerOf(await sharedBroker('kafka.tcp.enabled=true', 'kafka.tcp.port=0'), 'kafka.tcp');
  const words = `--port ${port} --against 127.0.0.1:${port} --producers 2 --rate 500 --duration 300ms --warmup 0 -o json`.split(' ');
  const said: string[] = [];
  const isSound = await runKafka(
    await requestOf(...words),
    { out: (part) => void said.push(part), live: null },
    new AbortController().signal,
  );
  const { brokers, ratios } = JSON.parse(said.join(''));
  const [first, second] = brokers;
  assert.deepEqual([isSound, first.faults, second.faults, first.rounds.length, second.rounds.length], [true, [], [], 3, 3]);
  assert.equal(ratios.produced_per_second, first.median.produced_per_second / second.median.produced_per_second);
  assert.equal(ratios.consumed_per_second, null);
});

test('robust-bench kafka: a saturated generator is named in the report, and marks the ratio of a comparison', async () => {
  const { plan } = await requestOf();
  const tally = Object.assign(new KafkaTally(), { sent: 10, acknowledged: 10, windowAcknowledged: 10 });
  const [free, limited] = [0.5, 0.95].map((busyShare) => outcomeOf(plan, tally, 1, { own: 1, broker: null, busyShare }, 10));
  assert.doesNotMatch(formatOutcome(plan, free), /was the limit/);
  assert.match(formatOutcome(plan, limited), /The load generator was the limit: its busiest thread was busy 95% of the time/);
  const text = formatKafkaSeries([limited, free].map((outcome) => ({ plan, rounds: [outcome] })));
  assert.match(text, /produced \(records\/s\).*1\.00x\*/);
  assert.match(text, /\* The load generator was the limit for the first broker/);
});

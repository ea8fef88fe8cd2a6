import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommanderError } from 'commander';
import { type AmqpRequest, runAmqp } from '../../bench/robust-bench/amqp/run-amqp.js';
import { LoadTally } from '../../bench/robust-bench/confirmed/plan.js';
import { formatOutcome, outcomeOf } from '../../bench/robust-bench/confirmed/report.js';
import { createProgram } from '../../bench/robust-bench/program.js';
import { amqpBroker } from '../protocols/amqp/broker.js';

async function requestOf(words: string): Promise<AmqpRequest> {
  const requests: AmqpRequest[] = [];
  const ignore = async (): Promise<void> => {};
  const program = createProgram(ignore, ignore, async (request) => void requests.push(request));
  for (const command of program.commands) command.configureOutput({ writeErr: () => {} });
  await program.parseAsync(['amqp', ...words.split(' ')], { from: 'user' });
  return requests[0];
}

async function run(words: string): Promise<{ sent: number; confirmed: number; received: number; faults: string[] }> {
  const said: string[] = [];
  const request = await requestOf(`--duration 200ms --warmup 0ms -o json ${words}`);
  await runAmqp(request, { out: (text) => void said.push(text), live: null }, new AbortController().signal);
  return JSON.parse(said.join('')).outcome;
}

test('robust-bench amqp: every message is confirmed, and arrives once and in order', async () => {
  const { url } = await amqpBroker();
  for (const words of ['--queues 2 --producers 3 --consumers 4', '--queue-type quorum --rate 500 --idle 3', '--size 300KiB --window 4']) {
    const { sent, confirmed, received, faults } = await run(`--url ${url} ${words}`);
    assert.ok(sent > 0, words);
    assert.deepEqual([confirmed, received, faults], [sent, sent, []], words);
  }
});

test('robust-bench amqp: a named queue is kept, and a refusal is reported with its text', async (context) => {
  const broker = await amqpBroker();
  const { sent } = await run(`--url ${broker.url} --queue bench-kept --consumers 0 --rate 500`);
  assert.equal((await (await broker.channel(context)).checkQueue('bench-kept')).messageCount, sent);
  await assert.rejects(run(`--url ${broker.url} --queue bench-kept --queue-type quorum`), /inequivalent arg 'x-queue-type'/);
  await assert.rejects(run(`--url ${broker.url}/nowhere`), /NOT_ALLOWED/);
});

test('robust-bench amqp: what is lost, refused or out of order is reported', async () => {
  const { plan } = await requestOf('--consumers 1');
  const faultsOf = (changes: Partial<LoadTally>): readonly string[] => {
    const tally = Object.assign(new LoadTally(), { sent: 10, confirmed: 10, received: 10 }, changes);
    return outcomeOf(plan, tally, { own: 1, broker: null, busyShare: 0.1 }, null, []).faults;
  };
  assert.deepEqual(faultsOf({}), []);
  assert.deepEqual(faultsOf({ received: 9 }), ['1 confirmed messages did not arrive']);
  assert.deepEqual(faultsOf({ disordered: 1 }), ['1 messages came twice or out of order']);
  assert.deepEqual(faultsOf({ confirmed: 7, nacked: 2 }), ['2 messages were refused', '1 messages were not confirmed']);
});

test('robust-bench amqp: a load that cannot be run is wrong usage', async () => {
  for (const words of ['--producers 0', '--producers 0 --consumers 0', '--size 15', '--queues 2', '--url mqtt://h', '--url amqp://h/%'])
    await assert.rejects(requestOf(words), (error) => error instanceof CommanderError && error.exitCode === 2, words);
});

test('robust-bench amqp: a busy generator is named as the limit, unless it kept the given rate', async () => {
  const { plan } = await requestOf('--rate 100 --duration 1s');
  const reportOf = (windowSent: number): string => {
    const tally = Object.assign(new LoadTally(), { windowSent });
    return formatOutcome('amqp', '', plan, outcomeOf(plan, tally, { own: 1, broker: null, busyShare: 0.95 }, null, []));
  };
  assert.match(reportOf(50), /The load generator was the limit: its busiest thread was busy 95% of the time/);
  assert.doesNotMatch(reportOf(100), /was the limit/);
});

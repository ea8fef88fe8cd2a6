import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createProgram } from '../../bench/robust-bench/program.js';
import { runSleepers, type SleepersOutcome, type SleepersRequest } from '../../bench/robust-bench/sleepers/run-sleepers.js';
import { SleeperFleet } from '../../bench/robust-bench/sleepers/sleeper-fleet.js';
import { CommandCheck, chosenDevices, commandPayload } from '../../bench/robust-bench/sleepers/sleepers-plan.js';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';

const NO_FAULTS = { missing: 0, duplicated: 0, outOfOrder: 0, unexpected: 0, lostSessions: 0 };

async function requestOf(words: string): Promise<SleepersRequest> {
  const requests: SleepersRequest[] = [];
  const ignore = async (): Promise<void> => {};
  const program = createProgram(ignore, ignore, ignore, ignore, async (request) => void requests.push(request));
  for (const command of program.commands.flatMap(({ commands }) => commands)) command.configureOutput({ writeErr: () => {} });
  await program.parseAsync(`mqtt sleepers -o json ${words}`.split(' '), { from: 'user' });
  return requests[0];
}

async function run(broker: BrokerProcess, words: string): Promise<SleepersOutcome & { readonly isSound: boolean }> {
  const said: string[] = [];
  const request = await requestOf(`--port ${broker.portOf('mqtt.tcp')} --devices 60 --share 25% --state-topic devices/{}/state ${words}`);
  const isSound = await runSleepers(request, { out: (text) => void said.push(text), live: null }, new AbortController().signal);
  return { ...JSON.parse(said.join('')), isSound };
}

test('robust-bench sleepers: devices get their commands after a kill, and every kind of loss is reported', async (context) => {
  const broker = await BrokerProcess.start(context);
  const before = await run(broker, '--phases create,send');
  assert.deepEqual([before.phases.map(({ count }) => count), before.faults, before.isSound], [[60, 45], null, true]);
  await broker.kill();
  await broker.start();
  const woken = await run(broker, '--phases wake');
  assert.deepEqual([woken.phases[0].count, woken.faults, woken.isSound], [15, NO_FAULTS, true]);
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('devices/+/state', 0);
  await reader.until(() => reader.count('publish') === 60, 'the state of each device');

  const again = await run(broker, '--phases wake --timeout 1s');
  assert.deepEqual([again.faults, again.isSound], [{ ...NO_FAULTS, missing: 45 }, false]);
  await run(broker, '--phases send');
  const doubled = await run(broker, '--phases send,wake,remove --linger 500ms');
  assert.deepEqual([doubled.faults, doubled.isSound], [{ ...NO_FAULTS, duplicated: 45 }, false]);
  assert.deepEqual((await run(broker, '--phases wake')).faults, { ...NO_FAULTS, missing: 45, lostSessions: 15 });
  assert.deepEqual((await run(broker, '--version 5 --seed 2 --source-addresses 127.0.0.2-4')).faults, NO_FAULTS);
});

test('robust-bench sleepers: hold keeps all devices connected until it is released, and fails if one was disconnected', async (context) => {
  const broker = await BrokerProcess.start(context);
  const fleet = new SleeperFleet((await requestOf(`--port ${broker.portOf('mqtt.tcp')} --devices 20 --concurrency 3`)).plan);
  context.after(() => fleet.stop());
  await fleet.hold(() => {});
  await fleet.release();
  const woken = await run(broker, '--devices 20 --phases send,wake');
  assert.deepEqual(woken.faults, NO_FAULTS);

  await fleet.hold(() => {});
  await run(broker, '--devices 1 --phases remove');
  await assert.rejects(fleet.release(), /client sleeper-0: /);
});

test('robust-bench sleepers: retain stores states without sessions, and --pid adds the memory of each phase', async (context) => {
  const broker = await BrokerProcess.start(context);
  const { phases } = await run(broker, `--phases retain --pid ${broker.pid}`);
  const [{ count, memory }] = phases;
  assert.equal(count, 60);
  assert.ok(memory !== null && memory.beforeKib > 10_000 && memory.afterKib > 10_000, JSON.stringify(memory));
  const reader = await RawClient.connect(context, broker.url);
  await reader.subscribe('devices/+/state', 0);
  await reader.until(() => reader.count('publish') === 60, 'the state of each device');
  const woken = await run(broker, '--phases wake');
  assert.deepEqual([woken.faults?.lostSessions, woken.phases[0].memory], [15, null]);
});

test('robust-bench sleepers: commands out of order and those of other devices are faults', async () => {
  const { plan } = await requestOf('--commands 4');
  const faults = { ...NO_FAULTS };
  const check = new CommandCheck(plan, 7, faults);
  for (const number of [0, 2, 1, 2, 4]) check.onMessage('devices/7/commands/run', commandPayload(plan, 7, number));
  check.onMessage('devices/7/commands/run', commandPayload(plan, 8, 3));
  assert.deepEqual([faults, check.missing], [{ ...NO_FAULTS, outOfOrder: 1, duplicated: 1, unexpected: 2 }, 1]);
});

test('robust-bench sleepers: the seed chooses distinct devices, and a large fleet gets many source addresses', async () => {
  const { plan } = await requestOf('--devices 1000000');
  assert.deepEqual([new Set(chosenDevices(plan)).size, plan.sourceAddresses.length], [10_000, 253]);
  assert.deepEqual(chosenDevices(plan), chosenDevices(plan));
  assert.notDeepEqual(chosenDevices(plan), chosenDevices({ ...plan, seed: 2 }));
});

test('robust-bench sleepers: options that cannot work together are wrong usage', async () => {
  for (const words of [
    '--phases nap',
    '--share 2',
    '--filter other/{}',
    '--client-id same',
    '--size 8',
    '--password secret-{}',
    '--phases retain',
  ])
    await assert.rejects(requestOf(words), { exitCode: 2 }, words);
});

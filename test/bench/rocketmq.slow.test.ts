import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfirmedOutcome } from '../../bench/robust-bench/confirmed/report.js';
import { createProgram } from '../../bench/robust-bench/program.js';
import { runRocketMq } from '../../bench/robust-bench/rocketmq/run-rocketmq.js';
import { RocketMqStage } from '../protocols/rocketmq/broker.js';
import { jsonOf } from '../protocols/rocketmq/remoting-frames.js';

async function run(words: string): Promise<ConfirmedOutcome> {
  const said: string[] = [];
  const screen = { out: (text: string) => void said.push(text), live: null };
  const ignore = async (): Promise<void> => {};
  const program = createProgram(ignore, ignore, ignore, (request) =>
    runRocketMq(request, screen, new AbortController().signal).then(ignore),
  );
  for (const command of program.commands) command.configureOutput({ writeErr: () => {} });
  await program.parseAsync(`rocketmq --duration 200ms --warmup 0ms -o json ${words}`.split(' '), { from: 'user' });
  return JSON.parse(said.join('')).outcome;
}

test('robust-bench rocketmq: every message is confirmed and arrives, and nothing is left behind', async (context) => {
  const stage = await RocketMqStage.open(context);
  for (const words of ['--producers 3 --consumers 2', '--pop --rate 500', '--size 300KiB --window 2']) {
    const { sent, confirmed, received, faults } = await run(`--port ${stage.portOf('name_server')} ${words}`);
    assert.ok(sent > 0, words);
    assert.deepEqual([confirmed, received, faults], [sent, sent, []], words);
  }
  for (const list of [206, 201]) assert.doesNotMatch(JSON.stringify(jsonOf(await stage.remoting().ask(list))), /robust-bench/);
});

test('robust-bench rocketmq: refusals and wrong usage are reported', async (context) => {
  const port = `--port ${(await RocketMqStage.open(context)).portOf('name_server')}`;
  await assert.rejects(run(`${port} --topic nowhere`), /code 17/);
  assert.match((await run(`${port} --size 5MiB --window 1`)).faults[0], /message_bytes_max/);
  for (const words of ['--producers 0', '--size 15', '--access-key shop']) await assert.rejects(run(`${port} ${words}`), { exitCode: 2 });
});

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import type { Step } from '../../interop/amqp-histories/history.js';
import { planHistory } from '../../interop/amqp-histories/plan.js';
import { firstDifference, play } from '../../interop/amqp-histories/play.js';
import { Dice } from '../../interop/histories/dice.js';
import { ROOT } from '../../source-files.js';
import { amqpBroker } from './broker.js';

const PLAYER = fileURLToPath(new URL('../../interop/amqp-histories/run.js', import.meta.url));
const { RABBITMQ_PORT, AMQP_HISTORIES = '24' } = process.env;
const skip = RABBITMQ_PORT === undefined && 'RABBITMQ_PORT does not name a RabbitMQ (test/clients/amqp/rabbitmq.sh starts one)';
const RECORDED = join(ROOT, 'test/interop/amqp-histories/recorded');
const RECORDED_SEEDS = Array.from({ length: 24 }, (_, at) => at + 1);
/** A step ends as soon as it equals the recording, so only a real difference takes this long. */
const STEP_MS_MAX = 30_000;

test('amqp histories: random requests get the answers that were recorded from RabbitMQ', async () => {
  const { port } = await amqpBroker();
  const differencesOf = async (seed: number): Promise<object[]> => {
    const expected: Step[] = JSON.parse(gunzipSync(readFileSync(join(RECORDED, `${seed}.json.gz`))).toString());
    const ours = await play(seed, port, { expected, quietRounds: 10, quietMs: STEP_MS_MAX });
    const at = firstDifference(ours, expected, planHistory(new Dice(seed), ''));
    return at === -1 ? [] : [{ seed, step: at + 1, ours: ours[at], recorded: expected[at] }];
  };
  const differences = (await Promise.all(RECORDED_SEEDS.map(differencesOf))).flat();
  assert.equal(differences.length, 0, JSON.stringify(differences, null, 2));
});

test('amqp histories: random requests get the same answers as from RabbitMQ', { skip }, async (context) => {
  const { port } = await amqpBroker();
  const env = { ...process.env, HISTORIES: AMQP_HISTORIES };
  const { error, report } = await new Promise<{ error: Error | null; report: string }>((resolve) => {
    execFile(process.execPath, [PLAYER, String(port), String(RABBITMQ_PORT)], { env, signal: context.signal }, (error, stdout, stderr) =>
      resolve({ error, report: stdout + stderr }),
    );
  });
  assert.ok(error === null, report);
  context.diagnostic(report.trim());
});

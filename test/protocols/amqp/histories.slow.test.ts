import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { amqpBroker } from './broker.js';

const PLAYER = fileURLToPath(new URL('../../interop/amqp-histories/run.js', import.meta.url));
const { RABBITMQ_PORT, AMQP_HISTORIES = '24' } = process.env;
const skip = RABBITMQ_PORT === undefined && 'RABBITMQ_PORT does not name a RabbitMQ (test/clients/amqp/rabbitmq.sh starts one)';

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

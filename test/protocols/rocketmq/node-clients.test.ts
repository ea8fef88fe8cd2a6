import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { RocketMqStage } from './broker.js';

/* Node's clients run in processes of their own, because they leave timers behind and write logs into the home directory. */

const PREPARE = fileURLToPath(new URL('../../interop/rocketmq/prepare.js', import.meta.url));
const EXAMPLE = fileURLToPath(new URL('../../interop/rocketmq/example.js', import.meta.url));
const GRPC_JOBS = fileURLToPath(new URL('../../interop/rocketmq/node-grpc.js', import.meta.url));
const REMOTING_JOBS = fileURLToPath(new URL('../../interop/rocketmq/node-remoting.js', import.meta.url));

let opened: Promise<RocketMqStage> | null = null;

/** @returns the names of the jobs that have passed. */
async function runJobs(context: TestContext, TOPIC: string, ...commands: readonly string[][]): Promise<string> {
  opened ??= RocketMqStage.open(context);
  const stage = await opened;
  const HOME = mkdtempSync(join(tmpdir(), 'robustmq-home-'));
  context.after(() => rmSync(HOME, { recursive: true }));
  const [NAMESRV_ADDR, ROCKETMQ_ENDPOINTS] = [stage.portOf('name_server'), stage.portOf('grpc')].map((port) => `127.0.0.1:${port}`);
  const options = { env: { HOME, TOPIC, NAMESRV_ADDR, ROCKETMQ_ENDPOINTS }, timeout: 120_000 };
  let output = '';
  for (const words of [[PREPARE], ...commands]) output += (await promisify(execFile)(process.execPath, words, options)).stdout;
  return [...(output.match(/(?<=^ok ).*/gm) ?? [])].sort().join();
}

suite('rocketmq clients', { concurrency: true }, () => {
  test('rocketmq: the gRPC client for Node.js passes its jobs, and the example of the manual runs', async (context) => {
    const passed = await runJobs(context, 'node-grpc', [GRPC_JOBS], [EXAMPLE, 'Node.js', 'example.mjs', process.execPath]);
    assert.equal(passed, 'delay,ordered,pop,retry,sends,sql,the example for Node.js,transactions');
  });

  test('rocketmq: the remoting client for Node.js passes its jobs', async (context) => {
    assert.equal(await runJobs(context, 'node-remoting', [REMOTING_JOBS]), 'delay,ordered,retry,sends,sql');
  });
});

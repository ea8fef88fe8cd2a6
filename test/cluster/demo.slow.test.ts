import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MAIN } from '../harness/broker-process.js';
import { ctlAt, DEADLINE_MS } from '../harness/cluster-node.js';
import { eventually } from '../resilience/deadline.js';

test('demo cluster: one command runs three nodes as one broker, Ctrl-C stops them, and the next run has their data', {
  timeout: 4 * DEADLINE_MS,
}, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-demo-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const during = async (work: () => Promise<void>): Promise<void> => {
    const demo = spawn(process.execPath, [MAIN, 'demo-cluster', folder, '--any-ports'], { stdio: ['ignore', 'pipe', 'pipe'] });
    const closed = once(demo, 'close');
    let output = '';
    for (const stream of [demo.stdout, demo.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
    try {
      await eventually('the nodes run', () => output.includes('Ctrl-C') || demo.exitCode !== null, DEADLINE_MS);
      assert.match(output, /^n3( +127\.0\.0\.1:\d+){4} +http:/m);
      await work();
    } finally {
      demo.kill('SIGINT');
      await closed;
    }
    assert.equal(demo.exitCode, 0, output);
    for (const name of ['n1', 'n2', 'n3']) await assert.rejects(ctlAt(join(folder, name), 'cluster', 'status'), /RMQ-1009/);
  };
  await during(async () => void (await ctlAt(join(folder, 'n1'), 'mqtt', 'publish', 'greeting', 'hello', '--retain')));
  await during(async () => assert.match(await ctlAt(join(folder, 'n3'), 'mqtt', 'retained', 'show', 'greeting'), /hello/));
});

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePort } from '../harness/free-port.js';

const isInstalled = spawnSync('sh', ['-c', 'command -v mosquitto || test -x /usr/sbin/mosquitto']).status === 0;

/** For the options of a test that needs it. */
export const WITHOUT_MOSQUITTO: string | false = isInstalled ? false : 'mosquitto is not installed';

/** Debian's Mosquitto on a port of its own, gone when the test ends. @returns its URL; it may take a moment until it listens. */
export async function startMosquitto(context: TestContext, ...lines: readonly string[]): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-mosquitto-'));
  const port = await freePort();
  const config = [`listener ${port} 127.0.0.1`, 'allow_anonymous true', ...lines, ''];
  writeFileSync(join(directory, 'mosquitto.conf'), config.join('\n'));
  const mosquitto: ChildProcess = spawn('mosquitto', ['-c', join(directory, 'mosquitto.conf')], {
    stdio: 'ignore',
    env: { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` },
  });
  context.after(() => {
    mosquitto.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });
  return `mqtt://127.0.0.1:${port}`;
}

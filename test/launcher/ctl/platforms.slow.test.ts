import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import type { Ended } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { CA_FILE, certificateSettings, fileWith, LOCAL_COMMANDS, WITH_HTTPS } from '../../harness/remote-ctl.js';
import { ROOT } from '../../source-files.js';
import { withToken } from './tokens.js';

/* Runs the real launchers under imitated-platform.cjs. The broker runs on Linux. */

const PRELOAD = join(ROOT, 'test/launcher/ctl/imitated-platform.cjs');
const RUN_MS_MAX = 60_000;
const folder = mkdtempSync(join(tmpdir(), 'robustmq-platforms-'));
const broker = new BrokerProcess({
  settings: [
    ...WITH_HTTPS,
    ...certificateSettings('mqtt.tls'),
    'mqtt.tls.port=0',
    'auth.anonymous=true',
    `encryption.key=${'k'.repeat(32)}`,
  ],
});

before(() => broker.start());
after(async () => {
  await broker.dispose();
  rmSync(folder, { recursive: true });
});

async function runOn(platform: 'darwin' | 'win32', program: string, line: string): Promise<Ended> {
  const home = join(folder, platform);
  mkdirSync(home, { recursive: true });
  const env = { IMITATED_PLATFORM: platform, [platform === 'win32' ? 'APPDATA' : 'HOME']: home };
  const args = ['--require', PRELOAD, join(ROOT, 'bin', program), ...line.split(' ')];
  const child = spawn(process.execPath, args, { cwd: home, env, stdio: ['ignore', 'pipe', 'pipe'], timeout: RUN_MS_MAX });
  const [out, err, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code, out, err };
}

for (const [platform, contexts] of [
  ['darwin', '.config/robustmq/contexts.json'],
  ['win32', 'robustmq/contexts.json'],
] as const) {
  test(`platforms: the server and local commands refuse ${platform}, and say what works there`, async () => {
    const refusals = [
      ['robust-server', 'start'],
      ['robustmq', 'check'],
      ...['stream list', 'backup file', ...LOCAL_COMMANDS].map((line) => ['robust-ctl', line]),
    ];
    for (const [program, line] of refusals) {
      const { code, err } = await runOn(platform, program, line);
      assert.match(err, new RegExp(`^RMQ-1006 .*${platform}.*--server`), line);
      assert.equal(code, 1, line);
    }
  });

  test(`platforms: remote commands work on ${platform} without an addon, a Unix socket or /proc`, async () => {
    const ok = async (line: string): Promise<string> => {
      const { code, out, err } = await runOn(platform, 'robust-ctl', line);
      assert.equal(code, 0, `${line}: ${err}`);
      return out;
    };
    const { ROBUST_MQ_TOKEN: token } = await withToken(broker, platform, '--role', 'admin');
    const tokenFile = fileWith(Buffer.from(`\ufeff${token}\r\n`, 'utf16le'));
    const server = `--server ${broker.urlOf('http')} --ca-file ${CA_FILE} --api-token-file ${tokenFile}`;
    await ok(`overview ${server}`);
    await ok(`context create prod ${server}`);
    await ok('context use prod');
    assert.ok(existsSync(join(folder, platform, contexts)));

    assert.match(await ok('--help'), /backup/);
    await ok(`stream create ${platform} --filters ${platform}/#`);
    await ok(`mqtt publish ${platform}/a hello --qos 1 --retain`);
    assert.match(await ok(`mqtt subscribe ${platform}/# --qos 1 --count 1`), /hello/);
    assert.match(await ok(`stream tail ${platform}`), /hello/);
    await ok(`stream export ${platform} --output records.jsonl`);
    await ok(`secret set ${platform} --file ${tokenFile}`);
    await ok(`tenant create ${platform}`);
    await ok(`user add ann --tenant ${platform} --password-file ${fileWith('a-long-password')}`);
    await ok(`user import ${fileWith('bob:$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC\n')} --tenant ${platform}`);
    await ok(`import mosquitto ${fileWith('listener 1883\nallow_anonymous true\n')} --dry-run`);
    writeFileSync(join(folder, platform, 'state.yaml'), await ok('state export'));
    assert.equal(await ok('state apply state.yaml'), 'No changes.\n');
    await ok('backup full');
    await ok('backup monday --base full');
    assert.match(await ok('backup tuesday --base monday'), /Key .*Saved and verified/s);
    for (const line of ['ask --help', 'cluster status', 'audit tail', 'sink list', 'amqp queue list', 'dashboard', 'completion bash'])
      await ok(line);
  });
}

test('platforms: npm may install the package on any system', () => {
  const [manifest, lock] = ['package.json', 'package-lock.json'].map((name) => JSON.parse(readFileSync(join(ROOT, name), 'utf8')));
  for (const { os, cpu } of [manifest, lock.packages['']]) assert.deepEqual([os, cpu], [undefined, undefined]);
});

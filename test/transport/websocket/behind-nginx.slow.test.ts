import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import mqtt from 'mqtt';
import { chromium } from 'playwright-core';
import { developmentPair } from '../../../src/runtime/core/tls/development-authority.js';
import { blocksOf } from '../../docs/code-blocks.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { freePort } from '../../harness/free-port.js';
import { eventually } from '../../resilience/deadline.js';
import { ROOT } from '../../source-files.js';

/* The broker and nginx run with the configuration in the manual. Only ports and folders are replaced. */

const NGINX = findProgram('nginx');
const CHROMIUM = findProgram('chromium');
const LOGIN = { username: 'alice', password: 'a password for this test', reconnectPeriod: 0, connectTimeout: 90_000 };
const CONNECT = `mqtt.connectAsync('wss://app.example/mqtt', ${JSON.stringify(LOGIN)}, false)`;
/** MQTT.js joins these publishes into one WebSocket message of 32 MB. */
const UPLOAD = `${CONNECT}.then(async (client) => {
  await client.subscribeAsync('upload/999', { qos: 1 });
  const echo = new Promise((resolve) => client.once('message', (topic, payload) => resolve(payload.toString())));
  const closed = new Promise((resolve) => client.once('close', () => resolve('disconnected')));
  const payload = '0123456789abcdef'.repeat(2048);
  const sent = Promise.all(Array.from({ length: 1000 }, (_, at) => client.publishAsync('upload/' + at, payload, { qos: 1 })));
  return Promise.race([closed, sent.then(async (all) => ({ acknowledged: all.length, isEchoed: (await echo) === payload }))]);
})`;

function findProgram(name: string): string {
  const folders = `${process.env['PATH']}:/usr/sbin`.split(delimiter);
  return folders.map((folder) => join(folder, name)).find((file) => existsSync(file)) ?? '';
}

function fromManual(word: string): string {
  return blocksOf('docs/websocket.md').find(({ text }) => text.includes(word))?.text ?? assert.fail(`no example has ${word}`);
}

/** Returns its port. */
async function startNginx(context: TestContext, folder: string, brokerPort: number): Promise<number> {
  const port = await freePort();
  const { cert, key } = await developmentPair(join(folder, 'authority'), Date.now());
  writeFileSync(join(folder, 'app.pem'), cert);
  writeFileSync(join(folder, 'app.key'), key);
  writeFileSync(join(folder, 'index.html'), '<!doctype html><meta charset="utf-8"><script src="mqtt.min.js"></script>');
  copyFileSync(join(ROOT, 'node_modules/mqtt/dist/mqtt.min.js'), join(folder, 'mqtt.min.js'));
  let server = fromManual('proxy_pass');
  const replacements = {
    'listen 443': `listen 127.0.0.1:${port}`,
    ':8083': `:${brokerPort}`,
    '/etc/nginx': folder,
    'root /var/www/app': `root ${folder}`,
  };
  for (const [written, local] of Object.entries(replacements)) {
    assert.ok(server.includes(written), written);
    server = server.replaceAll(written, local);
  }
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join('\n');
  const main = 'daemon off; master_process off; pid nginx.pid; error_log stderr; events {}';
  writeFileSync(join(folder, 'nginx.conf'), `${main}\nhttp { access_log off; log_not_found off;\n${temporary}\n${server} }\n`);
  const nginx = spawn(NGINX, ['-p', folder, '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(nginx, 'exit');
  context.after(async () => {
    nginx.kill('SIGKILL');
    await exited;
  });
  await eventually('nginx listens', () => existsSync(join(folder, 'nginx.pid')));
  return port;
}

const skip = NGINX === '' || CHROMIUM === '' ? 'the package nginx or chromium is not installed' : false;

test('WebSocket behind nginx, configured as in the manual', { skip, timeout: 300_000 }, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'robustmq-nginx-'));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const configPath = join(folder, 'broker.toml');
  writeFileSync(configPath, fromManual('behind_proxy'));
  writeFileSync(join(folder, 'password'), LOGIN.password, { mode: 0o600 });
  const broker = new BrokerProcess({ configPath, disk: tmpdir(), settings: ['mqtt.ws.enabled=true', 'auth.answer_within=60s'] });
  context.after(() => broker.dispose());
  await broker.start();
  const env = { ...process.env, ROBUST_MQ_SERVER_DATA_PATH: broker.dataPath };
  const ctl = (...words: string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [join(ROOT, 'bin/robust-ctl'), ...words], { env });
  await ctl('ban', 'add', 'address', '127.0.0.9');
  await ctl('user', 'add', LOGIN.username, '--password-file', join(folder, 'password'));
  const port = await startNginx(context, folder, broker.portOf('mqtt.ws'));

  // Every name leads to nginx. Tests run as root, where Chromium has no sandbox.
  const args = ['--no-sandbox', '--no-proxy-server', '--ignore-certificate-errors', `--host-resolver-rules=MAP * 127.0.0.1:${port}`];
  const browser = await chromium.launch({ executablePath: CHROMIUM, args });
  context.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);

  await context.test('MQTT.js in Chromium logs in, publishes 1,000 times 32 KiB in a loop, and receives', async () => {
    await page.goto('https://app.example/');
    assert.deepEqual(await page.evaluate(UPLOAD), { acknowledged: 1000, isEchoed: true });
  });

  await context.test('a page of another origin is refused, and the log says why', async () => {
    await page.goto('https://other.example/');
    assert.equal(await page.evaluate(`${CONNECT}.then(() => 'connected', () => 'refused')`), 'refused');
    await eventually('the cause is logged', () => broker.output.includes('https://other.example is not among the origins'));
  });

  await context.test('a banned address is refused, although it names another one in X-Forwarded-For', async () => {
    const connect = (localAddress: string): Promise<mqtt.MqttClient> => {
      const wsOptions = { localAddress, rejectUnauthorized: false, headers: { 'x-forwarded-for': '203.0.113.7' } };
      return mqtt.connectAsync(`wss://127.0.0.1:${port}/mqtt`, { ...LOGIN, protocolVersion: 5, wsOptions }, false);
    };
    await (await connect('127.0.0.8')).endAsync();
    await assert.rejects(connect('127.0.0.9'), /Banned/);
  });
});

/* The image as docs/container.md and the Compose files run it. .ci/image prepares and starts these tests. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, test } from 'node:test';
import { parseArgs } from 'node:util';
import mqtt from 'mqtt';
import { Agent, request } from 'undici';
import { Container } from './container.js';
import { expectAnonymousRefused, expectMessages, STREAMS, stopUnderLoad } from './load.js';
import { openNetwork } from './network.js';
import { run, WORK } from './programs.js';

const OPTIONS = { timeout: 600_000 };
const COMPOSE = `${WORK}/compose`;
const THREE_SHARDS = { ROBUST_MQ_SERVER_RUNTIME_SHARDS: '3' };

fs.cpSync(new URL('../../compose', import.meta.url), COMPOSE, { recursive: true, filter: (path) => !path.endsWith('/secrets') });
await run(`${COMPOSE}/make-secrets`);
const PASSWORD = secret('admin-password');
const nameServer = await openNetwork();
after(() => nameServer.kill());

/** @param {string} name @returns {string} */
function secret(name) {
  return fs.readFileSync(`${COMPOSE}/secrets/${name}`, 'utf8').trim();
}

/** @param {string} file @returns {Promise<import('./container.js').Project>} */
async function composeProject(file) {
  return JSON.parse(await run('docker-compose', '-f', `${COMPOSE}/${file}`, 'config', '--format', 'json'));
}

/** The `docker run` line of the manual. @returns {import('./container.js').Project} */
function documentedProject() {
  const page = fs.readFileSync(new URL('../../../docs/container.md', import.meta.url), 'utf8');
  const line = /^docker run (.*)/m.exec(page.replaceAll('\\\n', ''))[1].replace('"$PASSWORD"', PASSWORD);
  const flag = { type: 'boolean' };
  const list = { type: 'string', multiple: true };
  const options = { d: flag, 'read-only': flag, name: list, 'cap-drop': list, 'security-opt': list, v: list, e: list, p: list };
  const { values, positionals } = parseArgs({ args: line.split(/ +/), options, allowPositionals: true });
  const broker = {
    image: positionals.join(' '),
    read_only: values['read-only'],
    cap_drop: values['cap-drop'],
    security_opt: values['security-opt'],
    environment: { ...THREE_SHARDS, ...Object.fromEntries(values.e.map((text) => text.split('='))) },
    volumes: values.v.map((text) => text.split(':')).map(([source, target]) => ({ source, target })),
    ports: values.p.map((text) => text.split(':')).map(([published, target]) => ({ published, target: Number(target) })),
  };
  return { services: { broker } };
}

/** @param {Container} container @param {string} path @returns {Promise<string>} */
function readIn(container, path) {
  return container.exec('node', '-p', 'fs.readFileSync(process.argv[1], "utf8")', path);
}

/** @param {Container} container */
async function expectConfined(container) {
  assert.match(await readIn(container, '/proc/1/status'), /^Uid:\t10001\t.*^CapBnd:\t0+$.*^NoNewPrivs:\t1$/ms);
  assert.match(await readIn(container, '/proc/1/mounts'), /^\S+ \/ \S+ ro,/m);
}

test('docker run: only the first user gets in, and SIGTERM under load loses nothing', OPTIONS, async (context) => {
  const broker = await Container.create(context, documentedProject(), 'broker');
  await broker.up();
  await expectConfined(broker);
  const status = JSON.parse(await broker.exec('robust-server', 'status', '-o', 'json'));
  assert.deepEqual([status.pid, status.transport, status.configFiles], [1, 'native', ['/etc/robustmq/server.toml']]);
  assert.equal(status.webSocketEngine, 'native');
  assert.match(status.tlsEngine, /^native/);
  assert.match(await broker.exec('robust-ctl', 'dashboard'), /https:\/\/(127\.0\.0\.1|localhost):58080\//);
  assert.equal(await broker.exec('robust-server', 'reload'), 'nothing changed\n');
  assert.match(await broker.exec('robust-bench', '--help'), /Usage/);
  const loadAll = 'for (const name of process.argv.slice(1)) require("node:module").createRequire("/usr/lib/robustmq/")(name)';
  await broker.exec('node', '-e', loadAll, 'pg', 'mysql2', 'ioredis', 'ldapts', './dist/bundle/mongodb.cjs', '@napi-rs/nice');
  assert.ok(Number(await broker.exec('node', '-p', 'tls.rootCertificates.length')) > 50);
  for (const stream of STREAMS) await broker.exec('robust-ctl', 'stream', 'create', stream, '--partitions', '4');

  await expectAnonymousRefused(context);
  const acknowledged = await stopUnderLoad(context, [broker], PASSWORD);
  await broker.up();
  await expectMessages(context, acknowledged, PASSWORD);
});

test('compose.yaml: accounts come from files, and a backup goes out and in through pipes', OPTIONS, async (context) => {
  await run(`${COMPOSE}/make-secrets`);
  assert.equal(secret('admin-password'), PASSWORD, 'a second run keeps the secrets');
  assert.equal(fs.statSync(`${COMPOSE}/secrets`).mode & 0o777, 0o700);
  fs.writeFileSync(`${COMPOSE}/secrets/admin-password`, `\ufeff${PASSWORD}\r\n`); // As Notepad saves it.
  const project = await composeProject('compose.yaml');
  Object.assign(project.services.broker.environment, THREE_SHARDS);
  const broker = await Container.create(context, project, 'broker');
  await broker.up();
  await expectConfined(broker);

  for (const url of ['mqtt://127.0.0.1:1883', 'ws://127.0.0.1:8083/mqtt']) {
    const connect = (password) => mqtt.connectAsync(url, { username: 'admin', password, reconnectPeriod: 0 });
    await (await connect(PASSWORD)).endAsync();
    await assert.rejects(connect('admin'), /Connection refused/);
  }
  const dispatcher = new Agent({ connect: { ca: await readIn(broker, '/data/secrets/development-ca.pem') } });
  context.after(() => dispatcher.destroy());
  const origin = 'https://127.0.0.1:58080';
  const statusOf = async (path, options = {}) => (await request(origin + path, { dispatcher, ...options })).statusCode;
  for (const path of ['/health/ready', '/dashboard/']) assert.equal(await statusOf(path), 200, path);
  for (const path of ['/api/v1/users', '/metrics']) {
    assert.equal(await statusOf(path), 401, path);
    assert.equal(await statusOf(path, { headers: { authorization: `Bearer ${secret('api-token')}` } }), 200, path);
  }
  const body = JSON.stringify({ name: 'admin', password: secret('operator-password') });
  assert.equal(await statusOf('/api/v1/session', { method: 'POST', headers: { origin, 'content-type': 'application/json' }, body }), 200);
  await broker.exec('robust-ctl', 'mqtt', 'publish', 'kept', 'from the backup', '--retain');
  await broker.execInto(`${WORK}/monday.backup`, 'robust-ctl', 'backup', '-');

  // A subscriber that no longer reads must not hold up the stop.
  const connect = () => mqtt.connectAsync('mqtt://127.0.0.1:1883', { username: 'admin', password: PASSWORD, reconnectPeriod: 0 });
  const [stalled, publisher] = await Promise.all([connect(), connect()]);
  for (const client of [stalled, publisher]) context.after(() => client.end(true));
  await stalled.subscribeAsync('large', { qos: 1 });
  stalled.stream.unpipe().pause();
  for (let count = 0; count < 30; count += 1) await publisher.publishAsync('large', Buffer.alloc(1e6), { qos: 1 });
  context.diagnostic(`stopped in ${await broker.stop()} ms with a stalled subscriber`);
  for (const name of ['admin-password', 'operator-password', 'api-token']) assert.ok(!broker.program.out.includes(secret(name)), name);

  broker.emptyVolume();
  await broker.runFrom(`${WORK}/monday.backup`, 'restore', '-');
  await broker.up();
  assert.match(await broker.exec('robust-ctl', 'mqtt', 'retained', 'show', 'kept'), /from the backup/);
});

test('cluster.yaml: three nodes use the store, and stopping all under load loses nothing', OPTIONS, async (context) => {
  const project = await composeProject('cluster.yaml');
  const [store, ...nodes] = await Promise.all(['store', 'n1', 'n2', 'n3'].map((name) => Container.create(context, project, name)));
  const ctl = (...words) => nodes[0].exec('robust-ctl', ...words);
  await Promise.all([
    store.up(),
    nodes[0].start().then(async () => {
      assert.equal(await nodes[0].isHealthy(), false, 'a node without its peers is not healthy');
      await nodes[0].stop();
    }),
  ]);
  await Promise.all(nodes.map((node) => node.up()));
  await expectConfined(nodes[0]);
  await ctl('storage', 'probe');
  assert.match(await nodes[0].exec('node', '-e', 'fetch("http://store:8333/robustmq").then((r) => console.log(r.status))'), /^403/);
  for (const stream of STREAMS) await ctl('stream', 'create', stream, '--partitions', '4', '--tier', 'behind');

  const acknowledged = await stopUnderLoad(context, nodes, PASSWORD, 100);
  await Promise.all(nodes.map((node) => node.up()));
  await expectMessages(context, acknowledged, PASSWORD, 200);
  await ctl('storage', 'upload');
  assert.match(await ctl('storage', 'verify'), /^OK: [1-9]\d* intact objects/);
});

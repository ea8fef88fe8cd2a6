import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, test } from 'node:test';
import mqtt from 'mqtt';
import { start } from '../../src/library/start.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from '../source-files.js';

const kept = mkdtempSync(join(tmpdir(), 'kept-'));
const temporary = mkdtempSync(join(tmpdir(), 'library-'));
process.env['TMPDIR'] = temporary;
after(() => {
  for (const folder of [kept, temporary]) rmSync(folder, { recursive: true });
});

function brokerProcesses() {
  return readdirSync('/proc').filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(temporary);
    } catch {
      return false; // The entry is no process, or the process has ended.
    }
  });
}

const leftovers = () => [...readdirSync(temporary), ...brokerProcesses()];
afterEach(() => assert.deepEqual(leftovers(), []));

test('start: takes settings, ignores the environment, and adds no handler to the process', async (t) => {
  const handlers = () => process.eventNames().map((name) => [name, process.listenerCount(name)]);
  const before = handlers();
  process.env['ROBUST_MQ_SERVER_MQTT_TCP_ENABLED'] = 'false';
  const broker = await start({ settings: { runtime: { shards: 3 }, 'kafka.tcp.enabled': false, mqtt: { 'tls.enabled': true } } });
  t.after(broker.stop);
  assert.deepEqual(handlers(), before);
  assert.deepEqual(brokerProcesses(), [String(broker.pid)]);
  assert.deepEqual(Object.fromEntries(Object.entries(broker.addresses).map(([name, url]) => [name, url.replace(/:\d+/, ':PORT')])), {
    mqtt: 'mqtt://127.0.0.1:PORT',
    webSocket: 'ws://127.0.0.1:PORT/mqtt',
    kafka: '',
    amqp: 'amqp://127.0.0.1:PORT',
    rocketmq: '127.0.0.1:PORT',
    rocketmqGrpc: '127.0.0.1:PORT',
    http: 'http://127.0.0.1:PORT',
  });
  assert.match(broker.listeners['mqtt.tls'], /^mqtts:/);
  await assert.rejects(broker.ctl('stream', 'describe', 'absent'), /exited with \d+: .*absent/s);
  const client = await mqtt.connectAsync(broker.addresses.mqtt, { reconnectPeriod: 0 });
  client.on('error', () => {});
  await Promise.all([broker.stop(), broker[Symbol.asyncDispose]()]);
  await client.endAsync(true);
  assert.match(broker.log(), /"shards":3.*server\.stopped/s);
});

test('start: keeps a data directory that was named, and reports a crash', async () => {
  const first = await start({ settings: { data_path: kept } });
  await first.ctl('stream', 'create', 'survivor');
  await assert.rejects(start({ settings: { data_path: kept } }), /RMQ-1004/);
  process.kill(first.pid, 'SIGKILL');
  await assert.rejects(first.stop(), /exited with SIGKILL.*server\.ready/s);
  const second = await start({ settings: { data_path: kept } });
  assert.match(await second.ctl('stream', 'list'), /survivor/);
  await second.stop();
  assert.ok(readdirSync(kept).includes('journal'));
});

test('start: names a wrong setting or option', async () => {
  await assert.rejects(start({ settings: { 'log.levl': 'debug' } }), /\(unknown key log\.levl; did you mean log\.level/);
  await assert.rejects(start({ settings: { data_path: 7 } }), /data_path must be/);
  await assert.rejects(start(JSON.parse('{"port":1883}')), /no option "port"/);
});

const ENDINGS = [
  ['forgets to stop it', 'start().then(() => { process.exitCode = 7; })', 7],
  ['is killed with its process group', 'start().then(() => process.kill(0, "SIGKILL"))', 'SIGKILL'],
  ['exits during the start', 'start(); process.exit(8)', 8],
] as const;
for (const [name, program, expected] of ENDINGS) {
  test(`start: the broker removes itself if its parent ${name}`, async () => {
    const script = `const { start } = require('robustmq'); ${program}`;
    const [code, signal] = await once(spawn(process.execPath, ['-e', script], { cwd: ROOT, detached: true, stdio: 'ignore' }), 'exit');
    assert.equal(signal ?? code, expected);
    await eventually('the broker and its files are gone', () => leftovers().length === 0, 60_000);
  });
}

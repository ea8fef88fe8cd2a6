import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Environment } from '../../../src/launcher/ctl/remote/contexts.js';
import { type Ended, read, said } from '../../clients/run-ctl.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { CA_FILE, certificateSettings, fileWith, LOCAL_COMMANDS, WITH_HTTPS } from '../../harness/remote-ctl.js';
import { eventually } from '../../resilience/deadline.js';
import { runLine } from './run-line.js';
import { clientOf, withToken } from './tokens.js';

const broker = new BrokerProcess({ settings: [...WITH_HTTPS, ...certificateSettings('mqtt.tls'), 'mqtt.tls.port=0'] });
const home = { HOME: mkdtempSync(join(tmpdir(), 'robustmq-home-')) };
let admin: Environment;

before(async () => {
  await broker.start();
  admin = await withToken(broker, 'ann', '--role', 'admin');
  const tokenFile = fileWith(`\ufeff${admin.ROBUST_MQ_TOKEN}\r\n`);
  await ok(home, `context create prod --server ${broker.urlOf('http')} --ca-file ${CA_FILE} --api-token-file ${tokenFile}`);
  await ok(home, 'context use prod');
});
after(async () => {
  await broker.dispose();
  rmSync(home.HOME, { recursive: true });
});

async function ok(environment: Environment, line: string): Promise<Ended> {
  const ended = await runLine(environment, line);
  assert.equal(ended.code, 0, `${line}: ${ended.err}`);
  return ended;
}

function untilAudited(record: RegExp): Promise<void> {
  return eventually(String(record), async () => record.test((await ok(home, 'audit tail -o json')).out), 60_000);
}

test('remote: a change names its context before it asks or acts, and the audit log names the token', async () => {
  const notice = `Acting on context "prod" (${broker.urlOf('http')})\n`;
  assert.equal((await ok(home, 'stream create orders')).err, notice);
  assert.equal((await ok(home, 'stream show orders')).err, '');
  assert.ok((await runLine(home, 'stream delete orders', { isInteractive: true })).err.startsWith(`${notice}Permanently delete`));
  assert.equal((await ok(home, 'stream delete orders --yes')).err, notice);
  await untilAudited(/stream-delete.*http 127.0.0.1 by token ann/);
  assert.match((await ok(home, 'context show')).out, /prod[\s\S]*ann[\s\S]*admin/);
});

test('remote: a local option never reaches a context, and a context never reaches local data', async () => {
  for (const option of [`--data-path ${home.HOME}`, `--set data_path=${home.HOME}`, `--config ${fileWith(`data_path = "${home.HOME}"`)}`]) {
    for (const environment of [home, admin]) assert.match((await runLine(environment, `${option} stream list`)).err, /^RMQ-1009/);
    assert.match((await runLine(home, `--context prod stream list ${option}`)).err, /cannot be used with/);
  }
  for (const command of LOCAL_COMMANDS) assert.match((await runLine(home, command)).err, /needs the data directory/, command);
});

test('remote: an unknown CA, a wrong token and a redirect are refused with their causes', async (context) => {
  assert.match((await runLine({ ...admin, ROBUST_MQ_CA_FILE: '' }, 'overview')).err, /^RMQ-1055 .*--ca-file/);
  assert.match((await runLine({ ...admin, ROBUST_MQ_TOKEN: 'wrong' }, 'overview')).err, /^RMQ-1032 .*unknown, deleted or expired/);
  const server = createServer((request, response) => response.writeHead(307, { location: broker.urlOf('http') + request.url }).end());
  context.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.match((await runLine(admin, `overview --server http://${address}`)).err, /HTTP status 307/);
  assert.match((await runLine(admin, `overview --server ${address}`)).err, /the TLS handshake failed/);
});

test('remote: not even an admin can stop the server, read its arguments or make a sign-in link', async () => {
  for (const verb of ['stop', 'reload', 'compare', 'arguments', 'status'])
    await assert.rejects(clientOf(admin).stream('/api/control', { body: { verb } }).next(), { code: 'RMQ-1036' });
  assert.match((await runLine(admin, 'ask dashboard-link')).err, /RMQ-1040/);
});

test('remote: the token of a tenant works in that tenant by default, and reaches no other', async () => {
  await ok(home, 'tenant create acme');
  await ok(home, 'stream create private');
  const acme = await withToken(broker, 'acme', '--role', 'admin', '--tenant', 'acme');
  for (const line of ['stream create own', 'stream produce own hello', 'amqp queue create jobs', 'client list', 'user list'])
    await ok(acme, line);
  assert.match((await ok(acme, 'stream export own')).out, /hello/);
  assert.doesNotMatch((await ok(acme, 'stream list --all-tenants')).out, /private/);
  const ofOthers = ['list', 'show private', 'create b', 'update private --partitions 99'].map((line) => `stream ${line} --tenant default`);
  for (const line of [...ofOthers, 'events --tenant default', 'cluster status', 'journal status', 'audit tail', `backup ${home.HOME}/no`])
    assert.match((await runLine(acme, line)).err, /RMQ-1040/, line);
  const ofDefault = await withToken(broker, 'default', '--role', 'admin', '--tenant', 'default');
  for (const [environment, name, otherTenant] of [
    [acme, 'private', 'default'],
    [ofDefault, 'mqtt.retained', 'acme'],
  ] as const) {
    const id: number = (await read(broker, 'stream', 'show', name)).definition.id;
    for (const [question, ask] of [
      ['stream-describe', { name, tenant: 'default' }],
      ['stream-read', { name, tenant: 'default', id, from: [[0, 0]] }],
      ['stream-seek', { name, tenant: 'default', id, timestampMs: 0 }],
      ['stream-delete', { name, tenant: 'default' }],
      ['mqtt-session-list', { tenant: otherTenant }],
      ['mqtt-session-show', { clientId: 'c', tenant: otherTenant }],
      ['mqtt-session-delete', { clientId: 'c', tenant: otherTenant }],
    ] as const)
      await assert.rejects(clientOf(environment).ask({ verb: 'ask', question, ask }), { code: 'RMQ-1040' }, question);
    const byId = { verb: 'ask', question: 'stream-read', ask: { name: 'own', id, from: [[0, 0]] } } as const;
    await assert.rejects(clientOf(environment).ask(byId), { code: 'RMQ-1023' }, 'an id does not lead to the stream of another tenant');
    const byKey = { verb: 'ask', question: 'mqtt-session-show', ask: { clientId: `${otherTenant}\0c` } } as const;
    await assert.rejects(clientOf(environment).ask(byKey), { code: 'RMQ-1036' }, 'a session key is no client id');
  }
});

test('remote: tail, events and subscribe show live messages, and end when their token is deleted', async () => {
  await ok(home, 'stream create live --filters live/#');
  const viewer = await withToken(broker, 'watcher');
  const lines = ['stream tail live --follow', 'events --filter live/#', 'mqtt subscribe live/#'];
  const served = new Set<string>();
  const running = lines.map((line) => runLine(viewer, line, { out: async (text) => void (text.includes('grüß') && served.add(line)) }));
  const publish = async (): Promise<boolean> => {
    assert.match((await ok(home, 'follow live/a grüß --retain')).out, /Stored in stream live/);
    return served.size === lines.length;
  };
  await eventually('all commands show the message', publish, 60_000);
  assert.equal((await ok(viewer, 'mqtt subscribe live/# --qos 1 --count 1')).out, 'live/a grüß\n');
  await said(broker, 'token', 'delete', 'watcher', '--yes');
  for (const { err } of await Promise.all(running)) assert.match(err, /RMQ-10(32|55) .*token/);
});

test('remote: a backup is saved on the machine of the command, and the audit log names the token', async () => {
  assert.match((await ok(home, `backup ${home.HOME}/a.backup`)).out, /Saved and verified/);
  assert.match((await ok(home, `backup ${home.HOME}/b.backup --base ${home.HOME}/a.backup`)).out, /Saved and verified/);
  await untilAudited(/"backup\..*by token ann/);
});

test('remote: the broker ends a backup whose client has gone', async () => {
  const payload = fileWith(randomBytes(1_000_000));
  await ok(home, 'stream create large');
  for (let count = 0; count < 24; count += 1) await ok(home, `stream produce large --payload-file ${payload}`);
  const ended = (): number => broker.log.filter(({ event }) => event === 'backup.failed' || event === 'backup.sent').length;
  const endedBefore = ended();
  let bytes = 0;
  for await (const piece of clientOf(admin).stream('/api/control/backup', { body: '' })) {
    bytes += piece.length;
    if (bytes > 1_000_000) break;
  }
  await eventually('the backup has ended', () => ended() > endedBefore, 60_000);
});

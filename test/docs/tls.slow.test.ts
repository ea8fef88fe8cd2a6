import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { PATIENT_WITH_LAG } from '../clients/three-shards.js';
import { HAS_KCAT } from '../cluster/faults/kcat-load.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { eventually } from '../resilience/deadline.js';
import { TestAuthority } from '../runtime/test-authority.js';
import { blocksOf } from './code-blocks.js';
import { ROOT } from './pages.js';

/* Runs the settings file that docs/clients.md shows for TLS. Only the host name and the ports differ from the page. */

skipFileIf(withoutOpenssl());

/** A listener on 127.0.0.1 does not answer at this address, just as it does not answer other machines. */
const HOST = '127.0.0.2';
const SETTINGS = blocksOf('docs/clients.md').find(({ text }) => text.includes('[bootstrap]'))?.text ?? assert.fail('the page has the file');
const SECURED = [
  'amqp.management',
  'amqp.tls',
  'http',
  'kafka.tls',
  'mqtt.tls',
  'mqtt.wss',
  'rocketmq.broker',
  'rocketmq.grpc',
  'rocketmq.name_server',
];
const WAIT_MS = 60_000;

const authority = new TestAuthority('plant');
const { folder } = authority;
const ports: Record<string, number> = {};
let banner = '';

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [join(ROOT, 'bin', program), ...args], { cwd: folder })).stdout;
}

function logged(event: string): Record<string, string>[] {
  const lines = String(authority.read('data/server.log')).split('\n').slice(0, -1);
  return lines.filter((line) => line.includes(`"event":"${event}"`)).map((line) => JSON.parse(line));
}

/** Asks the kernel, so that a port which the broker does not report is found too. */
function portsOpenToNetwork(pid: number): number[] {
  const sockets = readdirSync(`/proc/${pid}/fd`).map((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`);
    } catch {
      return ''; // It was closed meanwhile.
    }
  });
  const tables = readdirSync('/proc/net').filter((name) => /^tcp6?$/.test(name));
  const rows = tables.flatMap((name) => readFileSync(`/proc/net/${name}`, 'utf8').split('\n')).map((row) => row.trim().split(/\s+/));
  const listening = rows.filter((row) => row[3] === '0A' && sockets.includes(`socket:[${row[9]}]`)).map((row) => row[1].split(':'));
  return listening.filter(([address]) => address !== '0100007F').map(([, port]) => Number.parseInt(port, 16));
}

async function fingerprintAt(name: string): Promise<string> {
  const socket = connect({ host: HOST, port: ports[name], ca: authority.read('ca.pem') });
  await once(socket, 'secureConnect');
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256;
}

before(async () => {
  authority.issue('server', '/CN=broker', `IP:${HOST}`);
  writeFileSync(authority.path('broker.toml'), SETTINGS.replace('broker.example', HOST));
  writeFileSync(authority.path('client.password'), 'client-secret\n', { mode: 0o600 });
  writeFileSync(authority.path('operator.password'), 'operator-secret\n', { mode: 0o600 });
  const options = [...FREE_PORTS, PATIENT_WITH_LAG, 'runtime.shards=3', 'auth.answer_within=60s'].flatMap((one) => ['--set', one]);
  banner = await run('robust-server', 'start', 'broker.toml', ...options);
  await eventually('the start is logged', () => logged('server.ready').length > 0, WAIT_MS);
  for (const { name, url } of logged('listener.ready')) ports[name] = Number(/:(\d+)/.exec(url)?.[1]);
});

after(() => run('robust-server', 'stop'));

test('TLS in the manual: the file has at most 12 lines, and causes no warning', async () => {
  assert.ok(SETTINGS.trimEnd().split('\n').length <= 12);
  const report = await run('robust-server', 'check', 'broker.toml', '-o', 'json', ...FREE_PORTS.flatMap((one) => ['--set', one]));
  assert.deepEqual(JSON.parse(report).warnings, []);
});

test('TLS in the manual: the banner and the sign-in link name the public host', async () => {
  assert.ok(banner.includes(`kafka+tls://${HOST}:${ports['kafka.tls']}`) && !banner.includes('0.0.0.0'), banner);
  assert.ok((await run('robust-ctl', 'dashboard')).includes(`https://${HOST}:${ports.http}/dashboard/#/link/`));
});

test('TLS in the manual: every port that is open to the network refuses plain text, and logs it', async () => {
  const pid = Number(authority.read('data/server.pid'));
  // The kernel's table can skip a row while other processes close their sockets.
  const open = new Set<number>();
  const areAllSeen = (): boolean => {
    for (const port of portsOpenToNetwork(pid)) open.add(port);
    return open.size >= SECURED.length;
  };
  await eventually('the ports are listed', areAllSeen, WAIT_MS);
  assert.deepEqual(open, new Set(SECURED.map((name) => ports[name])));
  for (const name of SECURED) {
    const socket = connectPlain(ports[name], HOST).on('error', () => {});
    socket.resume().write('GET / HTTP/1.1\r\nHost: broker\r\n\r\n');
    const isLogged = (): boolean =>
      logged('tls.handshake-failed').some(({ listener, reason, address }) => listener === name && reason === 'not-tls' && address !== '');
    await eventually(`${name} refuses plain text`, () => socket.closed && isLogged(), WAIT_MS);
  }
});

test('TLS in the manual: clients of MQTT, AMQP, RocketMQ and HTTP verify the broker, and must log in', async () => {
  const program = fileURLToPath(new URL('./tls-clients.js', import.meta.url));
  const env = { HOME: folder, NODE_EXTRA_CA_CERTS: authority.path('ca.pem') };
  await promisify(execFile)(process.execPath, [program, HOST, JSON.stringify(ports)], { env, timeout: 2 * WAIT_MS });
});

test('TLS in the manual: Kafka clients work over TLS, and locally without it', { skip: !HAS_KCAT && 'kcat is not installed' }, async () => {
  const kcat = async (address: string, protocol: string, ...args: string[]): Promise<string> => {
    const login = ['sasl.mechanism=SCRAM-SHA-256', 'sasl.username=admin', 'sasl.password=client-secret'];
    const options = [`security.protocol=${protocol}`, 'ssl.ca.location=ca.pem', ...login].flatMap((one) => ['-X', one]);
    return (await promisify(execFile)('kcat', ['-b', address, '-m', '60', ...options, ...args], { cwd: folder, timeout: WAIT_MS })).stdout;
  };
  const secured = `${HOST}:${ports['kafka.tls']}`;
  writeFileSync(authority.path('record'), 'hello');
  await kcat(secured, 'SASL_SSL', '-P', '-t', 'records', 'record');
  assert.ok((await kcat(secured, 'SASL_SSL', '-L')).includes(` at ${secured}`));
  assert.equal(await kcat(`127.0.0.1:${ports['kafka.tcp']}`, 'SASL_PLAINTEXT', '-C', '-t', 'records', '-c', '1'), 'hello\n');
});

test('TLS in the manual: all listeners take a renewed certificate, and keep it when a reload is refused', async () => {
  const { fingerprint256 } = new X509Certificate(authority.issue('server', '/CN=renewed', `IP:${HOST}`).cert);
  for (const name of SECURED) await eventually(`${name} is renewed`, async () => (await fingerprintAt(name)) === fingerprint256, WAIT_MS);
  await assert.rejects(run('robust-server', 'reload', '--set', 'tls.cert=ca.pem'), /RMQ-1038/);
  assert.equal(await fingerprintAt('mqtt.tls'), fingerprint256);
  const audited = (): Promise<string> => run('robust-ctl', 'audit', 'tail', '-o', 'json');
  await eventually('the refusal is audited', async () => (await audited()).includes('settings.refused'), WAIT_MS);
  assert.doesNotMatch(await audited(), /settings\.reloaded/);
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type SecureVersion } from 'node:tls';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { TicketSecret } from '../../../../src/runtime/core/tls/ticket-secret.js';
import { TlsFiles } from '../../../../src/runtime/core/tls/tls-files.js';
import { listenersOf } from '../../../../src/settings/listeners.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { BrokerProcess, brokerFolder } from '../../../harness/broker-process.js';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';
import { TestAuthority } from '../../test-authority.js';

skipFileIf(withoutOpenssl());

const WEEK_MS = 7 * 86_400_000;
const authority = new TestAuthority('plant');
authority.issue('server', '/CN=localhost');
const device = authority.issue('device', '/CN=device');
const FILES = { cert: authority.path('server.pem'), key: authority.path('server.key'), ca: authority.path('ca.pem'), verify: 'required' };
/** The field of OpenSSL's session with the server's lifetime hint, as DER: 604,800 seconds. */
const LIFETIME_OF_A_WEEK = Buffer.from('a9050203093a80', 'hex');
const CONNECT = Buffer.from('100c00044d5154540402003c0000', 'hex');

/** Logs in with MQTT. TLS 1.3 sends its ticket before the CONNACK. */
async function visit(broker: BrokerProcess, maxVersion: SecureVersion, session?: Buffer): Promise<{ isResumed: boolean; session: Buffer }> {
  const socket = connect({
    port: broker.portOf('mqtt.tls'),
    host: '127.0.0.1',
    ca: authority.read('ca.pem'),
    ...device,
    maxVersion,
    session,
  });
  let latest = session;
  socket.on('session', (issued) => {
    latest = issued;
  });
  socket.write(CONNECT);
  assert.deepEqual(await once(socket, 'data'), [Buffer.of(0x20, 2, 0, 0)]);
  const isResumed = socket.isSessionReused();
  socket.destroy();
  return { isResumed, session: latest ?? assert.fail('no ticket') };
}

for (const engine of ['native', 'node']) {
  test(`TLS by ${engine}: a ticket lasts a week and resumes after a restart, but not once the files have changed`, async (context) => {
    const settings = Object.entries({ ...FILES, enabled: true }).map(([key, value]) => `mqtt.tls.${key}=${value}`);
    const broker = await BrokerProcess.start(context, ...settings, `runtime.tls_engine=${engine === 'native' ? 'auto' : engine}`);
    const versions = ['TLSv1.2', 'TLSv1.3'] as const;
    const sessions = await Promise.all(versions.map(async (version) => (await visit(broker, version)).session));
    assert.deepEqual(
      sessions.map((session) => session.includes(LIFETIME_OF_A_WEEK)),
      [true, true],
    );
    const resumed = (): Promise<boolean[]> =>
      Promise.all(versions.map(async (version, at) => (await visit(broker, version, sessions[at])).isResumed));
    await broker.kill();
    await broker.start();
    assert.deepEqual(await resumed(), [true, true]);
    await broker.stop();
    authority.revoke();
    broker.set(`mqtt.tls.crl=${authority.path('crl.pem')}`);
    await broker.start();
    assert.deepEqual(await resumed(), [false, false]);
  });
}

test('ticket keys: they are private, differ by listener, and are replaced after a week or if their file is damaged', (context) => {
  const folder = brokerFolder(context, 'tickets');
  const path = join(folder, 'secrets', 'tls-ticket-key');
  const log = new RecordingLogger();
  const listeners = listenersOf(SETTINGS_SCHEMA.parse({ mqtt: { tls: FILES, wss: FILES } })).filter(({ cert }) => cert !== '');
  const open = (): TlsFiles => new TlsFiles(listeners, folder, log, undefined, 'node', new TicketSecret(folder, log));
  const keysOf = ({ all }: TlsFiles): string[] => Array.from(all.values(), ({ ticketKeys }) => Buffer.from(ticketKeys).toString('hex'));
  const files = open();
  const first = keysOf(files);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  assert.deepEqual(keysOf(open()), first);

  const told: string[] = [];
  files.onChanged = (_tag, { ticketKeys }): void => void told.push(Buffer.from(ticketKeys).toString('hex'));
  const createdAtMs = Number.parseInt(readFileSync(path, 'utf8'), 10);
  files.look(createdAtMs + WEEK_MS - 1);
  assert.deepEqual(told, []);
  files.look(createdAtMs + WEEK_MS);
  assert.deepEqual(told, keysOf(files));
  assert.deepEqual(keysOf(open()), told);

  writeFileSync(path, 'damaged');
  assert.equal(new Set([...first, ...told, ...keysOf(open())]).size, 6);
});

import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { FREE_PORTS } from '../../../bench/robust-bench/free-ports.js';
import { doubtsOfCertificates } from '../../../src/runtime/core/tls/certificate-doubts.js';
import { faultsOfWorld } from '../../../src/runtime/main/settings-check.js';
import { loadSettings } from '../../../src/settings/parse.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { NO_UWS } from '../../transport/websocket/no-uws.js';
import { TestAuthority } from '../test-authority.js';

const folder = mkdtempSync(join(tmpdir(), 'robustmq-check-'));
after(() => rmSync(folder, { recursive: true }));

/** By setting. */
async function faultsOf(assignments: readonly string[], running: number | null = null): Promise<Record<string, string>> {
  const own = [`data_path=${join(folder, 'data')}`, ...FREE_PORTS, ...assignments];
  const { settings } = loadSettings({ configPath: null, assignments: own, environment: {} });
  return Object.fromEntries(await faultsOfWorld(settings, running));
}

test('settings check: nothing is wrong with defaults, and nothing is made', async () => {
  assert.deepEqual(await faultsOf([]), {});
  assert.deepEqual(readdirSync(folder), []);
});

test('settings check: the engine uws needs its package', async () => {
  const faults = await faultsOf(['mqtt.ws.engine=uws']);
  if (NO_UWS === false) assert.deepEqual(faults, {});
  else assert.match(faults['mqtt.ws.engine'], /"uws" is not available: uWebSockets.js is not installed. Set engine = "auto"/);
});

test('settings check: compression and the engine native need the native transport, and native TLS for wss', async () => {
  assert.deepEqual(await faultsOf(['mqtt.ws.compression=true', 'mqtt.wss.compression=true']), {});
  const withNode = await faultsOf(['runtime.transport=node', 'mqtt.ws.compression=true', 'mqtt.wss.engine=native']);
  assert.match(withNode['mqtt.ws.compression'], /^mqtt.ws.compression = true is not available: the transport is node:net\. /);
  assert.match(withNode['mqtt.wss.engine'], /^mqtt.wss.engine = "native" is not available: the transport is node:net\. /);
  assert.deepEqual(Object.keys(await faultsOf(['runtime.tls_engine=node', 'mqtt.ws.compression=true', 'mqtt.wss.compression=true'])), [
    'mqtt.wss.compression',
  ]);
  await assert.rejects(
    faultsOf(['mqtt.ws.compression=true', 'mqtt.ws.engine=ws']),
    /mqtt.ws.compression: requires engine = "auto" or "native"/,
  );
});

test('settings check: a port of somebody else is named with its owner, one of the running broker is its own', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const at = `mqtt.tcp.port=${port}`;
  const inUse = { 'mqtt.tcp.port': `mqtt.tcp.port = ${port}: 127.0.0.1:${port} is in use by pid ${process.pid}` };
  assert.deepEqual(await faultsOf([at]), inUse);
  assert.deepEqual(await faultsOf([at], 1), inUse, 'another broker runs on the directory');
  assert.deepEqual(await faultsOf([at], process.pid), {});
  assert.deepEqual(await faultsOf([at, 'mqtt.tcp.host=127.0.0.2']), {}, 'the same port of another address');
  assert.match((await faultsOf([at, 'mqtt.tcp.host=0.0.0.0', 'auth.anonymous=false']))['mqtt.tcp.port'], /in use/);
  assert.match((await faultsOf(['mqtt.ws.host=192.0.2.7', 'auth.anonymous=false']))['mqtt.ws.port'], /not an address of this machine/);
  server.close();
});

test('settings check: files that are missing, no files, or not what they should be are named by their setting', async () => {
  const path = (name: string): string => join(folder, name);
  mkdirSync(path('folder'));
  writeFileSync(path('nonsense.pem'), 'nonsense');
  writeFileSync(path('staff.txt'), 'alice:not-a-hash\n');
  writeFileSync(path('keys.txt'), 'pump-7:xyz\n');
  const source = (name: string, file: string): object => ({ name, type: 'password-file', path: path(file) });
  const faults = await faultsOf([
    `mqtt.tls.cert=${path('none.pem')}`,
    `mqtt.tls.key=${path('folder')}`,
    `mqtt.wss.cert=${path('nonsense.pem')}`,
    `mqtt.wss.key=${path('nonsense.pem')}`,
    `mqtt.listeners=${JSON.stringify([{ name: 'pumps', kind: 'tls', psk_file: path('keys.txt') }])}`,
    `auth.sources=${JSON.stringify([source('a', 'staff.txt'), source('b', 'none.txt')])}`,
  ]);
  assert.match(faults['mqtt.tls.cert'], /^mqtt\.tls\.cert = ".*none\.pem": the file does not exist$/);
  assert.match(faults['mqtt.tls.key'], /not a regular file$/);
  assert.match(faults['mqtt.wss.cert'], /^mqtt\.wss/);
  assert.match(faults['mqtt.listeners.0.cert'], /keys\.txt:1/);
  assert.match(faults['auth.sources.0.path'], /staff\.txt", line 1: /);
  assert.match(faults['auth.sources.1.path'], /the file does not exist$/);
  assert.equal(Object.keys(faults).length, 6, JSON.stringify(faults));
  rmSync(path('folder'), { recursive: true });
});

test('settings check: a data directory that cannot be made is named with what is in its way', async () => {
  writeFileSync(join(folder, 'file'), '');
  assert.match((await faultsOf([`data_path=${join(folder, 'file', 'data')}`])).data_path, /file is not a directory|no permission to write/);
});

test('settings check: a host name to listen on must resolve to this machine', async (context) => {
  const addresses: Record<string, string> = { own: '127.0.0.1', router: '192.0.2.7' };
  context.mock.method(dns, 'lookup', async (name: string) => [{ address: addresses[name] ?? assert.fail('not found') }]);
  assert.deepEqual(await faultsOf(['http.host=own']), {});
  assert.match((await faultsOf(['kafka.tcp.host=own', 'auth.anonymous=false']))['kafka.tcp.port'], /must be an IP address/);
  for (const name of ['router', 'unknown'])
    assert.match((await faultsOf([`http.host=${name}`]))['http.port'], /not an address of this machine/);
});

test('settings check: two listeners on one port are named, also across protocols and addresses', async () => {
  const faults = await faultsOf(['mqtt.tcp.port=1883', 'http.port=1883', 'http.host=0.0.0.0']);
  assert.match(faults['http.port'], /is the same as mqtt\.tcp\.port/);
});

test('settings check: a fault of the certificate in [tls] is reported once', { skip: withoutOpenssl() }, async () => {
  const authority = new TestAuthority('plant');
  authority.issue('server', '/CN=broker', 'DNS:*.plant.example');
  const shared = [`tls.cert=${authority.path('server.pem')}`, `tls.key=${authority.path('server.key')}`];
  const open = [...shared, 'tls.host=0.0.0.0', 'security.profile=hardened'];
  assert.deepEqual(await faultsOf([...open, 'node.advertised_host=mq.plant.example']), {});
  const misnamed = await faultsOf([...open, 'node.advertised_host=mq.example']);
  assert.match(misnamed['node.advertised_host'], /"mq\.example" is not a name in the certificate of tls\.cert \(DNS:\*\.plant\.example\)/);
  assert.match((await faultsOf(open))['tls.cert'], /^node\.advertised_host is not set/);
  for (const file of ['none.pem', 'ca.pem'])
    assert.deepEqual(Object.keys(await faultsOf([...shared, `tls.cert=${authority.path(file)}`])), ['tls.cert']);
  const { settings } = loadSettings({ configPath: null, assignments: shared, environment: {} });
  const nextYearMs = Date.now() + 365 * 86_400_000;
  assert.match(doubtsOfCertificates(settings, nextYearMs).join('\n'), /^tls\.cert,tls\.cert: a certificate expired at .*$/);
});

test('settings check: ciphers and CA certificates with which no client can connect are named', { skip: withoutOpenssl() }, async () => {
  const root = new TestAuthority('root');
  root.issue('server', '/CN=broker');
  const pair = [`mqtt.tls.cert=${root.path('server.pem')}`, `mqtt.tls.key=${root.path('server.key')}`];
  const withCiphers = (ciphers: string, ...more: string[]): Promise<Record<string, string>> =>
    faultsOf([...pair, `mqtt.tls.ciphers=${ciphers}`, ...more]);
  for (const usable of ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'TLS_AES_128_GCM_SHA256'])
    assert.deepEqual(await withCiphers(usable), {});
  assert.match((await withCiphers('ECDHE-RSA-AES128-GCM-SHA256'))['mqtt.tls.ciphers'], /no client can connect with TLS 1\.2/);
  assert.match((await withCiphers('HIGH:TLS_AES_128_GCM_SHA256:TLS_AES'))['mqtt.tls.ciphers'], /TLS_AES is not a known cipher/);
  const mismatched = await withCiphers('TLS_AES_128_GCM_SHA256', 'mqtt.tls.version_max=1.2');
  assert.match(mismatched['mqtt.tls.ciphers'], /no client can connect with TLS 1\.2/);
  const verifying = [...pair, 'mqtt.tls.verify=required'];
  assert.deepEqual(await faultsOf([...verifying, `mqtt.tls.ca=${root.path('ca.pem')}`]), {});
  const rootless = await faultsOf([...verifying, `mqtt.tls.ca=${new TestAuthority('issuing', root).path('ca.pem')}`]);
  assert.match(rootless['mqtt.tls.ca'], /"CN=issuing" is not a root CA.*every client certificate is refused/);
});

for (const engine of ['auto', 'node']) {
  test(`settings check, engine ${engine}: each certificate, key file and revocation list is tried`, {
    skip: withoutOpenssl(),
  }, async () => {
    const root = new TestAuthority('root');
    const issuing = new TestAuthority('issuing', root);
    const namesake = new TestAuthority('root');
    root.issue('server', '/CN=broker');
    root.issue('rsa', '/CN=broker', 'DNS:a.example', { keyType: 'rsa' });
    root.issue('client', '/CN=broker', 'DNS:localhost', { extension: 'extendedKeyUsage = clientAuth' });
    for (const authority of [root, issuing, namesake]) authority.revoke();
    writeFileSync(root.path('keys.txt'), 'pump:00112233\n');
    const pairOf = (name: string) => ({ cert: root.path(`${name}.pem`), key: root.path(`${name}.key`) });
    const found = async (tls: object): Promise<string> => {
      const given = Object.entries(tls).map(
        ([key, value]) => `mqtt.tls.${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
      );
      const assignments = [`data_path=${join(folder, 'data')}`, ...FREE_PORTS, `runtime.tls_engine=${engine}`, ...given];
      const { settings } = loadSettings({ configPath: null, assignments, environment: {} });
      return (await faultsOfWorld(settings, null)).map(([, what, severity = 'problem']) => `${severity}: ${what}`).join('\n');
    };
    const server = pairOf('server');
    const only12 = { version_max: '1.2', ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' };
    const verifying = { ...server, verify: 'required', ca: root.path('ca.pem') };
    const keys = { psk_file: root.path('keys.txt') };
    const usable = [
      only12,
      keys,
      { ...keys, psk_required: true },
      { ...pairOf('rsa'), ciphers: 'DHE-RSA-AES128-GCM-SHA256' },
      { ...server, chain: root.path('ca.pem') },
      { ...verifying, crl: root.path('crl.pem') },
      { ...verifying, crl: issuing.path('crl.pem'), crl_scope: 'leaf' },
    ];
    for (const tls of usable) assert.equal(await found(tls), '', JSON.stringify(tls));
    const unusable: [object, RegExp][] = [
      [{ version_max: '1.2', ciphers: 'ECDHE-RSA-AES128-GCM-SHA256' }, /^problem: mqtt\.tls\.ciphers: no client can .*no shared cipher/],
      [{ ...server, ...only12, sni: [{ host: '*.example', ...pairOf('rsa') }] }, /^problem: .*asks for \*\.example/],
      [{ ...keys, ...only12 }, /^problem: .*no client with a pre-shared key can connect with TLS 1\.2/],
      [{ ...keys, ciphers: 'TLS_AES_256_GCM_SHA384:PSK' }, /^warning: .*no client with a pre-shared key can connect with TLS 1\.3/],
      [pairOf('client'), /^problem: mqtt\.tls\.cert: .*serverAuth/],
      [{ ...server, chain: issuing.path('ca.pem') }, /^warning: mqtt\.tls\.chain = .*lacks "CN=root"/],
      [{ ...verifying, crl: issuing.path('crl.pem') }, /^problem: mqtt\.tls\.crl: there is no revocation list of "CN=root"/],
      [{ ...verifying, crl: namesake.path('crl.pem') }, /^problem: mqtt\.tls\.crl: .* is signed by another key/],
    ];
    for (const [tls, expected] of unusable) assert.match(await found(tls), expected);
  });
}

test('settings check: every invalid rule, connector and authentication source is named', async () => {
  const url = 'postgres://localhost/plant';
  const sink = { url, filters: ['a/#'], options: { table: 'readings' } };
  const sinks = [
    { ...sink, name: 'good' },
    { ...sink, name: 'stored-secret', secrets: { password: 'in-the-catalogue' } },
    { ...sink, name: 'scheme', url: 'postgress://localhost/plant' },
    { ...sink, name: 'option', options: { table: 'readings', tabel: 'x' } },
    { ...sink, name: 'sql', filters: [], sql: 'SELECT FROM' },
  ];
  const rules = [
    { name: 'good', sql: 'SELECT * FROM "a/#"' },
    { name: 'warm', sql: 'SELEC x' },
  ];
  writeFileSync(join(folder, 'no-key.pem'), 'nonsense');
  const sources = [
    { name: 'good', type: 'jwt', algorithms: ['HS256'], secret: 'x'.repeat(32) },
    { name: 'tokens', type: 'jwt', algorithms: ['RS256'], public_key: join(folder, 'no-key.pem') },
  ];
  const tables = { 'connectors.sinks': sinks, 'connectors.rules': rules, 'auth.sources': sources };
  const faults = await faultsOf(Object.entries(tables).map(([path, list]) => `${path}=${JSON.stringify(list)}`));
  assert.deepEqual(Object.keys(faults), [
    'auth.sources.1',
    'connectors.rules.1.sql',
    'connectors.sinks.2',
    'connectors.sinks.3',
    'connectors.sinks.4',
  ]);
  assert.match(faults['auth.sources.1'], /has no public key/);
  assert.match(faults['connectors.sinks.3'], /sink "option": unknown option tabel/);
});

async function findingsOf(...given: string[]): Promise<string[]> {
  const assignments = [`data_path=${join(folder, 'data')}`, ...FREE_PORTS, ...given];
  const { settings } = loadSettings({ configPath: null, assignments, environment: {} });
  return (await faultsOfWorld(settings, null)).map(([, what, severity = 'problem']) => `${severity}: ${what.replace(/ at \d.*/, '')}`);
}

test('settings check: an expired certificate is a problem, unless it is a spare one', { skip: withoutOpenssl() }, async () => {
  const root = new TestAuthority('root');
  const expired = root.issue('expired', '/CN=broker', 'DNS:localhost', { days: 0 });
  const pairOf = (table: string) => [`${table}.cert=${root.path('expired.pem')}`, `${table}.key=${root.path('expired.key')}`];
  assert.deepEqual(await findingsOf(...pairOf('mqtt.tls')), ['problem: mqtt.tls.cert: a certificate expired']);
  assert.deepEqual(await findingsOf(...pairOf('grpc.tls'), `grpc.tls.ca=${root.path('ca.pem')}`), [
    'problem: grpc.tls.cert: a certificate expired',
  ]);
  root.issue('server', '/CN=broker');
  writeFileSync(root.path('bundle.pem'), root.pair('ca').cert + expired.cert);
  const verifying = [
    `cert=${root.path('server.pem')}`,
    `key=${root.path('server.key')}`,
    'verify=required',
    `ca=${root.path('bundle.pem')}`,
  ];
  assert.deepEqual(await findingsOf(...verifying.map((one) => `mqtt.tls.${one}`)), ['warning: mqtt.tls.ca: a CA certificate expired']);
});

test('settings check: a file with a revocation list that cannot be applied is refused', { skip: withoutOpenssl() }, async () => {
  const root = new TestAuthority('root');
  const point = (limit: string): string => `issuingDistributionPoint = critical, @point\n[point]\n${limit}`;
  const path = root.path('lists.pem');
  for (const [list, why] of [
    [root.listWith('2.5.29.27 = critical, ASN1:INTEGER:1'), 'is a delta list'],
    [root.listWith(point('onlysomereasons = keyCompromise')), 'covers only some reasons for a revocation'],
    [root.listWith(point('indirectCRL = TRUE')), 'is an indirect list'],
    [root.listWith(point('onlyAA = TRUE')), 'covers only attribute certificates'],
    [root.listWith('', '-md', 'sha224'), 'has a signature algorithm that is not supported'],
  ]) {
    writeFileSync(path, root.listWith('') + list);
    assert.deepEqual(await findingsOf('mqtt.tls.verify=required', `mqtt.tls.ca=${root.path('ca.pem')}`, `mqtt.tls.crl=${path}`), [
      `problem: mqtt.tls.crl = "${path}": the list of "root" ${why}`,
    ]);
  }
});

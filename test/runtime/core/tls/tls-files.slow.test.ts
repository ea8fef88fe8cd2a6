import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { certificateSamples } from '../../../../src/runtime/core/tls/certificate-samples.js';
import { TlsFiles } from '../../../../src/runtime/core/tls/tls-files.js';
import type { RunningNode } from '../../../../src/runtime/main/node.js';
import { listenersOf } from '../../../../src/settings/listeners.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { parsePskFile } from '../../../../src/transport/tls/psk-file.js';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';
import { settingsWith } from '../../listener-rig.js';
import { DEADLINE_MS, withNode } from '../../running-node.js';
import { TestAuthority } from '../../test-authority.js';

skipFileIf(withoutOpenssl());

const DAY_MS = 86_400_000;

interface Files {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly crl?: string;
}

/** As a start reads them: of a listener, or of gRPC. */
function read(where: 'mqtt.tls' | 'grpc.tls', files: Files, log = new RecordingLogger()): TlsFiles {
  if (where === 'grpc.tls') return new TlsFiles([], '/nowhere', log, { ca: files.cert, ...files });
  const tls = { ...files, ...(files.ca === undefined ? {} : { verify: 'required' }) };
  const settings = SETTINGS_SCHEMA.parse({ mqtt: { tls, wss: { enabled: false } } });
  return new TlsFiles(listenersOf(settings), '/nowhere', log, undefined, 'native');
}

test('tls files: one that OpenSSL does not take is refused with its setting, its name, the cause and what to do', () => {
  const authority = new TestAuthority('plant');
  authority.issue('server', '/CN=server');
  authority.issue('other', '/CN=other');
  const at = (name: string): string => authority.path(name);
  const openssl = (...args: readonly string[]): void => void execFileSync('openssl', args, { cwd: authority.folder, stdio: 'pipe' });
  openssl('pkcs8', '-topk8', '-in', 'server.key', '-passout', 'pass:x', '-out', 'encrypted.key');
  openssl('ec', '-aes128', '-in', 'server.key', '-passout', 'pass:x', '-out', 'old-encrypted.key');
  openssl('pkey', '-in', 'server.key', '-outform', 'DER', '-out', 'key.der');
  openssl('x509', '-in', 'server.pem', '-outform', 'DER', '-out', 'cert.der');
  openssl('pkcs12', '-export', '-inkey', 'server.key', '-in', 'server.pem', '-passout', 'pass:x', '-out', 'server.p12');
  writeFileSync(at('behind.pem'), authority.read('ca.pem').toString() + authority.read('server.pem').toString());
  writeFileSync(at('empty.pem'), '');
  const damaged = authority
    .read('server.pem')
    .toString()
    .replace(/\n[A-Za-z0-9+/]{8}/, '\nAAAAAAAA');
  writeFileSync(at('damaged.pem'), damaged);
  const table: readonly (readonly [cert: string, key: string, wrong: 'cert' | 'key', what: RegExp])[] = [
    ['server.pem', 'encrypted.key', 'key', /is encrypted.*: openssl pkey -in \S+\/encrypted\.key -out \S+\/encrypted\.plain\.key/],
    ['server.pem', 'old-encrypted.key', 'key', /is encrypted/],
    ['server.pem', 'key.der', 'key', /is DER.*: openssl pkey -inform DER -in \S+key\.der -out/],
    ['cert.der', 'server.key', 'cert', /is DER.*: openssl x509 -inform DER -in \S+cert\.der -out \S+cert\.pem/],
    ['server.p12', 'server.key', 'cert', /is PKCS#12.*: openssl pkcs12 -in \S+server\.p12 -nokeys -out \S+server\.pem/],
    ['server.pem', 'server.p12', 'key', /is PKCS#12.*: openssl pkcs12 -in \S+server\.p12 -nocerts -nodes -out \S+server\.key/],
    ['server.key', 'server.pem', 'cert', /is a private key.*swapped/],
    ['server.pem', 'other.pem', 'key', /is a certificate.*swapped/],
    ['server.pem', 'other.key', 'key', /key does not match the certificate in \S+ = "\S+server\.pem".*openssl pkey/],
    ['behind.pem', 'server.key', 'cert', /certificate 2 in the file matches the key; put it first/],
    ['empty.pem', 'server.key', 'cert', /is empty/],
    ['damaged.pem', 'server.key', 'cert', /is damaged/],
    ['none.pem', 'server.key', 'cert', /ENOENT/],
  ];
  for (const where of ['mqtt.tls', 'grpc.tls'] as const) {
    read(where, { cert: at('server.pem'), key: at('server.key') });
    for (const [cert, key, wrong, what] of table) {
      const named = `RMQ-1038 .*\\(${where}\\.${wrong} = "${at(wrong === 'cert' ? cert : key)}": `;
      const isSo = (error: Error): boolean => {
        assert.match(error.message, new RegExp(named));
        assert.match(error.message, what);
        return true;
      };
      assert.throws(() => read(where, { cert: at(cert), key: at(key), ca: at('ca.pem') }), isSo, `${where}: ${cert}, ${key}`);
    }
  }
  const good = { cert: at('server.pem'), key: at('server.key') };
  assert.throws(() => read('mqtt.tls', { ...good, ca: at('cert.der') }), /mqtt\.tls\.ca = .*is DER/);
  assert.throws(
    () => read('mqtt.tls', { ...good, ca: at('ca.pem'), crl: at('ca.pem') }),
    /mqtt\.tls\.crl = .*is a certificate, not a certificate revocation list/,
  );
});

test('tls files: joined, indented and annotated files give the engines every block, but none that is commented out', () => {
  const [first, second] = [new TestAuthority('first'), new TestAuthority('second')];
  const server = first.issue('server', '/CN=server');
  for (const authority of [first, second]) authority.revoke();
  const both = (name: string): string[] => [first, second].map((authority) => String(authority.read(name)));
  const blocks = { cert: [server.cert, first.pair('ca').cert], key: [server.key], ca: both('ca.pem'), crl: both('crl.pem') };
  const forms: readonly ((texts: string[]) => string)[] = [
    (texts) => texts.map((text) => text.trim()).join(''),
    (texts) => texts.join('').replace(/^/gm, '  '),
    (texts) => texts.map((text) => `\ufeff${text}`).join(''),
    (texts) => texts.join('').replaceAll('\n', '\r\n'),
    (texts) => texts.map((text) => `subject=plant\n${text}\n`).join(''),
    (texts) => `${texts.join('')}${second.pair('ca').cert.replace(/^/gm, '# ')}`,
  ];
  const paths = { cert: first.path('a'), key: first.path('b'), ca: first.path('c'), crl: first.path('d') };
  const keys = ['cert', 'key', 'ca', 'crl'] as const;
  for (const form of forms) {
    for (const key of keys) writeFileSync(paths[key], form(blocks[key]));
    const [material] = read('mqtt.tls', paths).all.values();
    for (const key of keys) assert.equal(material[key], blocks[key].join(''), `${key}: ${form}`);
  }
});

test('tls files: a damaged, incomplete or rootless renewal is refused with the name of its file, and the old one stays', async () => {
  const root = new TestAuthority('root');
  root.issue('server', '/CN=server');
  root.revoke();
  const good = { ca: root.pair('ca').cert, crl: String(root.read('crl.pem')) };
  const paths = { cert: root.path('server.pem'), key: root.path('server.key'), ca: root.path('ca.pem'), crl: root.path('crl.pem') };
  const table: readonly (readonly ['ca' | 'crl', string, RegExp])[] = [
    ['crl', good.crl + good.crl.replace(/\n.{8}/, '\n'), /./],
    ['crl', good.crl + good.crl.slice(0, 100), /incomplete/],
    ['ca', good.ca + good.ca.replace(/\n.{8}/, '\n'), /damaged/],
    ['ca', good.ca.slice(0, 100).concat('\n', good.ca), /damaged|incomplete/],
    ['ca', new TestAuthority('issuing', root).pair('ca').cert, /"CN=issuing" is not a root CA, and its issuer "CN=root" is missing/],
  ];
  const files = read('mqtt.tls', paths);
  for (const [key, text, cause] of table) {
    const before = files.all;
    writeFileSync(paths[key], text);
    const [{ fault }] = await files.reload();
    assert.match(fault?.message ?? '', new RegExp(`mqtt\\.tls\\.${key} = "${paths[key]}": `));
    assert.match(fault?.message ?? '', cause);
    assert.deepEqual(files.all, before);
    writeFileSync(paths[key], good[key]);
  }
  rmSync(paths.crl);
  symlinkSync(paths.crl, paths.crl);
  files.look(Date.now());
  assert.match((await files.reload())[0].fault?.message ?? '', /mqtt\.tls\.crl = .*ELOOP/);
});

test('tls files: pre-shared keys are read whatever ends their lines', () => {
  for (const end of ['\n', '\r\n', '\r'])
    assert.deepEqual([...parsePskFile(`# keys of the plant${end}pump-7:0Aff${end}`, 'keys')], [['pump-7', Buffer.from('0aff', 'hex')]]);
});

test('tls files: what has ended, or is not good yet, is told; the end of everything that is used is known', () => {
  const authority = new TestAuthority('plant');
  authority.issue('server', '/CN=server');
  authority.revoke();
  const at = (name: string): string => authority.path(name);
  const openssl = (...args: readonly string[]): void => void execFileSync('openssl', args, { cwd: authority.folder, stdio: 'pipe' });
  const ca = ['ca', '-config', 'openssl.cnf', '-keyfile', 'ca.key', '-cert', 'ca.pem'];
  openssl(...ca, '-gencrl', '-crl_lastupdate', '20200101000000Z', '-crl_nextupdate', '20200201000000Z', '-out', 'old.crl');
  const good = { cert: at('server.pem'), key: at('server.key'), ca: at('ca.pem') };
  const log = new RecordingLogger();
  const { expiries } = read('mqtt.tls', { ...good, crl: at('crl.pem') }, log);
  assert.deepEqual(
    expiries.map(({ kind, name, notAfterMs }) => [kind, name, Math.round((notAfterMs - Date.now()) / DAY_MS)]),
    [
      ['certificate', 'server', 20],
      ['authority', 'plant', 30],
      ['revoked-list', 'plant', 30],
    ],
  );
  assert.equal(log.records.splice(0).length, 0);
  const samples = certificateSamples(expiries).map(({ name, samples: [[labels]] }) => [name, labels]);
  assert.deepEqual(samples, [
    ['robustmq_cert_expiry_timestamp_seconds', { listener: 'mqtt.tls', host: '' }],
    ['robustmq_ca_expiry_timestamp_seconds', { listener: 'mqtt.tls', name: 'plant' }],
    ['robustmq_crl_expiry_timestamp_seconds', { listener: 'mqtt.tls', name: 'plant' }],
  ]);

  const old = read('mqtt.tls', { ...good, crl: at('old.crl') }, log).expiries.at(-1);
  assert.deepEqual([old?.notBeforeMs, old?.notAfterMs], [Date.UTC(2020, 0, 1), Date.UTC(2020, 1, 1)]);
  const [{ event, sentence }] = log.records.splice(0);
  assert.match(`${event} ${sentence}`, /tls\.not-valid a certificate revocation list expired at 2020-02-01.*are refused, revoked or not/);

  const others = new TestAuthority('others');
  others.revoke();
  read('mqtt.tls', { ...good, crl: others.path('crl.pem') }, log);
  assert.deepEqual(
    log.records.map((record) => record.event),
    ['tls.no-list'],
  );
});

test('tls files: gRPC shows a certificate that was renewed in place, by itself and at a reload', { timeout: 4 * DEADLINE_MS }, async () => {
  const authority = new TestAuthority('nodes');
  for (const name of ['one', 'two']) authority.issue(name, `/CN=${name}`);
  const put = (name: string): void => {
    for (const end of ['pem', 'key']) copyFileSync(authority.path(`${name}.${end}`), authority.path(`node.${end}`));
  };
  put('one');
  const settings = settingsWith('node', { enabled: false });
  const tls = { cert: authority.path('node.pem'), key: authority.path('node.key'), ca: authority.path('ca.pem'), peer_name: '' };
  await withNode({ ...settings, grpc: { ...settings.grpc, enabled: true, port: 0, tls } }, async (node) => {
    assert.equal(await shownBy(node), 'one');
    put('two');
    assert.deepEqual(await node.certificates.reload(), [{ listener: 'grpc.tls', fault: null }]);
    assert.equal(await shownBy(node), 'two');
    writeFileSync(authority.path('node.key'), 'no key');
    const [{ fault }] = await node.certificates.reload();
    assert.match(fault?.message ?? '', /grpc\.tls\.key = /);
    assert.equal(await shownBy(node), 'two');
  });
});

async function shownBy(node: RunningNode): Promise<string> {
  const [host, port] = node.grpcAddress.split(':');
  const socket = connectTls({ host, port: Number(port), rejectUnauthorized: false, ALPNProtocols: ['h2'] });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return String(subject.CN);
}

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import type { ConnectionOptions } from 'node:tls';
import { chooseTlsEngine } from '../../../src/transport/tls/choose-engine.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { materialOf } from '../gate-rig.js';
import { EchoGate, expectEcho, type Visit } from './echo-gate.js';
import { type Listen, scenesWith } from './scenes.js';

/* Both TLS engines must offer the same. CI also runs this folder on the newer versions of Node.js, whose OpenSSL differs. */

skipFileIf(withoutOpenssl());

const root = new TestAuthority('root');
const second = new TestAuthority('second');
const intermediate = new TestAuthority('intermediate', root);
const CA = root.pair('ca').cert;
const SERVER = root.issue('server', '/CN=server');
const RSA = root.issue('rsa', '/CN=rsa', 'DNS:localhost', { keyType: 'rsa' });
const ALICE = root.issue('alice', '/O=plant/OU=pumps/CN=alice', 'DNS:alice.example');
const NAMELESS = root.issue('nameless', '/', 'critical,URI:spiffe://plant/pump');
const BOB = second.issue('bob', '/CN=bob');
const LEAF = intermediate.issue('leaf', '/CN=leaf');
const CHAINED = { cert: LEAF.cert + intermediate.pair('ca').cert, key: LEAF.key };
const NESTING = root.issue('nesting', '/CN=nesting', 'DNS:localhost', {
  extension: `1.2.3.4 = DER:${Buffer.from(`\n${ALICE.cert}`).toString('hex')}`,
});
const NAMES = [{ ...CHAINED, host: 'Named.example' }];
root.revoke();
second.revoke('bob');
const BOB_REVOKED = { ca: CA + second.pair('ca').cert, crl: `${root.read('crl.pem')}${second.read('crl.pem')}` };

const scene = scenesWith(SERVER);

function serverOf({ socket }: Visit): unknown {
  return socket.getPeerCertificate().subject.CN;
}

test(`Node.js ${process.versions.node} gets the native TLS engine`, () => {
  assert.equal(chooseTlsEngine('auto', 'native').kind, 'native');
});

scene('a client verifies a server with an ECDSA key, an RSA key or an intermediate authority', async (listen, version) => {
  for (const pair of [SERVER, RSA, CHAINED]) {
    const { socket, peer } = await listen(pair).visit({ ca: CA, servername: 'localhost', rejectUnauthorized: true });
    assert.equal(socket.getProtocol(), `TLSv${version}`);
    assert.deepEqual(peer, { address: '127.0.0.1', port: socket.localPort, isEncrypted: true, certificate: null, pskIdentity: '' });
  }
});

scene('a required certificate names its client, also through an intermediate authority and under an SNI name', async (listen) => {
  for (const servername of ['', 'named.example']) {
    const gate = listen({ ca: CA, byServerName: NAMES }, { verify: 'required' });
    const { fingerprint256, serialNumber, validTo } = new X509Certificate(ALICE.cert);
    assert.deepEqual((await gate.visit({ ...ALICE, servername })).peer.certificate, {
      name: 'alice',
      commonName: 'alice',
      organization: 'plant',
      unit: 'pumps',
      alternativeNames: ['DNS:alice.example'],
      fingerprint: fingerprint256.replaceAll(':', ''),
      serial: serialNumber,
      notAfterMs: Date.parse(validTo),
    });
    assert.equal((await gate.visit({ ...CHAINED, servername })).peer.certificate?.name, 'leaf');
    for (const pair of [{}, BOB, LEAF]) assert.match(await gate.refuse({ ...pair, servername }), /^client-certificate/);
  }
});

scene('an optional certificate may be missing, also after a resumption, but not invalid', async (listen) => {
  const gate = listen({ ca: CA }, { verify: 'optional' });
  const { peer, session } = await gate.visit();
  assert.equal(peer.certificate, null);
  assert.equal((await gate.visit({ session })).peer.certificate, null);
  assert.equal((await gate.visit(RSA)).peer.certificate?.name, 'rsa');
  assert.match(await gate.refuse(BOB), /^client-certificate/);
});

scene('a certificate with an empty subject has only its alternative name', async (listen) => {
  for (const identityFrom of ['cn', 'subject', 'san-uri'] as const) {
    const { peer } = await listen({ ca: CA }, { verify: 'required', identityFrom }).visit(NAMELESS);
    assert.equal(peer.certificate?.name, identityFrom === 'san-uri' ? 'spiffe://plant/pump' : '');
  }
});

scene('a certificate that contains the text of another one keeps its own identity', async (listen) => {
  assert.equal((await listen({ ca: CA }, { verify: 'required' }).visit(NESTING)).peer.certificate?.name, 'nesting');
});

scene('the revocation lists of two authorities in one file both apply, also under an SNI name', async (listen) => {
  const gate = listen({ ...BOB_REVOKED, byServerName: NAMES }, { verify: 'required' });
  for (const servername of ['', 'named.example']) {
    assert.equal((await gate.visit({ ...ALICE, servername })).peer.certificate?.name, 'alice');
    assert.match(await gate.refuse({ ...BOB, servername }), /^client-certificate.*revoked/i);
  }
});

scene('a pre-shared key names its client, and the name alone or an old session does not', async (listen, version) => {
  const key = randomBytes(32);
  const gate = listen({ preSharedKeys: new Map([['pump', key]]) }, { hasPreSharedKeys: true });
  const offer = (identity: string, psk: Buffer): ConnectionOptions => ({
    ciphers: 'TLS_AES_128_GCM_SHA256:PSK',
    pskCallback: () => ({ identity, psk }),
  });
  const { peer, session } = await gate.visit(offer('pump', key));
  assert.equal(peer.pskIdentity, 'pump');
  assert.match(await gate.refuse(offer('pump', randomBytes(32))), /^pre-shared-key/);
  // TLS 1.3 passes over an unknown identity, and goes on with the certificate.
  if (version === '1.2') assert.match(await gate.refuse(offer('other', key)), /^pre-shared-key/);
  else assert.equal((await gate.visit(offer('other', key))).peer.pskIdentity, '');
  const again = await gate.visit(session.length === 0 ? {} : { session });
  assert.deepEqual([again.socket.isSessionReused(), again.peer.pskIdentity], [false, '']);
  if (version === '1.2') return;
  const unsuited = listen({ preSharedKeys: new Map([['pump', key]]) }, { hasPreSharedKeys: true, ciphers: 'TLS_AES_256_GCM_SHA384' });
  const ciphers = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384';
  assert.match(await unsuited.refuse({ ...offer('pump', randomBytes(32)), ciphers }), /^pre-shared-key/);
});

scene('SNI chooses the exact name in any case, then a wildcard for one label, then the default', async (listen) => {
  const gate = listen({ byServerName: [{ ...ALICE, host: '*.example' }, ...NAMES] });
  const expected = { 'nAMED.example': 'leaf', 'other.example': 'alice', 'a.b.example': 'server', example: 'server' };
  for (const [servername, server] of Object.entries(expected)) assert.equal(serverOf(await gate.visit({ servername })), server);
});

// node:tls adds the name's key to the default one, and then shows whichever type the handshake prefers.
test('native TLS: an SNI name may have another type of key than the default', async (context) => {
  const listen: Listen = (material) => new EchoGate(context, { material: materialOf(SERVER, material) });
  assert.equal(serverOf(await listen({ byServerName: [{ ...RSA, host: 'a.example' }] }).visit({ servername: 'a.example' })), 'rsa');
  assert.equal(serverOf(await listen({ ...RSA, byServerName: NAMES }).visit({ servername: 'named.example' })), 'leaf');
});

scene("ALPN selects the listener's protocol, and a listener without one ignores the offer", async (listen) => {
  const gate = listen({ byServerName: NAMES }, { alpn: ['http/1.1'] });
  for (const servername of ['', 'named.example']) {
    assert.equal((await gate.visit({ ALPNProtocols: ['h2', 'http/1.1'], servername })).socket.alpnProtocol, 'http/1.1');
  }
  assert.equal((await gate.visit()).socket.alpnProtocol, false);
  assert.match(await gate.refuse({ ALPNProtocols: ['h2'] }), /^nothing-in-common/);
  assert.equal((await listen().visit({ ALPNProtocols: ['mqtt'] })).socket.alpnProtocol, false);
});

scene('ciphers of TLS 1.2 may have their IANA names, separated by commas', async (listen, version) => {
  const gate = listen(
    {},
    { ciphers: 'TLS_DHE_RSA_WITH_RC9, TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256' },
  );
  const { standardName } = (await gate.visit({ ciphers: 'TLS_AES_128_GCM_SHA256:HIGH' })).socket.getCipher();
  assert.equal(standardName, version === '1.2' ? 'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256' : 'TLS_AES_128_GCM_SHA256');
  if (version === '1.2') assert.match(await gate.refuse({ ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' }), /^nothing-in-common/);
});

scene("the listener's order of ciphers wins, and other ciphers, versions and signatures are refused", async (listen, version) => {
  const [first, next, other] =
    version === '1.2'
      ? ['ECDHE-ECDSA-CHACHA20-POLY1305', 'ECDHE-ECDSA-AES256-GCM-SHA384', 'ECDHE-ECDSA-AES128-GCM-SHA256']
      : ['TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_AES_128_GCM_SHA256'];
  const gate = listen({}, { ciphers: `${first}:${next}` });
  assert.equal((await gate.visit({ ciphers: `${other}:${next}:${first}` })).socket.getCipher().name, first);
  assert.match(await gate.refuse({ ciphers: other }), /^nothing-in-common/);
  assert.match(await gate.refuse(version === '1.2' ? { minVersion: 'TLSv1.3' } : { maxVersion: 'TLSv1.2' }), /^nothing-in-common/);
  assert.match(await gate.refuse({ sigalgs: 'rsa_pss_rsae_sha256' }), /^nothing-in-common/);
});

scene("a session resumes on another shard with its certificate's identity, but not on another listener", async (listen) => {
  const material = { ca: CA, byServerName: NAMES, ticketKeys: randomBytes(48) };
  const [shard, otherShard] = [listen(material, { verify: 'required' }), listen(material, { verify: 'required' })];
  const otherListener = listen({ ca: CA }, { verify: 'required' });
  for (const servername of ['', 'named.example']) {
    const { peer, session } = await shard.visit({ ...CHAINED, servername });
    const resumed = await otherShard.visit({ session, servername });
    assert.ok(resumed.socket.isSessionReused());
    assert.deepEqual(resumed.peer.certificate, peer.certificate);
    assert.match(await otherListener.refuse({ session, servername }), /^client-certificate/);
  }
});

scene('a reload shows the new certificate, keeps connections, and lets no revoked client resume', async (listen) => {
  const gate = listen({ ca: BOB_REVOKED.ca }, { verify: 'required' });
  const { socket } = await gate.visit(ALICE);
  const { session } = await gate.visit(BOB);
  gate.gate.setMaterial(materialOf(RSA, BOB_REVOKED));
  assert.match(await gate.refuse({ ...BOB, session }), /^client-certificate.*revoked/i);
  assert.equal(serverOf(await gate.visit(ALICE)), 'rsa');
  await expectEcho(socket);
});

scene('keys change by the key updates of TLS 1.3, and never by renegotiation', async (listen, version) => {
  // node:tls cannot send a key update. OpenSSL's client takes a line with one letter as a command.
  const client = spawn('openssl', ['s_client', '-no-CAfile', '-brief', '-connect', `127.0.0.1:${listen().port}`]);
  let output = '';
  for (const stream of [client.stdout, client.stderr]) stream.on('data', (bytes) => (output += bytes));
  const type = (line: string, expected: string): Promise<void> => {
    output = '';
    client.stdin.write(`${line}\n`);
    return eventually(`the client prints ${expected}`, () => output.includes(expected));
  };
  try {
    await type('before', 'before');
    if (version === '1.2') return await type('R', 'no renegotiation');
    for (const command of ['k', 'K', 'K']) {
      await type(command, 'KEYUPDATE');
      await type('after', 'after');
    }
  } finally {
    client.kill();
  }
});

scene('DHE is offered only to a listener whose list names it', async (listen, version) => {
  if (version === '1.3') return assert.equal((await listen(RSA).visit()).socket.getProtocol(), 'TLSv1.3');
  const ciphers = 'DHE-RSA-AES128-GCM-SHA256';
  assert.match(await listen(RSA).refuse({ ciphers }), /^nothing-in-common/);
  assert.equal((await listen(RSA, { ciphers }).visit({ ciphers })).socket.getCipher().name, ciphers);
});

/** Has the bytes echoed, and returns the length of each TLS record in which they came, with its padding and tag. */
async function recordsOfEcho(gate: EchoGate, bytes: number): Promise<number[]> {
  const tcp = await gate.connect();
  const received: Buffer[] = [];
  const tap = new Duplex({ read() {}, write: (chunk, _, done) => void tcp.write(chunk, done) });
  tcp.on('data', (chunk: Buffer) => received.push(chunk) && tap.push(chunk));
  const { socket } = await gate.visit({}, tap);
  received.length = 0;
  let echoed = 0;
  socket.on('data', (chunk) => (echoed += chunk.length)).write(Buffer.alloc(bytes));
  await eventually('all bytes are back', () => echoed === bytes);
  const wire = Buffer.concat(received);
  const lengths: number[] = [];
  for (let at = 0; at < wire.length; at += 5 + lengths[lengths.length - 1]) lengths.push(wire.readUInt16BE(at + 3));
  return lengths;
}

/** An explicit nonce or the inner type, and the tag. */
const RECORD_OVERHEAD = 24;

scene('record_bytes_max limits every record after the handshake', async (listen) => {
  const longest = Math.max(...(await recordsOfEcho(listen({}, { recordBytesMax: 600 }), 200_000)));
  assert.ok(longest > 600 && longest <= 600 + RECORD_OVERHEAD, `${longest}`);
});

test('native TLS: by default the first 64 KiB go in small records, and later bytes in full ones', async (context) => {
  const lengths = await recordsOfEcho(new EchoGate(context, { material: materialOf(SERVER) }), 400_000);
  assert.ok(Math.max(...lengths.slice(0, 32)) <= 2048 + RECORD_OVERHEAD, `${lengths}`);
  assert.ok(Math.max(...lengths) > 16_000, `${lengths}`);
});

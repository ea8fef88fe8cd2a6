import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mock } from 'node:test';
import { ClientTrust } from '../../../src/transport/tls/client-trust.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { materialOf } from '../gate-rig.js';
import type { Visit } from './echo-gate.js';
import { scenesWith } from './scenes.js';

/* A certificate or key that ends must also end for the connections and the session tickets that were made with it. */

skipFileIf(withoutOpenssl());

const DAY_MS = 86_400_000;
const REQUIRED = { verify: 'required' } as const;

const root = new TestAuthority('root');
const issuing = new TestAuthority('issuing', root);
/** Another CA with the root's name. Its serial numbers are the same too. */
const namesake = new TestAuthority('root');
const ROOT = root.pair('ca').cert;
const ALICE = root.issue('alice', '/CN=alice');
const TWIN = namesake.issue('twin', '/CN=twin');
const SERVER = root.issue('server', '/CN=server');
const [PUMP, VALVE] = ['pump', 'valve'].map((name) => {
  const { cert, key } = issuing.issue(name, `/CN=${name}`, 'DNS:localhost', { days: 60 });
  return { cert: cert + issuing.pair('ca').cert, key };
});

function listOf(authority: TestAuthority, revoked?: string): string {
  authority.revoke(revoked);
  return String(authority.read('crl.pem'));
}

const EMPTY = { root: listOf(root), issuing: listOf(issuing), namesake: listOf(namesake) };
const REVOKED = { twin: listOf(namesake, 'twin'), pump: listOf(issuing, 'pump'), issuing: listOf(root, issuing.path('ca')) };
const RENEWED_ROOT = String(execFileSync('openssl', ['x509', '-in', root.path('ca.pem'), '-key', root.path('ca.key'), '-days', '90']));

const scene = scenesWith(SERVER);

function faultsOf(visits: readonly Visit[], nowMs = Date.now()): string[] {
  return visits.map(({ peer }) => (peer.credential ?? assert.fail('the client has a credential')).faultAt(nowMs)?.sentence ?? 'valid');
}

scene('an open connection ends with its certificate or with a CA above it, and no other does', async (listen) => {
  const ca = ROOT + namesake.pair('ca').cert;
  const lists = EMPTY.root + EMPTY.issuing + EMPTY.namesake;
  const gate = listen({ ca, crl: lists }, REQUIRED);
  const visits: Visit[] = [];
  for (const client of [ALICE, TWIN, PUMP, VALVE]) visits.push(await gate.visit(client));
  const revoked = 'the client certificate was revoked';
  const untrusted = 'the CA of the client certificate was revoked or removed';
  const table: [ca: string, crl: string, expected: string[]][] = [
    [ca, lists, ['valid', 'valid', 'valid', 'valid']],
    [ca, EMPTY.root + REVOKED.pump + EMPTY.namesake, ['valid', 'valid', revoked, 'valid']],
    [ca, REVOKED.twin + EMPTY.root + EMPTY.issuing, ['valid', revoked, 'valid', 'valid']],
    [ca, REVOKED.issuing + EMPTY.issuing + EMPTY.namesake, ['valid', 'valid', untrusted, untrusted]],
    [RENEWED_ROOT, lists, ['valid', untrusted, 'valid', 'valid']],
    [namesake.pair('ca').cert, '', [untrusted, 'valid', untrusted, untrusted]],
  ];
  for (const [newCa, crl, expected] of table) {
    gate.gate.setMaterial(materialOf(SERVER, { ca: newCa, crl }));
    assert.deepEqual(faultsOf(visits), expected);
  }
});

scene('an open connection expires with its certificate or with a CA above it', async (listen) => {
  const gate = listen({ ca: RENEWED_ROOT }, { verify: 'optional' });
  const visits = [await gate.visit(ALICE), await gate.visit(PUMP)];
  assert.deepEqual(faultsOf(visits, Date.now() + 19 * DAY_MS), ['valid', 'valid']);
  assert.deepEqual(faultsOf(visits, Date.now() + 21 * DAY_MS), ['the client certificate has expired', 'valid']);
  assert.equal(faultsOf(visits, Date.now() + 31 * DAY_MS)[1], 'a CA certificate above the client certificate has expired');
});

scene('an intermediate CA counts only while the client or the file has it, whatever else the client sends', async (listen) => {
  const ISSUING = issuing.pair('ca').cert;
  const gate = listen({ ca: ROOT + ISSUING }, REQUIRED);
  const lone = issuing.pair('valve');
  const padded = (count: number) => ({ key: lone.key, cert: lone.cert + namesake.pair('ca').cert.repeat(count) + ISSUING });
  const visits = [await gate.visit(lone), await gate.visit(VALVE), await gate.visit(padded(15))];
  assert.match(await gate.refuse(padded(16)), /^client-certificate.*more than 16/);
  assert.deepEqual(faultsOf(visits, Date.now() + 31 * DAY_MS), Array(3).fill('a CA certificate above the client certificate has expired'));
  gate.gate.setMaterial(materialOf(SERVER, { ca: ROOT }));
  assert.deepEqual(faultsOf(visits), ['the CA of the client certificate was revoked or removed', 'valid', 'valid']);
});

scene('an older revocation list beside the current one has no effect', async (listen) => {
  const dated = ['-config', 'openssl.cnf', '-keyfile', 'ca.key', '-cert', 'ca.pem', '-crl_lastupdate', '20200101000000Z'];
  const older = String(execFileSync('openssl', ['ca', '-gencrl', ...dated], { cwd: issuing.folder, stdio: 'pipe' }));
  for (const crlScope of ['chain', 'leaf'] as const) {
    const gate = listen({ ca: ROOT, crl: EMPTY.root + older + EMPTY.issuing }, { ...REQUIRED, crlScope });
    const visit = await gate.visit(PUMP);
    gate.gate.setMaterial(materialOf(SERVER, { ca: ROOT, crl: EMPTY.root + older }));
    assert.deepEqual(faultsOf([visit]), ['the client certificate was revoked']);
  }
});

scene('a session is not resumed after its certificate has expired', async (listen) => {
  const gate = listen({ ca: ROOT }, REQUIRED);
  const { session } = await gate.visit(ALICE);
  assert.ok((await gate.visit({ session })).socket.isSessionReused());
  const realNow = Date.now;
  const clock = mock.method(Date, 'now', () => realNow() + 21 * DAY_MS);
  try {
    assert.match(await gate.refuse({ session }), /^client-certificate.*has expired/);
  } finally {
    clock.mock.restore();
  }
});

scene('a resumed connection is judged by the chain that its shard has seen, or else ends at any change', async (listen) => {
  const files = { ca: ROOT, crl: EMPTY.root + EMPTY.issuing };
  const material = { ...files, ticketKeys: randomBytes(48) };
  const [shard, otherShard] = [listen(material, REQUIRED), listen(material, REQUIRED)];
  const sessions = [await shard.visit(PUMP), await shard.visit(VALVE), await shard.visit(ALICE)].map(({ session }) => session);
  const visits: Visit[] = [];
  for (const gate of [shard, otherShard]) for (const session of sessions) visits.push(await gate.visit({ session }));
  assert.ok(visits.every(({ socket }) => socket.isSessionReused()));
  for (const { gate } of [shard, otherShard]) gate.setMaterial(materialOf(SERVER, files));
  assert.deepEqual(faultsOf(visits), Array(6).fill('valid'));
  for (const { gate } of [shard, otherShard]) gate.setMaterial(materialOf(SERVER, { ca: ROOT, crl: EMPTY.root + REVOKED.pump }));
  const again = 'the client certificate must be verified again';
  assert.deepEqual(faultsOf(visits), ['the client certificate was revoked', 'valid', 'valid', again, again, 'valid']);
});

scene('a self-signed client certificate ends when it leaves the file', async (listen) => {
  const [first, second] = ['first', 'second'].map((name) => {
    const key = root.path('alice.key');
    const cert = String(execFileSync('openssl', ['req', '-x509', '-new', '-key', key, '-subj', `/CN=${name}`]));
    return { cert, key: ALICE.key };
  });
  const gate = listen({ ca: first.cert + second.cert }, REQUIRED);
  const visits = [await gate.visit(first), await gate.visit(second)];
  gate.gate.setMaterial(materialOf(SERVER, { ca: second.cert }));
  assert.deepEqual(faultsOf(visits), ['the CA of the client certificate was revoked or removed', 'valid']);
});

scene('a handshake that began before a revocation is refused after it', async (listen) => {
  const trust = new ClientTrust();
  const gate = listen({ ca: ROOT, crl: EMPTY.root + EMPTY.issuing }, { ...REQUIRED, trust });
  // The gate still has the old files, as it has for a running handshake.
  trust.setMaterial(materialOf(SERVER, { ca: ROOT, crl: EMPTY.root + REVOKED.pump }), {
    ...REQUIRED,
    crlScope: 'chain',
    requiresKey: false,
  });
  assert.match(await gate.refuse(PUMP), /^client-certificate.*revoked/);
  await gate.visit(VALVE);
});

scene("with the scope leaf, only the list of the client's own CA is needed", async (listen) => {
  const files = { ca: ROOT, crl: REVOKED.pump };
  assert.match(await listen(files, REQUIRED).refuse(VALVE), /^client-certificate.*CRL/);
  const gate = listen(files, { ...REQUIRED, crlScope: 'leaf' });
  await gate.visit(VALVE);
  assert.match(await gate.refuse(PUMP), /^client-certificate.*revoked/);
  assert.match(await gate.refuse(ALICE), /^client-certificate.*no revocation list/);
  gate.gate.setMaterial(materialOf(SERVER, { ca: ROOT, crl: EMPTY.namesake }));
  assert.match(await gate.refuse(ALICE), /^client-certificate.*no revocation list/);
});

scene('an open connection ends when its pre-shared key is removed or changed, and psk_required admits no other', async (listen) => {
  const keys = new Map(['kept', 'changed', 'removed'].map((identity) => [identity, randomBytes(16)]));
  const gate = listen({ preSharedKeys: keys }, { hasPreSharedKeys: true, requiresKey: true });
  const visits: Visit[] = [];
  for (const [identity, psk] of keys)
    visits.push(await gate.visit({ ciphers: 'TLS_AES_128_GCM_SHA256:PSK', pskCallback: () => ({ identity, psk }) }));
  assert.match(await gate.refuse(), /^pre-shared-key.*psk_required/);
  const renewed = new Map([
    ['kept', Uint8Array.from(keys.get('kept') ?? [])],
    ['changed', randomBytes(16)],
  ]);
  gate.gate.setMaterial(materialOf(SERVER, { preSharedKeys: renewed }));
  assert.deepEqual(faultsOf(visits), ['valid', ...Array(2).fill('the pre-shared key was changed or removed')]);
});

const [rsa, rsaNamesake] = [0, 1].map(() => new TestAuthority('rsa', undefined, 'rsa'));
const METER = rsa.issue('meter', '/CN=meter');
const pssListOf = (authority: TestAuthority, ...flags: string[]): string =>
  authority.listWith('', '-sigopt', 'rsa_padding_mode:pss', ...flags);
const PSS_LISTS = [pssListOf(rsa), pssListOf(rsa, '-md', 'sha384', '-sigopt', 'rsa_pss_saltlen:20'), pssListOf(rsa, '-md', 'sha1')];
const PSS_OF_NAMESAKE = pssListOf(rsaNamesake);

scene('a list that is signed with RSA-PSS counts only for the CA that signed it', async (listen) => {
  const gateWith = (crl: string) => listen({ ca: rsa.pair('ca').cert, crl }, { ...REQUIRED, crlScope: 'leaf' });
  for (const crl of PSS_LISTS) assert.deepEqual(faultsOf([await gateWith(crl).visit(METER)]), ['valid']);
  assert.match(await gateWith(PSS_OF_NAMESAKE).refuse(METER), /no revocation list of its CA/);
});

const NORTH = root.issue('north', '/CN=north', 'DNS:localhost', { extension: 'crlDistributionPoints = URI:http://ca.example/north.crl' });
const [OF_NORTH, OF_SOUTH, OF_AUTHORITIES, OF_CLIENTS] = [
  'fullname = URI:http://ca.example/north.crl',
  'fullname = URI:http://ca.example/south.crl',
  'onlyCA = TRUE',
  'onlyuser = TRUE',
].map((limit) => root.listWith(`issuingDistributionPoint = critical, @point\n[point]\n${limit}`));

scene("a list for a part of a CA's certificates admits only those", async (listen) => {
  for (const crlScope of ['chain', 'leaf'] as const) {
    const gateWith = (crl: string) => listen({ ca: ROOT, crl: crl + OF_AUTHORITIES }, { ...REQUIRED, crlScope });
    for (const crl of [OF_NORTH + OF_SOUTH, OF_CLIENTS]) assert.deepEqual(faultsOf([await gateWith(crl).visit(NORTH)]), ['valid']);
    for (const crl of [OF_SOUTH, '']) assert.match(await gateWith(crl).refuse(NORTH), /^client-certificate/);
    assert.match(await gateWith(OF_NORTH).refuse(ALICE), /^client-certificate/);
  }
});

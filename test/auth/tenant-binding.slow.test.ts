import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { hashSync } from 'bcryptjs';
import { SignJWT } from 'jose';
import mqtt from 'mqtt';
import { USER_PUT } from '../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../src/admin/questions/mqtt-rules.js';
import { checksTenant } from '../../src/auth/sources/checks-tenant.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../src/protocols/kafka/messages/connection.js';
import { METADATA } from '../../src/protocols/kafka/messages/topics.js';
import { AUTH_SOURCE_SCHEMA } from '../../src/settings/auth-source-schema.js';
import { admitAnonymous } from '../clients/tenant-client.js';
import { skipFileIf, withoutOpenssl } from '../harness/requirements.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { metadataOf } from '../protocols/kafka/requests.js';
import { login } from '../protocols/kafka/users.js';
import { eventually } from '../resilience/deadline.js';
import { listenerOf } from '../runtime/listener-rig.js';
import { sharedNode } from '../runtime/shared-node.js';
import { TestAuthority } from '../runtime/test-authority.js';
import { Operator } from './operator.js';

/* Every kind of credential, over MQTT and Kafka, against each tenant that the client can name. The listeners belong to the tenant `house`. */

skipFileIf(withoutOpenssl());

const TENANT_NAMES = ['house', 'acme', 'globex'] as const;
const SECRET = 'of a test and of nothing else, 32 bytes';
const KEY = '0123456789abcdef';

const authority = new TestAuthority('ours');
authority.issue('named', '/O=acme/CN=device');
authority.issue('unnamed', '/CN=device');
writeFileSync(authority.path('psk'), `device:${KEY}\n`);
writeFileSync(authority.path('passwords'), `device:${hashSync('secret', 4)}\n`);

interface Credential {
  readonly tls?: 'named' | 'unnamed' | 'psk';
  readonly password?: string;
  readonly token?: string;
}

function dial(port: number, { tls }: Credential): Socket {
  if (tls === undefined) return connect(port, '127.0.0.1');
  const proof =
    tls === 'psk'
      ? { ciphers: 'PSK', maxVersion: 'TLSv1.2' as const, pskCallback: () => ({ identity: 'device', psk: Buffer.from(KEY, 'hex') }) }
      : { cert: authority.read(`${tls}.pem`), key: authority.read(`${tls}.key`) };
  return connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false, ...proof });
}

async function entersByMqtt(port: number, credential: Credential, options: mqtt.IClientOptions): Promise<boolean> {
  const password = credential.password ?? credential.token;
  const account = password === undefined ? {} : { username: 'device', password };
  const client = new mqtt.MqttClient(() => dial(port, credential), { protocolVersion: 5, reconnectPeriod: 0, ...account, ...options });
  const isIn = await new Promise<boolean>((resolve) => {
    client.once('connect', () => resolve(true));
    client.on('error', () => resolve(false));
    client.once('close', () => resolve(false));
  });
  client.end(true);
  return isIn;
}

async function entersByKafka(port: number, credential: Credential, clientId: string): Promise<boolean> {
  const client = new KafkaClient(dial(port, credential), clientId);
  try {
    if (credential.password !== undefined) await login(client, 'device', credential.password);
    if (credential.token !== undefined) {
      await client.ask(SASL_HANDSHAKE, 1, { mechanism: 'OAUTHBEARER' });
      await client.ask(SASL_AUTHENTICATE, 2, { authBytes: Buffer.from(`n,,\x01auth=Bearer ${credential.token}\x01\x01`) });
    }
    await client.ask(METADATA, 12, metadataOf([]));
    return true;
  } catch {
    return false; // The broker closed the connection.
  } finally {
    client.close();
  }
}

/** Asserts in which tenants the credential is valid, whichever way the client names them. */
async function assertValidIn(expected: readonly string[], credential: Credential, ...settings: readonly string[]): Promise<void> {
  const kind = credential.tls === undefined ? 'tcp' : 'tls';
  const listeners = ['mqtt', 'kafka'].flatMap((protocol) =>
    ['tcp', 'tls'].flatMap((each) => ['enabled=true', 'port=0', 'tenant=house'].map((setting) => `${protocol}.${each}.${setting}`)),
  );
  const node = await sharedNode('runtime.shards=3', 'auth.anonymous=false', 'auth.backoff=0', ...listeners, ...settings);
  const operator = new Operator(node);
  for (const name of TENANT_NAMES) await operator.ask(TENANTS.put, { name });
  const [mqttPort, kafkaPort] = ['mqtt', 'kafka'].map((protocol) => listenerOf(node, `${protocol}.${kind}`).port);
  // A tenant is usable once it has its stream; a user of its own shows when that is so.
  for (const tenant of TENANT_NAMES) {
    if (settings.includes('auth.anonymous=true')) {
      await admitAnonymous(node, tenant);
      await eventually(tenant, () => probe(listenerOf(node, 'mqtt.tcp').port, tenant, {}));
    } else {
      await operator.ask(USER_PUT, { tenant, name: 'probe', password: 'probe' });
      await eventually(tenant, () => probe(listenerOf(node, 'mqtt.tcp').port, tenant, { username: 'probe', password: 'probe' }));
    }
  }
  for (const tenant of TENANT_NAMES) {
    const entered = {
      property: await entersByMqtt(mqttPort, credential, { properties: { userProperties: { tenant } } }),
      userName: await entersByMqtt(mqttPort, credential, { username: `${tenant}@device` }),
      clientId: await entersByMqtt(mqttPort, credential, { clientId: `${tenant}@x` }),
      kafka: await entersByKafka(kafkaPort, credential, `${tenant}@x`),
    };
    const isValid = expected.includes(tenant);
    assert.deepEqual(entered, { property: isValid, userName: isValid, clientId: isValid, kafka: isValid }, tenant);
  }
}

function probe(port: number, tenant: string, account: mqtt.IClientOptions): Promise<boolean> {
  return entersByMqtt(port, {}, { ...account, properties: { userProperties: { tenant } } });
}

function tls(...settings: readonly string[]): string[] {
  return ['mqtt', 'kafka'].flatMap((protocol) => settings.map((setting) => `${protocol}.tls.${setting}`));
}

function source(settings: object): string[] {
  return [`auth.sources=${JSON.stringify([{ name: 'outside', ...settings }])}`, 'auth.chain=users,outside'];
}

const VERIFIED = tls(`ca=${authority.path('ca.pem')}`, 'verify=required');
const KEYS = tls(`psk_file=${authority.path('psk')}`);

for (const anonymous of ['auth.anonymous=false', 'auth.anonymous=true']) {
  test(`tenant binding: a certificate that names a tenant is valid in no other (${anonymous})`, () =>
    assertValidIn(['acme'], { tls: 'named' }, ...VERIFIED, ...tls('tenant_from=o'), anonymous));

  test(`tenant binding: other certificates and pre-shared keys are valid in the listener's tenant only (${anonymous})`, async () => {
    await assertValidIn(['house'], { tls: 'unnamed' }, ...VERIFIED, ...tls('tenant_from=o'), anonymous);
    await assertValidIn(['house'], { tls: 'psk' }, ...KEYS, anonymous);
  });
}

test('tenant binding: with tenant_from = "client" a certificate is valid in any tenant', () =>
  assertValidIn(TENANT_NAMES, { tls: 'named' }, ...VERIFIED, ...tls('tenant_from=client')));

test("tenant binding: a token is valid in the listener's tenant, in those of its source, or in the one of its claim", async () => {
  const token = await new SignJWT({ tenant: 'acme' }).setProtectedHeader({ alg: 'HS256' }).setSubject('device').sign(Buffer.from(SECRET));
  const jwt = { type: 'jwt', algorithms: ['HS256'], secret: SECRET };
  await assertValidIn(['house'], { token }, ...source(jwt));
  await assertValidIn(['acme'], { token }, ...source({ ...jwt, claims: { tenant: '${tenant}' } }));
  await assertValidIn(['globex'], { token }, ...source({ ...jwt, tenants: ['globex'] }));
});

test("tenant binding: an account of a source that knows no tenants is valid in the listener's, unless the source serves all", async () => {
  const file = { type: 'password-file', path: authority.path('passwords') };
  await assertValidIn(['house'], { password: 'secret' }, ...source(file));
  await assertValidIn(TENANT_NAMES, { password: 'secret' }, ...source({ ...file, tenants: ['*'] }));
});

test('tenant binding: a source checks the tenant only if its login query has the placeholder', () => {
  const checks = (settings: object): boolean => checksTenant(AUTH_SOURCE_SCHEMA.parse({ name: 's', ...settings }));
  const cases: readonly (readonly [without: object, withTenant: object])[] = [
    [{ type: 'postgresql', database: 'd', query: '${username}', rules_query: '${tenant}' }, { query: '${tenant} ${username}' }],
    [{ type: 'mysql', database: 'd', query: '${username}' }, { query: '${tenant} ${username}' }],
    [{ type: 'redis', rules_key: '${tenant}' }, { key: '${tenant}:${username}' }],
    [{ type: 'mongodb', url: 'mongodb://db.example', database: 'd', collection: 'c' }, { filter: { of: '${tenant}' } }],
    [{ type: 'ldap', url: 'ldap://directory.example', user_dn: 'uid=${username}' }, { user_dn: 'uid=${username},ou=${tenant}' }],
    [{ type: 'http', url: 'http://auth.example', body: { user: '${username}' } }, { body: { of: '${tenant}' } }],
  ];
  for (const [without, withTenant] of cases) assert.deepEqual([checks(without), checks({ ...without, ...withTenant })], [false, true]);
});

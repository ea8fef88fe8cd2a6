import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ObjectStoreOptions } from '../../../../src/storage/objects/ports.js';
import { CredentialCache } from '../../../../src/storage/objects/s3/credentials.js';
import { storeOptions } from '../servers.js';
import { failsWith, type MockServer, mockServer, openStore, patient, read, refuseAsS3, temporaryFolder } from '../store-calls.js';

/* Every source is a file or a mock on loopback. The SDK's metadata address is a mock in each test, so a broken guard reaches only that. */

const URL_OF_STORE = 's3://bucket';
const inAnHour = (): string => new Date(Date.now() + 3_600_000).toISOString();

interface Scene {
  readonly home: string;
  readonly instance: MockServer;
  readonly sts: MockServer;
  write(file: string, text: string): void;
  cacheOf(given?: Partial<ObjectStoreOptions>): CredentialCache;
  keyOf(given?: Partial<ObjectStoreOptions>): Promise<string>;
}

async function setUp(t: TestContext): Promise<Scene> {
  const home = temporaryFolder(t);
  mkdirSync(join(home, '.aws'));
  const instance = await mockServer(t, ({ url }, response) => {
    const keys = { AccessKeyId: 'instance', SecretAccessKey: 's', Token: 't', Expiration: inAnHour() };
    response.end(url?.endsWith('/role') ? JSON.stringify(keys) : 'role');
  });
  const sts = await mockServer(t, (_, response, body) => {
    const form = new URLSearchParams(String(body));
    const action = form.get('Action');
    const keys = `<AccessKeyId>${form.get('WebIdentityToken') ?? 'assumed'}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>`;
    const credentials = `<Credentials>${keys}<SessionToken>t</SessionToken><Expiration>${inAnHour()}</Expiration></Credentials>`;
    response.end(`<${action}Response><${action}Result>${credentials}</${action}Result></${action}Response>`);
  });
  // The SDK takes these two only from the process. In the mode `auto`, its clients ask the instance for their region.
  for (const [name, value] of Object.entries({ AWS_EC2_METADATA_SERVICE_ENDPOINT: instance.endpoint, AWS_DEFAULTS_MODE: 'auto' })) {
    const before = process.env[name];
    process.env[name] = value;
    t.after(() => (before === undefined ? Reflect.deleteProperty(process.env, name) : Reflect.set(process.env, name, before)));
  }
  const cacheOf = (given: Partial<ObjectStoreOptions> = {}): CredentialCache => {
    const environment = { HOME: home, AWS_ENDPOINT_URL_STS: sts.endpoint, ...given.environment };
    return new CredentialCache(storeOptions({ ...given, url: URL_OF_STORE, environment }), 'us-east-1');
  };
  const write = (file: string, text: string): void => writeFileSync(join(home, '.aws', file), text);
  return { home, instance, sts, write, cacheOf, keyOf: async (given) => (await cacheOf(given).get(patient())).accessKeyId };
}

function profile(name: string, key: string): string {
  return `[${name}]\naws_access_key_id = ${key}\naws_secret_access_key = s\n`;
}

test('credentials: the settings come first, then the environment, then the shared files', async (t) => {
  const { write, keyOf, cacheOf } = await setUp(t);
  write('credentials', profile('default', 'file') + profile('other', 'named'));
  const environment = { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' };
  assert.equal(await keyOf({ accessKeyId: 'setting', secretAccessKey: 's', environment }), 'setting');
  assert.equal(await keyOf({ environment }), 'variable');
  assert.equal(await keyOf(), 'file');
  assert.equal(await keyOf({ environment: { ...environment, AWS_PROFILE: 'other' } }), 'named');
  await failsWith(keyOf({ environment: { AWS_PROFILE: 'typo' } }), 'credentials', /no profile "typo"/);
  assert.throws(() => cacheOf({ accessKeyId: 'alone' }), /must be set together/);
});

test('credentials: after the store rejects them, the file is read again', async (t) => {
  const { write, home } = await setUp(t);
  const { endpoint } = await mockServer(t, ({ headers }, response) =>
    headers.authorization?.includes('=new/') ? response.end(headers['x-amz-security-token']) : refuseAsS3(response, 400, 'ExpiredToken'),
  );
  const store = await openStore(t, { url: URL_OF_STORE, endpoint, environment: { HOME: home } });
  await failsWith(read(store, 'a'), 'credentials', /There are no S3 credentials/);
  write('credentials', profile('default', 'old'));
  await failsWith(read(store, 'a'), 'credentials', /ExpiredToken/);
  write('credentials', `${profile('default', 'new')}aws_session_token = session\n`);
  assert.equal(String(await read(store, 'a')), 'session');
});

test('credentials: a web identity and a role are exchanged at STS, without asking the instance', async (t) => {
  const { write, keyOf, home, sts, instance } = await setUp(t);
  const file = join(home, '.aws/token');
  const role = 'arn:aws:iam::123456789012:role/broker';
  write('token', 'web');
  write('credentials', profile('base', 'base'));
  write(
    'config',
    `[profile pod]\nrole_arn = ${role}\nweb_identity_token_file = ${file}\n[profile role]\nrole_arn = ${role}\nsource_profile = base\n`,
  );
  assert.equal(await keyOf({ environment: { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: role } }), 'web');
  assert.equal(await keyOf({ environment: { AWS_PROFILE: 'pod' } }), 'web');
  assert.equal(await keyOf({ environment: { AWS_PROFILE: 'role' } }), 'assumed');
  assert.deepEqual([sts.requests.length, instance.requests.length], [3, 0]);
});

test('credentials: those of a container are fetched once, and again when they have expired', async (t) => {
  const { cacheOf } = await setUp(t);
  const container: MockServer = await mockServer(t, ({ headers }, response) => {
    const AccessKeyId = `${headers.authorization}-${container.requests.length}`;
    response.end(JSON.stringify({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration: inAnHour() }));
  });
  const cache = cacheOf({
    environment: { AWS_CONTAINER_CREDENTIALS_FULL_URI: container.endpoint, AWS_CONTAINER_AUTHORIZATION_TOKEN: 'pod' },
  });
  const keyOf = async (): Promise<string> => (await cache.get(patient())).accessKeyId;
  assert.deepEqual([...(await Promise.all([keyOf(), keyOf()])), await keyOf()], ['pod-1', 'pod-1', 'pod-1']);
  const now = Date.now;
  t.mock.method(Date, 'now', () => now() + 2 * 3_600_000);
  assert.equal(await keyOf(), 'pod-2');
});

test('credentials: the instance is asked only if the setting allows it', async (t) => {
  const { write, keyOf, instance } = await setUp(t);
  const role = 'role_arn = arn:aws:iam::123456789012:role/broker';
  write(
    'config',
    `[profile direct]\n${role}\ncredential_source = Ec2InstanceMetadata\n[profile indirect]\n${role}\nsource_profile = direct\n`,
  );
  await failsWith(keyOf(), 'credentials', /may not be asked/);
  for (const AWS_PROFILE of ['direct', 'indirect'])
    await failsWith(keyOf({ environment: { AWS_PROFILE } }), 'credentials', /may not be asked/);
  await failsWith(keyOf({ asksInstance: true, environment: { AWS_EC2_METADATA_DISABLED: 'true' } }), 'credentials', /may not be asked/);
  assert.equal(instance.requests.length, 0);
  assert.equal(await keyOf({ asksInstance: true }), 'instance');
});

test('credentials: errors show neither a command line nor a token', async (t) => {
  const { write, keyOf } = await setUp(t);
  write('config', '[default]\ncredential_process = false hunter2\n[profile login]\nsso_session = company\n');
  assert.doesNotMatch((await failsWith(keyOf(), 'credentials', /credential_process/)).message, /hunter2/);
  await failsWith(keyOf({ environment: { AWS_PROFILE: 'login' } }), 'credentials', /interactive login/);
  const { endpoint } = await mockServer(t, (_, response) => response.end());
  const environment = { AWS_ACCESS_KEY_ID: 'k', AWS_SECRET_ACCESS_KEY: 's', AWS_SESSION_TOKEN: 'hunter2\nmore' };
  const store = await openStore(t, { url: URL_OF_STORE, endpoint, environment });
  assert.doesNotMatch((await failsWith(read(store, 'a'), 'credentials')).message, /hunter2/);
});

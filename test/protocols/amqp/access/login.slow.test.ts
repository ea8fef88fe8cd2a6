import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect, credentials } from 'amqplib';
import { SignJWT } from 'jose';
import { AMQP_USER_PUT, PERMISSION_PUT } from '../../../../src/admin/questions/amqp-access.js';
import { USER_DELETE, USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { readAmqplain, readPlain } from '../../../../src/protocols/amqp/access/credentials.js';
import { skipFileIf, withoutOpenssl } from '../../../harness/requirements.js';
import { TestAuthority } from '../../../runtime/test-authority.js';
import { KafkaClient } from '../../kafka/kafka-client.js';
import { login } from '../../kafka/users.js';
import { closeQuietly } from '../connections.js';
import { ALL, attempt, endOf, PASSWORD, Rig } from './rig.js';

skipFileIf(withoutOpenssl());

const REFUSED = /403 \(ACCESS-REFUSED\).*Login was refused using authentication mechanism/;
const NOT_OPENED = /Expected ConnectionOpenOk; got <ConnectionClose/;
const SECRET = 'of a test and of nothing else, 32 bytes';
const TOKENS = [
  `auth.sources=${JSON.stringify([{ name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret: SECRET }])}`,
  'auth.chain=users,tokens',
];

const authority = new TestAuthority('ours');
authority.issue('bound', '/O=bound/CN=device');
const WITH_TLS = ['enabled=true', 'port=0', `ca=${authority.path('ca.pem')}`, 'verify=required', 'tenant_from=o'].map(
  (each) => `amqp.tls.${each}`,
);

function open(context: TestContext, ...assignments: readonly string[]): Promise<Rig> {
  return Rig.open(context, 'node.id=amqp-login', ...WITH_TLS, ...assignments);
}

function mechanism(name: string, response: string): object {
  return { credentials: { mechanism: name, response: () => Buffer.from(response) } };
}

function tokenOf(user: string, expiresAtS: number): Promise<string> {
  return new SignJWT({}).setProtectedHeader({ alg: 'HS256' }).setSubject(user).setExpirationTime(expiresAtS).sign(Buffer.from(SECRET));
}

test('amqp login: by default guest gets in with its password, and a name that no source has checked does not', async (context) => {
  const rig = await open(context);
  const guest = rig.as('guest', '/', 'guest');
  for (const options of [{}, { credentials: credentials.amqplain('guest', 'guest') }, mechanism('ANONYMOUS', '')]) {
    const connection = await guest.classic(options);
    assert.equal(await attempt(connection, (channel) => channel.publish('', 'none', Buffer.alloc(0), { userId: 'guest' })), 'ok');
  }
  await guest.standard();
  await assert.rejects(rig.as('guest', '/', 'wrong').classic(), REFUSED);
  await assert.rejects(rig.as('stranger').classic(), REFUSED);
  await assert.rejects(rig.as('guest', 'none', 'guest').standard(), /vhost none not found/);
});

test('amqp login: guest goes with the first user, unless anonymous clients stay, and with its setting', async (context) => {
  const enter = async (...settings: readonly string[]) => {
    const rig = await open(context, ...settings);
    await rig.addUser('first');
    return await rig.as('guest', '/', 'guest').classic();
  };
  await assert.rejects(enter(), REFUSED);
  await enter('auth.anonymous=true');
  await assert.rejects(enter('auth.anonymous=false'), REFUSED);
  await assert.rejects(enter('auth.anonymous=true', 'amqp.guest=off'), REFUSED);
});

test('amqp login: guest comes in from another address only if the setting says so', async (context) => {
  const enter = async (...settings: readonly string[]): Promise<boolean> => {
    const rig = await open(context, 'amqp.tcp.proxy_protocol=v1', ...settings);
    const socket = connectTcp(rig.portOf('amqp.tcp'), '127.0.0.1');
    context.after(() => socket.destroy());
    socket.write('PROXY TCP4 192.0.2.7 127.0.0.1 50000 5672\r\nAMQP\0\0\x09\x01', 'latin1');
    await once(socket, 'data');
    const capabilities = '\x0ccapabilitiesF\0\0\0\x1f\x1cauthentication_failure_closet\x01';
    const startOk = `\0\x0a\0\x0b\0\0\0\x31${capabilities}\x05PLAIN\0\0\0\x0c\0guest\0guest\x05en_US`;
    socket.write(`\x01\0\0\0\0\0${String.fromCharCode(startOk.length)}${startOk}\xce`, 'latin1');
    const [answer] = await once(socket, 'data');
    return (answer as Buffer).readUInt16BE(9) === 30; // connection.tune
  };
  const isOpen = ['security.profile=open', 'auth.anonymous=true'];
  assert.deepEqual([await enter(...isOpen), await enter(...isOpen, 'amqp.guest=anywhere')], [false, true]);
  assert.equal(await enter('auth.anonymous=true', 'amqp.guest=anywhere'), false, 'the built-in guest is an anonymous client');
});

test("amqp login: RabbitMQ's password hashes log in over AMQP, MQTT and Kafka", async (context) => {
  const rig = await open(context);
  // The example of RabbitMQ's guide to passwords.
  await rig.addUser('documented', { '/': ALL }, { passwordHash: '$rabbitmq-sha256$kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR' });
  await rig.as('documented', '/', 'test12').classic();
  for (const digest of ['sha256', 'sha512', 'md5']) {
    const hash = Buffer.concat([Buffer.from('salt'), createHash(digest).update(`salt${PASSWORD}`).digest()]).toString('base64');
    await rig.addUser(digest, { '/': ALL }, { passwordHash: `$rabbitmq-${digest}$${hash}` });
    await rig.as(digest).classic();
    await rig.as(digest).standard();
    await assert.rejects(rig.as(digest, '/', 'wrong').classic(), REFUSED);
    assert.equal((await rig.mqtt(digest)).code, 0);
    const kafka = await KafkaClient.connect(rig.portOf('kafka.tcp'));
    context.after(() => kafka.close());
    assert.equal(await login(kafka, digest, PASSWORD), 0);
  }
  await assert.rejects(rig.addUser('short', {}, { passwordHash: '$rabbitmq-sha256$c2hvcnQ=' }), /the hash is malformed/);
});

test('amqp login: EXTERNAL takes the name of the certificate, and one that names a tenant opens no other vhost', async (context) => {
  const rig = await open(context);
  for (const vhost of ['bound', 'elsewhere']) await rig.addVhost(vhost);
  await rig.ask(USER_PUT, { tenant: 'bound', name: 'device' });
  await rig.ask(PERMISSION_PUT, { vhost: 'elsewhere', user: 'bound@device', ...ALL });
  const enter = async (vhost: string): Promise<string> => {
    const proof = { cert: authority.read('bound.pem'), key: authority.read('bound.key'), rejectUnauthorized: false };
    const connection = await connect(`amqps://127.0.0.1:${rig.portOf('amqp.tls')}/${vhost}?heartbeat=0`, {
      ...proof,
      credentials: credentials.external(),
    });
    connection.on('error', () => {});
    context.after(() => closeQuietly(connection));
    return await attempt(connection, (channel) => channel.publish('', 'none', Buffer.alloc(0), { userId: 'device' }));
  };
  assert.equal(await enter('bound'), 'ok');
  await assert.rejects(enter('elsewhere'), NOT_OPENED);
  await assert.rejects(rig.as('device').classic({ credentials: credentials.external() }), /SASL mechanism EXTERNAL is not provided/);
});

test('amqp login: a token ends the connection when it expires, unless update-secret has renewed it', async (context) => {
  const rig = await open(context, ...TOKENS);
  const inAnHour = Math.floor(Date.now() / 1000) + 3600;
  const lasting = await tokenOf('app', inAnHour);
  const [shortened, kept, confused] = await Promise.all([
    rig.as('app', '/', lasting).classic(),
    rig.as('app').classic(mechanism('OAUTHBEARER', `n,,\x01auth=Bearer ${lasting}\x01\x01`)),
    rig.as('app').classic({ credentials: credentials.plain('', lasting) }),
  ]);
  const [expiry, refusal] = [endOf(shortened), endOf(confused)];
  await kept.updateSecret(Buffer.from(await tokenOf('app', inAnHour + 1)), 'renewed');
  confused.updateSecret(Buffer.from(await tokenOf('another', inAnHour)), 'another user').catch(() => {});
  assert.match(await refusal, /530.*New secret was refused/);
  // On a slow machine the token has expired before it is checked, which ends the connection too.
  shortened.updateSecret(Buffer.from(await tokenOf('app', Math.floor(Date.now() / 1000) + 2)), 'short').catch(() => {});
  assert.match(await expiry, /credentials have expired|New secret was refused/);
  assert.equal(await attempt(kept, (channel) => channel.checkExchange('amq.direct')), 'ok');
});

test('amqp login: a ban, a new password and the deletion of the user each end its connections in other vhosts', async (context) => {
  const rig = await open(context);
  await rig.addVhost('ending');
  const changes: Readonly<Record<string, (name: string) => Promise<unknown>>> = {
    banned: (name) => rig.ban('user', name),
    'banned-there': (name) => rig.ban('user', `default@${name}`, { tenant: 'ending' }),
    changed: (name) => rig.ask(AMQP_USER_PUT, { name, password: '' }),
    deleted: (name) => rig.ask(USER_DELETE, { name }),
  };
  for (const [name, change] of Object.entries(changes)) {
    await rig.addUser(name, { ending: ALL });
    const end = endOf(await rig.as(name, 'ending').classic());
    await change(name);
    assert.match(await end, /320.*(banned|the account was changed or deleted)/, name);
    await rig.settle();
    await assert.rejects(rig.as(name, 'ending').classic(), name.startsWith('banned') ? NOT_OPENED : REFUSED);
  }
});

test('amqp login: malformed SASL messages are refused, whatever their length', () => {
  const table = Buffer.from('\x05LOGINS\0\0\0\x03ann\x08PASSWORDs\x02pw', 'latin1');
  assert.deepEqual(readAmqplain(table), { userName: 'ann', password: Buffer.from('pw') });
  for (let length = 0; length < table.length; length += 1) assert.equal(readAmqplain(table.subarray(0, length)), null, String(length));
  assert.equal(readAmqplain(Buffer.from('\x05LOGINS\xff\xff\xff\xff', 'latin1')), null);
  assert.deepEqual(readPlain(Buffer.from('ann\0ann\0pw')), { userName: 'ann', password: Buffer.from('pw') });
  for (const text of ['', 'ann', '\0ann', 'root\0ann\0pw', '\0ann\0p\0w']) assert.equal(readPlain(Buffer.from(text)), null, text);
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ConfirmChannel } from 'amqplib';
import {
  AMQP_USER_PUT,
  PERMISSION_DELETE,
  PERMISSION_LIST,
  PERMISSION_PUT,
  TOPIC_PERMISSION_PUT,
  VHOST_DELETE,
  VHOST_PUT,
} from '../../../../src/admin/questions/amqp-access.js';
import { AUDIT_LIST } from '../../../../src/admin/questions/audit.js';
import { USER_DELETE, USER_PUT } from '../../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../../src/admin/questions/mqtt-rules.js';
import { STREAM_CREATE } from '../../../../src/admin/questions/streams.js';
import { NO_QUOTAS } from '../../../../src/metadata/catalogue/resources.js';
import { ALTER_USER_SCRAM_CREDENTIALS } from '../../../../src/protocols/kafka/messages/access.js';
import { FETCH, PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { outcomeOf } from '../../../auth/operations/kafka-rows.js';
import { eventually } from '../../../resilience/deadline.js';
import { KafkaClient } from '../../kafka/kafka-client.js';
import { batchOf, fetchOf, produceOf } from '../../kafka/requests.js';
import { login } from '../../kafka/users.js';
import { ALL, attempt, endOf, HASH, PASSWORD, Rig } from './rig.js';

const EMPTY = Buffer.alloc(0);

async function kafkaOf(context: TestContext, rig: Rig, user: string): Promise<KafkaClient> {
  const kafka = await KafkaClient.connect(rig.portOf('kafka.tcp'));
  context.after(() => kafka.close());
  assert.equal(await login(kafka, user, PASSWORD), 0);
  return kafka;
}

/** The vhosts among these that the user can open. */
async function opened(rig: Rig, user: string, vhosts: readonly string[]): Promise<readonly string[]> {
  const open = (vhost: string): Promise<string[]> =>
    rig
      .as(user, vhost)
      .standard()
      .then(
        () => [vhost],
        ({ message }: Error) => (/refused|not found/.test(message) ? [] : assert.fail(message)),
      );
  return (await Promise.all(vhosts.map(open))).flat();
}

test('vhosts: queues of the same name are apart, and errors show the name of the vhost as the client wrote it', async (context) => {
  const rig = await Rig.open(context);
  const vhosts = ['/prod', 'my vhost', 'default', 'a+#$', 'größe'];
  for (const vhost of vhosts) await rig.addVhost(vhost);
  await rig.addUser('everywhere', Object.fromEntries([...vhosts, '/'].map((vhost) => [vhost, ALL])));
  const channels = await Promise.all([...vhosts, '/'].map((vhost) => rig.as('everywhere', vhost).channel()));
  for (const channel of channels) {
    await channel.assertQueue('apart');
    for (const exchange of ['amq.fanout', 'amq.topic']) await channel.bindQueue('apart', exchange, 'apart');
  }
  for (const [at, channel] of channels.entries()) {
    for (const exchange of ['', 'amq.fanout', 'amq.topic']) channel.publish(exchange, 'apart', Buffer.of(at));
    await channel.waitForConfirms();
  }
  for (const [at, channel] of channels.entries()) {
    const bodies: number[] = [];
    for (let message = await channel.get('apart'); message !== false; message = await channel.get('apart')) bodies.push(message.content[0]);
    assert.deepEqual(bodies, [at, at, at]);
  }
  for (const vhost of vhosts) {
    const text = await attempt(await rig.as('everywhere', vhost).classic(), (channel) => channel.checkQueue('none'));
    assert.equal(text, `NOT_FOUND - no queue 'none' in vhost '${vhost}'`);
  }
});

test('vhosts: a user enters its own tenant and the vhosts that it was given, and no other', async (context) => {
  const rig = await Rig.open(context);
  const vhosts = ['/', 'north', 'south'];
  for (const vhost of vhosts.slice(1)) await rig.addVhost(vhost);
  await rig.addUser('visitor', { north: ALL });
  await rig.ask(USER_PUT, { tenant: 'north', name: 'native', passwordHash: HASH });
  await rig.ask(USER_PUT, { tenant: 'south', name: 'visitor', passwordHash: HASH, isSuperuser: true });
  await rig.ask(USER_PUT, { name: 'root', passwordHash: HASH, isSuperuser: true });
  await rig.settle();
  const users = ['visitor', 'north@native', 'south@visitor', 'root'];
  assert.deepEqual(await Promise.all(users.map((user) => opened(rig, user, vhosts))), [['north'], ['north'], ['south'], ['/']]);
  await assert.rejects(rig.as('visitor', 'south').standard(), /access to vhost 'south' refused for user 'visitor'/);
  assert.notEqual((await rig.mqtt('north@visitor')).code, 0, 'a permission is no account of that tenant');

  const connection = await rig.as('visitor', 'north').classic();
  const declare = (): Promise<string> => attempt(connection, (channel) => channel.assertQueue('q'));
  const denial = (value: string) => ({ permission: 'deny', actions: ['configure-queue'], principal: { kind: 'user', value } }) as const;
  await rig.write('namesake', '*', denial('visitor'), 'north');
  await rig.settle();
  assert.equal(await declare(), 'ok', "a rule about the tenant's own user of that name is not about the visitor");
  await rig.write('visitor', '*', denial('default@visitor'), 'north');
  await rig.settle();
  assert.match(await declare(), /^ACCESS_REFUSED/);
});

test('vhosts: a later user or vhost of the same name inherits nothing', async (context) => {
  const rig = await Rig.open(context);
  await rig.ask(VHOST_PUT, { name: 'again', defaultQueueType: 'quorum' });
  await rig.addUser('heir', { again: ALL }, { tags: ['administrator'] });
  await rig.addUser('stayer', { again: ALL });
  const connection = await rig.as('stayer', 'again').classic();
  await attempt(connection, (channel) => channel.assertQueue('old'));
  const asClassic = { arguments: { 'x-queue-type': 'classic' } };
  assert.match(await attempt(connection, (channel) => channel.assertQueue('old', asClassic)), /inequivalent arg 'x-queue-type'.*quorum/);

  await rig.ask(USER_DELETE, { name: 'heir' });
  await rig.ask(USER_PUT, { name: 'heir', passwordHash: HASH });
  await rig.settle();
  assert.deepEqual(await opened(rig, 'heir', ['again']), []);

  const end = endOf(connection);
  await rig.ask(VHOST_DELETE, { name: 'again' });
  assert.match(await end, /320/);
  await rig.addVhost('again');
  assert.deepEqual(await opened(rig, 'stayer', ['again']), []);
  await rig.ask(PERMISSION_PUT, { vhost: 'again', user: 'stayer', ...ALL });
  assert.match(await attempt(await rig.as('stayer', 'again').classic(), (channel) => channel.checkQueue('old')), /^NOT_FOUND/);
});

test('permissions: each pattern gives its right, and a change reaches a client that is connected', async (context) => {
  const rig = await Rig.open(context);
  await rig.addUser('patterned', { '/': { configure: '^mine\\.', write: '^(amq\\.default|mine\\.in)$', read: '^(?!mine\\.secret)' } });
  const connection = await rig.as('patterned').classic();
  const refused = (right: string, what: string): string =>
    `ACCESS_REFUSED - ${right} access to ${what} in vhost '/' refused for user 'patterned'`;
  const cases: readonly (readonly [(channel: ConfirmChannel) => unknown, string])[] = [
    [(channel) => Promise.all(['mine.in', 'mine.secret'].map((name) => channel.assertQueue(name))), 'ok'],
    [(channel) => channel.assertQueue('theirs'), refused('configure', "queue 'theirs'")],
    [(channel) => channel.sendToQueue('mine.in', EMPTY), 'ok'],
    [(channel) => channel.publish('amq.direct', '', EMPTY), refused('write', "exchange 'amq.direct'")],
    [(channel) => channel.bindQueue('mine.in', 'amq.direct', ''), 'ok'],
    [(channel) => channel.bindQueue('mine.secret', 'amq.direct', ''), refused('write', "queue 'mine.secret'")],
    [(channel) => channel.get('mine.secret'), refused('read', "queue 'mine.secret'")],
    [(channel) => channel.checkQueue('mine.secret'), 'ok'],
    [
      (channel) => channel.sendToQueue('mine.in', EMPTY, { userId: 'other' }),
      "PRECONDITION_FAILED - user_id property set to 'other' but authenticated user was 'patterned'",
    ],
  ];
  for (const [request, expected] of cases) assert.equal(await attempt(connection, request), expected);
  await rig.ask(AMQP_USER_PUT, { name: 'patterned', tags: ['impersonator'] });
  assert.equal(await attempt(connection, (channel) => channel.sendToQueue('mine.in', EMPTY, { userId: 'other' })), 'ok');

  const channel = await connection.createConfirmChannel();
  const closed = new Promise<Error>((resolve) => channel.once('error', resolve));
  const cancelled = new Promise<void>(
    (resolve) => void channel.consume('mine.in', (message) => message === null && resolve(), { noAck: true }),
  );
  channel.sendToQueue('mine.in', EMPTY);
  await channel.waitForConfirms();
  await rig.ask(PERMISSION_DELETE, { vhost: '/', user: 'patterned' });
  await cancelled;
  channel.sendToQueue('mine.in', EMPTY);
  assert.match((await closed).message, /write access to exchange 'amq.default'/);
  assert.equal(await attempt(connection, (other) => other.checkQueue('mine.in')), refused('configure', "queue 'mine.in'"));
  await eventually('the refusal is in the audit log', async () => {
    const { items } = await rig.ask(AUDIT_LIST, { event: 'resource.refused', match: 'theirs' });
    return items.some(({ fields }) => fields.user === 'patterned');
  });
});

test('permissions: topic permissions limit routing keys, with variables that are taken literally', async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.addUser('a.b', { '/': ALL });
  const own = '^{vhost}?{username}\\.';
  await rig.ask(TOPIC_PERMISSION_PUT, { vhost: '/', user: 'a.b', exchange: 'amq.topic', write: `${own}|^{client_id}$`, read: own });
  const connection = await rig.as('a.b').classic();
  const publish = (key: string): Promise<string> => attempt(connection, (channel) => channel.publish('amq.topic', key, EMPTY));
  const bind = (key: string): Promise<string> =>
    attempt(connection, async (channel) => channel.bindQueue((await channel.assertQueue('')).queue, 'amq.topic', key));
  assert.deepEqual([await publish('a.b.x'), await bind('a.b.#')], ['ok', 'ok']);
  assert.equal(
    await publish('axb.x'),
    "ACCESS_REFUSED - write access to topic 'axb.x' in exchange 'amq.topic' in vhost '/' refused for user 'a.b'",
  );
  assert.match(await bind('#'), /^ACCESS_REFUSED - read access to topic '#'/);
  const readAll = (channel: ConfirmChannel): unknown => channel.prefetch(1).then(() => channel.consume('mqtt', () => {}));
  assert.match(await attempt(connection, readAll), /^ACCESS_REFUSED/, 'the stream of all topics is no way around it');

  const { client } = await rig.mqtt('a.b', 'sensor');
  const codes: boolean[] = [];
  for (const [at, topic] of ['a/b/x', 'sensor', 'other'].entries()) codes.push((await client.publish({ topic }, at + 1)) < 0x80);
  assert.deepEqual(codes, [true, true, false]);
  client.say({ cmd: 'subscribe', messageId: 9, subscriptions: [{ topic: '#', qos: 0 }] });
  await client.hear('suback');
  const guest = await rig.as('guest', '/', 'guest').classic();
  for (const key of ['hidden', 'a.b.shown']) await attempt(guest, (channel) => channel.publish('amq.topic', key, EMPTY));
  await client.until(() => client.publishes.length > 0, 'a message');
  assert.deepEqual(
    client.publishes.map(({ topic }) => topic),
    ['a/b/shown'],
  );
});

test('permissions: MQTT and Kafka are no way around them', async (context) => {
  const rig = await Rig.open(context);
  await rig.addVhost('only-here');
  for (const name of ['open-log', 'closed-log']) await rig.ask(STREAM_CREATE, { name, partitions: 1 });
  await rig.addUser('outsider', { 'only-here': ALL });
  await rig.addUser('reader', { '/': { configure: '', write: '', read: '^open-' } });
  await rig.addUser('insider', { '/': ALL });
  const tryAll = async (user: string): Promise<readonly boolean[]> => {
    const kafka = await kafkaOf(context, rig, user);
    const { client } = await rig.mqtt(user);
    client.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'nothing/#', qos: 0 }] });
    return [
      Number((await client.hear('suback')).granted[0]) < 0x80,
      (await client.publish({ topic: 'x' }, 2)) < 0x80,
      outcomeOf(await kafka.ask(PRODUCE, 9, produceOf('open-log', 0, batchOf('x')))) === 'done',
      outcomeOf(await kafka.ask(FETCH, 11, fetchOf('open-log', 0, 0))) === 'done',
      outcomeOf(await kafka.ask(FETCH, 11, fetchOf('closed-log', 0, 0))) === 'done',
    ];
  };
  assert.deepEqual(await tryAll('insider'), [true, true, true, true, true]);
  assert.deepEqual(await tryAll('reader'), [false, false, false, true, false]);
  assert.deepEqual(await tryAll('outsider'), [false, false, false, false, false]);
});

test('permissions: a tenant that has rules about topics is closed over AMQP until a rule or a permission opens it', async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.addVhost('ruled');
  await rig.ask(USER_PUT, { tenant: 'ruled', name: 'ann', passwordHash: HASH });
  await rig.write('topics', 'devices/#', {}, 'ruled');
  await rig.ask(PERMISSION_PUT, { vhost: 'ruled', user: 'guest', ...ALL });
  const [ann, guest] = await Promise.all([rig.as('ruled@ann', 'ruled').classic(), rig.as('guest', 'ruled', 'guest').classic()]);
  const declared = (name: string): Promise<boolean[]> =>
    Promise.all([ann, guest].map(async (connection) => (await attempt(connection, (channel) => channel.assertQueue(name))) === 'ok'));
  assert.deepEqual(await declared('q'), [false, false]);
  const topics = { vhost: 'ruled', user: 'ruled@ann', exchange: 'amq.topic', write: '', read: '' };
  await assert.rejects(rig.ask(TOPIC_PERMISSION_PUT, topics), /needs a permission/);
  await rig.write('queues', '${username}-*', { actions: ['configure-queue'] }, 'ruled');
  await rig.settle();
  assert.deepEqual(
    [await declared('ann-1'), await declared('q')],
    [
      [true, false],
      [false, false],
    ],
  );
  await rig.ask(PERMISSION_PUT, { vhost: 'ruled', user: 'ruled@ann', ...ALL });
  assert.deepEqual(await declared('q'), [true, false]);
});

test("permissions: a tenant's administrator cannot set the password of a user who reaches further", async (context) => {
  const rig = await Rig.open(context);
  await rig.addVhost('further');
  await rig.addUser('far', { further: ALL });
  await rig.addUser('chief', {}, { tags: ['administrator'] });
  await rig.addUser('near', { '/': ALL });
  await rig.ask(USER_PUT, { name: 'super', passwordHash: HASH, isSuperuser: true });
  await rig.settle();
  const names = ['far', 'chief', 'near'];
  const keys = { mechanism: 1, iterations: 4096, salt: Buffer.alloc(16, 1), saltedPassword: Buffer.alloc(32, 2) };
  const request = { deletions: [], upsertions: names.map((name) => ({ name, ...keys })) };
  const { results } = await (await kafkaOf(context, rig, 'super')).ask(ALTER_USER_SCRAM_CREDENTIALS, 0, request);
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [31, 31, 0],
  );
  await assert.rejects(rig.ask(USER_PUT, { name: 'far', passwordHash: HASH, isConfined: true }), /reach other tenants/);
  await rig.ask(USER_PUT, { name: 'near', passwordHash: HASH, isConfined: true });
});

test('permissions: pages of any size list each permission once', async (context) => {
  const rig = await Rig.open(context);
  await rig.addVhost('paged');
  await rig.addUser('paged', { '/': ALL, paged: ALL });
  const whole = (await rig.ask(PERMISSION_LIST, { limit: 1000 })).items;
  const paged: unknown[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: { readonly items: readonly unknown[]; readonly next: string | null } = await rig.ask(PERMISSION_LIST, { after, limit: 1 });
    paged.push(...page.items);
    after = page.next;
  }
  assert.deepEqual(paged, whole);
  assert.equal(whole.filter(({ user }) => user === 'paged').length, 2);
});

test('limits: connections, channels and queues are counted over all shards, also those from before the limit', async (context) => {
  const rig = await Rig.open(context);
  await rig.addVhost('small');
  await rig.addUser('counted', { small: ALL, '/': ALL });
  const user = rig.as('counted', 'small');
  const [first, second, third] = await Promise.all([user.classic(), user.classic(), user.classic()]);
  const channel = await first.createChannel();
  await rig.ask(VHOST_PUT, { name: 'small', connectionsMax: 3, queuesMax: 1 });
  await assert.rejects(user.standard(), /access to vhost 'small' refused for user 'counted': connection limit \(3\) is reached/);
  await channel.assertQueue('one');
  assert.match(await attempt(second, (other) => other.assertQueue('two')), /queue limit in vhost 'small' \(1\) is reached/);

  await rig.ask(AMQP_USER_PUT, { name: 'counted', connectionsMax: 3, channelsMax: 2 });
  await assert.rejects(rig.as('counted').standard(), /user connection limit \(3\) is reached/);
  await (await second.createChannel()).close();
  await second.createChannel();
  const end = endOf(third);
  third.createChannel().catch(() => {});
  assert.match(await end, /530.*for user 'counted' has reached the maximum allowed user limit of 2/);
  await eventually('the closed connection no longer counts', () => user.classic().then(Boolean, () => false));
});

test("limits: messages in queues use up the tenant's storage, and consuming them frees it", async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.ask(VHOST_PUT, { name: 'stored', anonymous: 'allow' });
  await rig.ask(TENANTS.put, { name: 'stored', quotas: { ...NO_QUOTAS, storageBytes: 50_000 } });
  const channel = await rig.as('guest', 'stored', 'guest').channel();
  const isTaken = (bytes: number): Promise<boolean> =>
    new Promise((resolve) => channel.sendToQueue('q', Buffer.alloc(bytes), {}, (error) => resolve(error === null)));
  await channel.assertQueue('q');
  assert.ok(await isTaken(100_000));
  await eventually('the quota is used up', async () => !(await isTaken(1)));
  await channel.purgeQueue('q');
  await eventually('there is room again', () => isTaken(1));
});

test('limits: a consumer that needs no acknowledgements keeps to the rate of deliveries, and gets the rest when that is lifted', async (context) => {
  const rig = await Rig.open(context, 'mqtt.limits.client.messages_out_per_second=1');
  const guest = rig.as('guest', '/', 'guest');
  const [publisher, consumer] = await Promise.all([guest.channel(), guest.channel()]);
  const count = 3000;
  await publisher.assertQueue('paced');
  for (let sent = 0; sent < count; sent += 1) publisher.sendToQueue('paced', EMPTY);
  await publisher.waitForConfirms();
  let received = 0;
  await consumer.consume('paced', () => (received += 1), { noAck: true });
  await eventually('the first messages have come', () => received > 0);
  for (let round = 0; round < 20; round += 1) assert.ok((await publisher.checkQueue('paced')).messageCount > count / 2);
  await Rig.open(context, 'auth.anonymous=true');
  await eventually('all messages have come', () => received === count);
});

const DEVICE = { configure: '', write: '^(amq\\.topic|granted)$', read: '^(amq\\.topic|granted)$' };
const STREAM_QUEUE = { arguments: { 'x-queue-type': 'stream' } };

test('permissions: over MQTT, the topic that names a stream needs a permission on the stream or a filter of it', async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.addUser('device', { '/': DEVICE });
  const { client } = await rig.mqtt('device');
  assert.ok((await client.publish({ topic: 'pay/roll' }, 1)) < 0x80, 'there is no such stream yet');
  client.say({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: '#', qos: 0 }] });
  await client.hear('suback');
  const channel = await (await rig.as('guest', '/', 'guest').classic()).createConfirmChannel();
  await rig.ask(STREAM_CREATE, { name: 'filtered', partitions: 1, filters: ['filtered/#'] });
  for (const queue of ['pay.roll', 'granted']) {
    await channel.assertQueue(queue, STREAM_QUEUE);
    await rig.settle();
    channel.sendToQueue(queue, EMPTY);
    await channel.waitForConfirms();
  }
  await client.until(() => client.publishes.length > 0, 'a message');
  assert.deepEqual(
    client.publishes.map(({ topic }) => topic),
    ['granted'],
  );
  const accepted: string[] = [];
  for (const [at, topic] of ['pay/roll', 'pay.roll', 'granted', 'filtered', 'filtered/1', 'plain'].entries())
    if ((await client.publish({ topic }, at + 3)) < 0x80) accepted.push(topic);
  assert.deepEqual(accepted, ['granted', 'filtered', 'filtered/1', 'plain']);
});

test('permissions: a routing key that names a stream queue reaches it only through a binding', async (context) => {
  const rig = await Rig.open(context, 'auth.anonymous=true');
  await rig.addUser('sender', { '/': DEVICE });
  const owner = await (await rig.as('guest', '/', 'guest').classic()).createChannel();
  const sender = await (await rig.as('sender').classic()).createConfirmChannel();
  await owner.assertQueue('ledger', STREAM_QUEUE);
  await rig.settle();
  sender.publish('amq.topic', 'ledger', Buffer.from('unbound'), { persistent: true });
  await sender.waitForConfirms();
  await owner.bindQueue('ledger', 'amq.topic', 'ledger');
  sender.publish('amq.topic', 'ledger', Buffer.from('bound'), { persistent: true });
  const stored: string[] = [];
  await owner.prefetch(10);
  await owner.consume('ledger', (message) => stored.push(String(message?.content)), { arguments: { 'x-stream-offset': 'first' } });
  await eventually('a message is stored', () => stored.length > 0);
  assert.deepEqual(stored, ['bound']);
});

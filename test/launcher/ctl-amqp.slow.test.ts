import assert from 'node:assert/strict';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ManagementClient, WITH_MANAGEMENT } from '../admin/amqp/management-client.js';
import { read, run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { closeQuietly, confirmChannel, connectTo } from '../protocols/amqp/connections.js';
import { eventually } from '../resilience/deadline.js';
import { ROOT } from '../source-files.js';

const SOURCE = readFileSync(join(ROOT, 'test/launcher/amqp-definitions.json'), 'utf8');
const broker = new BrokerProcess({
  settings: ['amqp.tcp.enabled=true', 'amqp.tcp.port=0', ...WITH_MANAGEMENT, 'http.enabled=true', 'http.port=0'],
});
before(() => broker.start());
after(() => broker.dispose());

const amqp = (line: string, ...more: string[]): Promise<string> => said(broker, 'amqp', ...line.split(' '), ...more);
const urlOf = (listener: string): string => broker.log.find(({ name }) => name === listener)?.url ?? '';

function fileWith(content: string | Buffer): string {
  const path = join(broker.dataPath, 'definitions.json');
  writeFileSync(path, content);
  return path;
}

test('amqp commands: a message is routed, explained, looked at and removed', async () => {
  await amqp('exchange declare events --type topic');
  assert.equal(await amqp('queue declare orders --arguments', '{"x-max-length": 9}'), 'created the queue "orders"\n');
  await amqp('queue declare empty');
  await amqp('binding add events orders order.*');
  assert.equal(await amqp('explain events order.new'), 'The message goes to the queue "orders".\n');
  assert.match(
    await amqp('explain events invoice'),
    /^No binding .*"invoice".*\nIts bindings: "order\.\*" to the queue "orders"\.\n.*dropped/,
  );
  const lost = await run(broker, 'amqp', 'publish', '-e', 'events', 'invoice', 'x');
  assert.deepEqual([lost.code, lost.out.startsWith('no queue takes')], [1, true]);
  await amqp('publish -e events order.new', 'red \u001b[31m', '--properties', '{"headers": {"n": 1}}');
  assert.match(await amqp('queue list --sort ready'), /^NAME +VHOST +TYPE +READY.*\norders +\/ +classic +1 +0 +0 .*\nempty /);
  assert.match(await amqp('queue show orders --vhost /'), /Arguments +\{.*"x-max-length":9/);
  const looked = await amqp('get orders');
  assert.match(looked, /Routing key +order\.new\nRedelivered +no\nProperties +\{"headers":\{"n":1\}\}\nPayload +red /);
  assert.ok(!looked.includes('\u001b'));
  assert.equal((await read(broker, 'amqp', 'get', 'orders', '--mode', 'remove')).messages[0].isRedelivered, true);
  assert.equal(await amqp('get orders'), 'The queue has no ready messages.\n');
  await amqp('binding remove events orders order.* --yes');
  assert.match((await run(broker, 'amqp', 'queue', 'purge', 'nothing', '--yes')).err, /RMQ-1023.*no queue 'nothing' in vhost '\/'/);
});

test('explain and metrics: a consumer that has reached its prefetch count is named as the cause', async (context) => {
  const connection = await connectTo(broker.portOf('amqp.tcp'));
  context.after(() => closeQuietly(connection));
  const channel = await confirmChannel(connection);
  await channel.assertQueue('work');
  await channel.prefetch(1);
  const [{ clientId, connection: name }] = (await read(broker, 'amqp', 'connection', 'list')).items;
  const explain = (topic: string): Promise<string> => said(broker, 'explain', '--client', clientId, '--topic', topic);
  assert.match(await explain('work'), /does not get messages.*It has no consumer on "work".*through the default exchange/s);
  assert.match(await explain('missing'), /There is no queue "missing".*refused/s);
  await channel.consume('work', () => {});
  assert.match(await explain('work'), /^The client gets messages of this topic\./);
  for (const body of ['a', 'b', 'c']) channel.sendToQueue('work', Buffer.from(body));
  await channel.waitForConfirms();
  await eventually('it holds one', async () => /wait for the client.*2 ready messages.*prefetch count/s.test(await explain('work')));
  assert.match(await amqp('consumer list --queue work'), /\nwork +\/ +amq\.ctag.* 1 +1\n/);
  const lines = ['messages_ready', 'messages_unacknowledged', 'published_total'].map(
    (metric, at) => `robustmq_amqp_queue_${metric}{tenant="default",queue="work"} ${[2, 1, 3][at]}\n`,
  );
  await eventually('the metrics have the queue', async () => {
    const text = await (await fetch(`${urlOf('http')}/metrics`)).text();
    return lines.every((line) => text.includes(line));
  });
  assert.equal(await amqp('connection close --yes --connection', name), 'closed 1 connection\n');
});

test('amqp queue move: dead letters return to their queues as they were published, and another message stops the move', async (context) => {
  const connection = await connectTo(broker.portOf('amqp.tcp'));
  context.after(() => closeQuietly(connection));
  const channel = await confirmChannel(connection);
  await channel.assertQueue('parked');
  for (const type of ['classic', 'quorum']) {
    await channel.assertQueue(type, { deadLetterExchange: '', deadLetterRoutingKey: 'parked', arguments: { 'x-queue-type': type } });
    await channel.bindQueue(type, 'amq.direct', `to ${type}`);
    channel.publish('amq.direct', `to ${type}`, Buffer.from(type), { expiration: 0, messageId: 'kept' });
  }
  await eventually('both have expired', async () => (await channel.checkQueue('parked')).messageCount === 2);
  channel.sendToQueue('parked', Buffer.from('plain'), { headers: { 'x-death': [{ queue: 'classic' }] } });
  await channel.waitForConfirms();
  const { code, out, err } = await run(broker, 'amqp', 'queue', 'move', 'parked', '--back');
  assert.deepEqual([code, out], [1, 'moved 2 messages\n']);
  assert.match(err, /^stopped with 1 left: the next message is not a dead letter/);
  for (const type of ['classic', 'quorum']) {
    const { content, fields, properties } = (await channel.get(type, { noAck: true })) || assert.fail(type);
    assert.deepEqual([`${content}`, fields.exchange, fields.routingKey, properties.messageId], [type, 'amq.direct', `to ${type}`, 'kept']);
  }
  assert.match((await run(broker, 'amqp', 'queue', 'move', 'parked', 'absent')).err, /no queue 'absent'/);
  assert.equal(await amqp('queue move parked quorum'), 'moved 1 message\n');
});

test('amqp import: a file that cannot be read changes nothing, and the message names the cause', async () => {
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    [Buffer.from(SOURCE, 'latin1'), /line 8: the file is not UTF-8/],
    [Buffer.from(SOURCE, 'utf16le'), /not UTF-8/],
    [SOURCE.replace('"limits": {}', '"limits": {},').replaceAll('\n', '\r\n'), /line 1\d: not valid JSON/],
    ['', /the file is empty/],
    [SOURCE.replace('"routing_key"', '"routingKey"'), /bindings\[0\]: "routingKey" must be written "routing_key"/],
    ['{"error": "not_authorized"}', /has none of users/],
    [SOURCE.replace('"destination_type": "queue"', '"destination_type": "list"'), /bindings\[0\]\.destination_type/],
    ['{"queues": [{"name": "q"}]}', /queues\[0\] names no vhost.*--vhost/s],
  ];
  for (const [content, message] of cases) {
    const { code, err } = await run(broker, 'amqp', 'import', fileWith(content));
    assert.equal(code, 1);
    assert.match(err, message);
  }
  assert.doesNotMatch(await amqp('vhost list'), /shop/);
});

test('amqp import: users of RabbitMQ keep their passwords and permissions, and the export has what was imported', async (context) => {
  const summary = 'imported: vhosts 2, users 2, permissions 2, parameters 2, policies 1, exchanges 2, queues 2, bindings 2\n';
  const windows = `\ufeff${SOURCE.replaceAll('\n', '\r\n')}`;
  for (const content of [Buffer.from(windows, 'utf16le'), windows, SOURCE]) assert.equal(await amqp('import', fileWith(content)), summary);
  const connection = await connectTo(broker.portOf('amqp.tcp'), { username: 'worker', password: 'work secret', vhost: '%2Fshop' });
  context.after(() => closeQuietly(connection));
  const channel = await confirmChannel(connection);
  channel.publish('events', 'order.new', Buffer.from('moved'));
  await channel.waitForConfirms();
  assert.equal((await channel.checkQueue('orders')).messageCount, 1);
  await assert.rejects(channel.get('rückläufer'), /403/);

  const path = join(broker.dataPath, 'exported.json');
  await amqp('export', path);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  const [source, exported] = [SOURCE, readFileSync(path, 'utf8')].map((text) => JSON.parse(text));
  const ofShop = (rows: readonly { vhost: string }[]): object[] => rows.filter(({ vhost }) => vhost === '/shop');
  for (const kind of ['permissions', 'policies', 'exchanges', 'bindings']) assert.deepEqual(ofShop(exported[kind]), source[kind], kind);
  assert.deepEqual(exported.parameters, source.parameters.toReversed());
  assert.deepEqual(ofShop(exported.queues), [
    { ...source.queues[0], type: 'quorum' },
    { ...source.queues[1], type: 'classic' },
  ]);
  const hashes = (users: readonly { password_hash: string }[]): string[] => users.map((user) => user.password_hash);
  assert.deepEqual(hashes(exported.users), hashes(source.users));

  const api = new ManagementClient({ managementUrl: urlOf('amqp.management') }, 'jürgen', 'old secret');
  assert.deepEqual(await api.get('/definitions'), exported);
  await api.expect(201, 'PUT', '/vhosts/copy', {});
  const single = await api.get('/definitions/%2Fshop');
  await api.expect(204, 'POST', '/definitions/copy', single);
  assert.deepEqual(await api.get('/definitions/copy'), { ...single, original_vhost_name: 'copy' });
});

test('amqp import: what cannot be imported is named, an existing queue is kept, and the rest is imported', async () => {
  const definitions = {
    parameters: [{ component: 'shovel', name: 'out', value: {} }],
    queues: [{ name: 'empty', arguments: { 'x-max-length': 1 } }, { name: 'added' }],
    bindings: [{ source: 'absent', destination: 'added', destination_type: 'queue' }],
  };
  const { code, out, err } = await run(broker, 'amqp', 'import', fileWith(JSON.stringify(definitions)), '--vhost', '/');
  assert.deepEqual([code, out], [1, 'imported: queues 1; kept: 1; failed: 2\n']);
  assert.match(
    err,
    /^kept the existing queue 'empty'.*inequivalent.*\nnot imported: shovel 'out'.*\n.*: no exchange 'absent' in vhost '\/'\n$/,
  );
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { before, test } from 'node:test';
import { AMQP_QUEUE_DECLARE } from '../../../src/admin/questions/amqp-queues.js';
import { type AmqpBroker, amqpBroker } from '../../protocols/amqp/broker.js';
import { eventually } from '../../resilience/deadline.js';
import { askOf } from '../../runtime/operations/operators/answers/consumer-rig.js';
import { type Json, ManagementClient, WITH_MANAGEMENT } from './management-client.js';

let broker: AmqpBroker;
let api: ManagementClient;

before(async () => {
  broker = await amqpBroker('node.id=management', 'auth.anonymous=true', ...WITH_MANAGEMENT);
  api = await ManagementClient.ofNewAdministrator(broker.node);
});

const namesOf = (rows: readonly Json[]): string[] => rows.map(({ name }) => name);

/** @param fields such as `name:string queue.vhost:string count:whole`. */
function expectFields(row: Json, fields: string): void {
  for (const [path, type] of fields.split(/\s+/).map((field) => field.split(':'))) {
    const value = path.split('.').reduce((above, name) => above?.[name], row);
    const isRight = type === 'whole' ? Number.isSafeInteger(value) && value >= 0 : typeof value === type && value !== null;
    assert.ok(isRight, `${path} is ${JSON.stringify(value)}, not ${type}`);
  }
}

test('management: a queue is created once, compared, shown, purged and deleted', async () => {
  const queue = { durable: 'true', arguments: { 'x-max-length': 10, 'x-queue-type': 'quorum' } };
  await api.expect(201, 'PUT', '/queues/%2F/life', queue);
  await api.expect(204, 'PUT', '/queues/%2f/life', queue);
  assert.match((await api.expect(400, 'PUT', '/queues/%2F/life', { ...queue, arguments: {} })).reason, /^inequivalent arg 'x-/);
  for (const payload of ['one', 'two']) assert.equal(await api.publish('amq.default', 'life', payload), true);
  const shown = await api.get('/queues/%2F/life');
  assert.deepEqual(
    [shown.type, shown.vhost, shown.arguments, shown.messages, shown.messages_ready, shown.consumers, shown.message_stats.publish],
    ['quorum', '/', queue.arguments, 2, 2, 0, 2],
  );
  assert.deepEqual([namesOf(await api.get('/queues//')), (await api.get('/vhosts/%2F')).messages], [['life'], 2]);
  await api.expect(400, 'DELETE', '/queues/%2F/life?if-empty=true');
  await api.expect(204, 'DELETE', '/queues/%2F/life/contents');
  assert.equal((await api.get('/queues/%2F/life')).messages, 0);
  await api.expect(204, 'DELETE', '/queues/%2F/life?if-empty=true');
  for (const method of ['GET', 'DELETE'])
    assert.deepEqual(await api.expect(404, method, '/queues/%2F/life'), { error: 'Object Not Found', reason: 'Not Found' });
});

test('management: a client redeclares what the API declared, whatever the width of its integers', async (context) => {
  const name = 'a/b %2F?ü#';
  await api.expect(201, 'PUT', `/queues/%2F/${encodeURIComponent(name)}`, { durable: true, arguments: { 'x-message-ttl': 100 } });
  const channel = await broker.channel(context);
  assert.equal((await channel.assertQueue(name, { messageTtl: 100 })).queue, name);
  await api.expect(204, 'DELETE', `/queues/%2F/${encodeURIComponent(name)}`);
});

test('management: get requeues in order, removes, rejects, truncates and encodes', async (context) => {
  await api.expect(201, 'PUT', '/queues/%2F/dead', {});
  await api.expect(201, 'PUT', '/queues/%2F/taken', { arguments: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' } });
  const properties = { content_type: 'text/plain', priority: 3, timestamp: 1700000000, headers: { a: [1, 2.5, 'x'], b: { c: true } } };
  await api.publish('amq.default', 'taken', 'first', properties);
  const channel = await broker.channel(context);
  channel.sendToQueue('taken', Buffer.of(0xff, 0, 1));
  await channel.waitForConfirms();
  await api.publish('amq.default', 'taken', 'third');
  const [first, second] = await api.take('taken', 'ack_requeue_true');
  const expected = { exchange: '', routing_key: 'taken', message_count: 2, payload_bytes: 5, payload_encoding: 'string', properties };
  assert.deepEqual(first, { ...expected, payload: 'first', redelivered: false });
  assert.deepEqual([second.payload, second.payload_encoding], ['/wAB', 'base64']);
  const [again] = await api.take('taken', 'ack_requeue_false', 1, { truncate: '2' });
  assert.deepEqual(again, { ...expected, payload: 'fi', redelivered: true });
  assert.equal((await api.take('taken', 'reject_requeue_false', 1))[0].payload, '/wAB');
  await eventually('the dead letter arrives', async () => (await api.get('/queues/%2F/dead')).messages === 1);
  assert.equal((await api.take('dead', 'ack_requeue_false'))[0].properties.headers['x-death'][0].reason, 'rejected');
  assert.equal((await api.take('taken', 'ack_requeue_false'))[0].payload, 'third');
  assert.deepEqual(await api.take('taken', 'ack_requeue_false'), []);
});

test('management: a binding is found and deleted by the key that its creation returns, as Terraform does', async () => {
  await api.expect(201, 'PUT', '/exchanges/%2F/events', { type: 'topic' });
  await api.expect(204, 'PUT', '/exchanges/%2F/events', { type: 'topic' });
  await api.expect(201, 'PUT', '/queues/%2F/bound', {});
  const path = '/bindings/%2F/e/events/q/bound';
  const bodies = [{}, { routing_key: 'a b/#.~+%' }, { routing_key: 'order.*' }, { routing_key: 'order.*', arguments: { x: 1 } }];
  const keys: string[] = [];
  for (const body of bodies) keys.push((await api.call('POST', path, body)).headers.get('location')?.split('/')[1] ?? '');
  assert.deepEqual(keys.slice(0, 3).map(decodeURIComponent), ['~', 'a+b%2F%23.%7E%2B%25', 'order.%2A']);
  assert.deepEqual([await api.publish('events', 'order.new', 'x'), await api.publish('events', 'other', 'x')], [true, false]);
  const sources = (await api.get('/queues/%2F/bound/bindings')).map(({ source }: Json) => source);
  assert.deepEqual(sources, ['', 'events', 'events', 'events', 'events']);
  for (const [at, key] of keys.entries()) {
    assert.deepEqual((await api.get(`${path}/${key}`)).arguments, bodies[at].arguments ?? {});
    await api.expect(204, 'DELETE', `${path}/${key}`);
    await api.expect(404, 'DELETE', `${path}/${key}`);
  }
  await api.expect(201, 'POST', '/bindings/%2F/e/amq.fanout/e/events', { routing_key: 'k*' });
  assert.equal((await api.get('/exchanges/%2F/events/bindings/destination'))[0].source, 'amq.fanout');
  await api.expect(401, 'DELETE', '/exchanges/%2F/amq.fanout');
  await api.expect(204, 'DELETE', '/bindings/%2F/e/amq.fanout/e/events/k*');
  await api.expect(204, 'DELETE', '/exchanges/%2F/events');
  await api.expect(404, 'POST', path, {});
});

test('management: policies and operator policies apply to a queue, and invalid ones are refused', async () => {
  await api.expect(201, 'PUT', '/queues/%2F/capped', {});
  await api.expect(201, 'PUT', '/policies/%2F/p', { pattern: '^capped$', definition: { 'max-length': 5 }, 'apply-to': 'queues' });
  await api.expect(204, 'PUT', '/policies/%2F/p', { pattern: '^capped$', definition: { 'max-length': 3 }, priority: '2' });
  await api.expect(201, 'PUT', '/operator-policies/%2F/p', { pattern: '^capped', definition: { 'max-length': 2 }, 'apply-to': 'queues' });
  const policy = { vhost: '/', name: 'p', pattern: '^capped$', 'apply-to': 'all', definition: { 'max-length': 3 }, priority: 2 };
  assert.deepEqual(await api.get('/policies'), [policy]);
  assert.deepEqual((await api.get('/parameters/operator_policy/%2F/p')).value.definition, { 'max-length': 2 });
  for (const payload of 'abcd') await api.publish('amq.default', 'capped', payload);
  const queue = await api.get('/queues/%2F/capped');
  assert.deepEqual(
    [queue.policy, queue.operator_policy, queue.effective_policy_definition, queue.messages],
    ['p', 'p', { 'max-length': 2 }, 2],
  );
  await api.expect(400, 'PUT', '/policies/%2F/bad', { pattern: '(', definition: { 'max-length': 1 } });
  await api.expect(400, 'PUT', '/policies/%2F/bad', { pattern: 'x', definition: { 'max-length': 'many' } });
  assert.equal((await api.expect(400, 'PUT', '/policies/%2F/bad', { definition: {} })).reason, 'pattern: is missing');
  for (const status of [204, 404])
    for (const root of ['policies', 'operator-policies']) await api.expect(status, 'DELETE', `/${root}/%2F/p`);
});

test('management: lists beyond one page of the shard are filtered, sorted, paged and cut to columns, as KEDA and Flower ask', async () => {
  await api.expect(201, 'PUT', '/vhosts/many', {});
  await api.call('PUT', '/permissions/many/root', { configure: '.*', write: '.*', read: '.*' });
  const names = Array.from({ length: 1100 }, (_, at) => `job-${String(at).padStart(4, '0')}`);
  for (let at = 0; at < names.length; at += 100)
    await Promise.all(names.slice(at, at + 100).map((name) => askOf(broker.node, AMQP_QUEUE_DECLARE, { tenant: 'many', name })));
  await api.publish('amq.default', 'job-1050', 'x', {}, 'many');
  assert.deepEqual(namesOf(await api.get('/queues/many')), names);
  const { items, ...counts } = await api.get('/queues/many?page=2&use_regex=true&pagination=false&name=%5EJOB-10%5B0-4%5D&page_size=30');
  assert.deepEqual(namesOf(items), names.slice(1030, 1050));
  assert.deepEqual(counts, { filtered_count: 50, item_count: 20, page: 2, page_count: 2, page_size: 30, total_count: 1100 });
  const top = await api.get('/queues/many?page=1&page_size=1&sort=messages&sort_reverse=true&columns=name,message_stats.publish');
  assert.deepEqual(top.items, [{ name: 'job-1050', message_stats: { publish: 1 } }]);
  for (const query of ['page=0', 'page=99', 'page=1&page_size=501', 'page=1&use_regex=true&name=('])
    await api.expect(400, 'GET', `/queues/many?${query}`);
  await api.expect(204, 'DELETE', '/vhosts/many');
  await api.expect(404, 'GET', '/queues/many');
});

test('management: the rate of a queue follows from two looks at it', async () => {
  await api.expect(201, 'PUT', '/queues/%2F/busy', {});
  await eventually('a rate is shown', async () => {
    await api.publish('amq.default', 'busy', 'x');
    return (await api.get('/queues/%2F/busy')).message_stats.publish_details.rate > 0;
  });
});

test('management: connections, channels and consumers have the fields that rabbitmqadmin requires, and a connection is closed', async (context) => {
  const connection = await broker.connect(context);
  const channel = await connection.createChannel();
  await channel.assertQueue('watched');
  await channel.prefetch(2);
  await channel.consume('watched', () => {}, { consumerTag: 'tag' });
  for (const payload of 'abc') await api.publish('amq.default', 'watched', payload);
  await eventually('two are held', async () => (await api.get('/queues/%2F/watched')).messages_unacknowledged === 2);
  const [consumer] = (await api.get('/queues/%2F/watched')).consumer_details;
  expectFields(
    consumer,
    `consumer_tag:string active:boolean ack_required:boolean prefetch_count:whole exclusive:boolean arguments:object consumer_timeout:whole
    queue.name:string queue.vhost:string channel_details.number:whole channel_details.name:string channel_details.node:string
    channel_details.peer_host:string channel_details.peer_port:whole channel_details.user:string`,
  );
  const name = consumer.channel_details.connection_name;
  assert.match(name, new RegExp(`^127\\.0\\.0\\.1:\\d+ -> 127\\.0\\.0\\.1:${broker.port}$`));
  const path = `/connections/${encodeURIComponent(name)}`;
  const shown = await api.get(path);
  expectFields(shown, 'name:string node:string connected_at:whole port:whole peer_port:whole channel_max:whole client_properties:object');
  assert.deepEqual([shown.user, shown.protocol, shown.channels, shown.client_properties.product], ['guest', 'AMQP 0-9-1', 1, 'amqplib']);
  const [listed] = await api.get(`${path}/channels`);
  expectFields(
    listed,
    'number:whole vhost:string state:string confirm:boolean messages_unconfirmed:whole connection_details.peer_port:whole',
  );
  assert.deepEqual([listed.prefetch_count, listed.messages_unacknowledged, listed.consumer_count], [2, 2, 1]);
  assert.equal((await api.get(`/channels/${encodeURIComponent(listed.name)}`)).consumer_details[0].consumer_tag, 'tag');
  const closed = once(connection, 'close');
  assert.equal((await api.call('DELETE', path, undefined, { 'x-reason': 'maintenance' })).status, 204);
  assert.match(String((await closed)[0]), /320.*CONNECTION_FORCED - maintenance/);
  await eventually('its messages are back', async () => (await api.get('/queues/%2F/watched')).messages_ready === 3);
  await api.expect(404, 'DELETE', path);
});

test('management: the overview and the nodes have the fields that rabbitmqadmin and exporters require', async () => {
  const overview = await api.get('/overview');
  expectFields(
    overview,
    `cluster_name:string node:string erlang_full_version:string erlang_version:string rabbitmq_version:string product_name:string
    product_version:string statistics_db_event_queue:whole churn_rates.queue_deleted:whole queue_totals.messages:whole
    queue_totals.messages_details.rate:number object_totals.consumers:whole message_stats.publish_details.rate:number`,
  );
  assert.equal(overview.object_totals.queues, (await api.get('/queues')).length);
  assert.equal(overview.listeners.find(({ protocol }: Json) => protocol === 'amqp').port, broker.port);
  expectFields(
    await api.get('/nodes/management'),
    `uptime:whole run_queue:whole processors:whole os_pid:string fd_total:whole proc_total:whole mem_limit:whole mem_alarm:boolean
    disk_free_limit:whole disk_free_alarm:boolean rates_mode:string enabled_plugins:object being_drained:boolean running:boolean`,
  );
});

test('management: health checks pass, and name what is missing', async () => {
  const passing = ['alarms', 'local-alarms', 'virtual-hosts', 'node-is-quorum-critical', 'is-in-service', 'ready-to-serve-clients'];
  for (const check of [...passing, `port-listener/${broker.port}`, 'protocol-listener/amqp091,mqtt', 'certificate-expiration/1/months'])
    assert.deepEqual(await api.get(`/health/checks/${check}`), { status: 'ok' });
  assert.deepEqual(await api.get('/aliveness-test/%2F'), { status: 'ok' });
  assert.deepEqual((await api.expect(503, 'GET', '/health/checks/protocol-listener/stomp')).missing, ['stomp']);
  assert.equal((await api.expect(503, 'GET', '/health/checks/port-listener/1')).missing, 1);
  await api.expect(400, 'GET', '/health/checks/certificate-expiration/1/eons');
});

test('management: malformed requests are refused with their cause, and change nothing', async () => {
  const message = { routing_key: 'k', payload: 'x', payload_encoding: 'string', properties: {} };
  const deep = JSON.parse(`${'{"a":'.repeat(40)}1${'}'.repeat(40)}`);
  const cases: readonly (readonly [method: string, path: string, body: unknown, reason: RegExp])[] = [
    ['PUT', '/queues/%2F/bad', '{"durable":', /not valid JSON/],
    ['PUT', '/queues/%2F/bad', Buffer.from('{"arguments":{"a":"\xe9"}}', 'latin1'), /not UTF-8/],
    ['PUT', '/queues/%2F/bad', [], /expected object/],
    ['PUT', '/queues/%2F/bad', { durable: 'yes' }, /^durable: /],
    ['PUT', '/queues/%2F/bad', { arguments: { 'x-message-ttl': 'soon' } }, /invalid arg 'x-message-ttl'/],
    ['PUT', '/queues/%2F/bad', { arguments: deep }, /32 levels/],
    ['PUT', '/queues/%2F/bad', { arguments: { ['n'.repeat(256)]: 1 } }, /longer than 255 bytes/],
    ['PUT', `/queues/%2F/${'ü'.repeat(200)}`, {}, /longer than 255 bytes/],
    ['PUT', '/queues/%2F/%ff', {}, /not a valid url/],
    ['PUT', '/exchanges/%2F/bad', { type: 'round' }, /unknown exchange type/],
    ['POST', '/exchanges/%2F/amq.direct/publish', { ...message, payload: 5 }, /^payload: /],
    ['POST', '/exchanges/%2F/amq.direct/publish', { ...message, payload: '!', payload_encoding: 'base64' }, /not base64/],
    ['POST', '/exchanges/%2F/amq.direct/publish', { ...message, properties: { priority: 256 } }, /priority must be/],
    ['POST', '/exchanges/%2F/amq.direct/publish', { ...message, properties: { expiration: 'soon' } }, /invalid expiration/],
    ['POST', '/exchanges/%2F/amq.direct/publish', { ...message, properties: { headers: { a: 'x'.repeat(2 ** 17) } } }, /are larger than/],
    ['POST', '/queues/%2F/bad/get', { count: 1, encoding: 'auto', ackmode: 'keep' }, /^ackmode: /],
    ['PUT', '/parameters/shovel/%2F/s', { value: {} }, /shovel is not supported/],
  ];
  for (const [method, path, body, reason] of cases) assert.match((await api.expect(400, method, path, body)).reason, reason);
  for (const path of ['/queues/%2F/bad', '/exchanges/%2F/bad', '/nothing']) await api.expect(404, 'GET', path);
});

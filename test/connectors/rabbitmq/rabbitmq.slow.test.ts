import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { TlsOptions } from '../../../src/connectors/options/tls.js';
import { type Target, Unavailable } from '../../../src/connectors/ports.js';
import { AmqpLink } from '../../../src/connectors/rabbitmq/amqp-link.js';
import { RABBITMQ_SINK, RABBITMQ_SOURCE } from '../../../src/connectors/rabbitmq/rabbitmq-types.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import type { OtherBroker } from '../messaging/other-broker.js';
import { DEADLINE_MS, headersOf, MemoryInlet, NOW_MS, openAt, plainBatch, refusedRows, wrongSetup } from '../messaging/port-rig.js';
import { asAdmin, drain, startOtherRabbitmq } from './other-rabbitmq.js';

skipFileIf(withoutOpenssl());

describe('rabbitmq connectors', () => {
  let server: OtherBroker;
  let url: string;
  before(async () => {
    server = await startOtherRabbitmq();
    url = `amqp://127.0.0.1:${server.port}`;
    await asAdmin(server, async (channel) => {
      for (const queue of ['routed', 'limits', 'in', 'doomed', 'flood']) await channel.assertQueue(queue);
      await channel.assertQueue('full', { maxLength: 1, arguments: { 'x-overflow': 'reject-publish' } });
      await channel.assertExchange('sites', 'topic');
      await channel.bindQueue('routed', 'sites', 'site.*');
    });
  });
  after(() => server.close());

  test('sink: publishes persistent raw messages, and refuses those without a route', async (context) => {
    const writer = await openAt(context, RABBITMQ_SINK, url, { exchange: 'sites' });
    assert.match((await writer.check())[0], /dead letter/);
    const bytes = Buffer.of(0, 255);
    const userHeaders = [
      ['h', Buffer.from('ü')],
      ['h', bytes],
      ['!', Buffer.from('x')],
    ] as const;
    const refusals = await writer.write(plainBatch([{ value: bytes, userHeaders }, { topic: 'other/v1.2' }]));
    assert.deepEqual(refusals, [{ row: 1, reason: 'the routing key "other.v1/2" reaches no queue' }]);
    const [{ content, fields, properties }] = await drain(server, 'routed');
    assert.deepEqual([content, fields.routingKey, properties.deliveryMode], [bytes, 'site.a', 2]);
    assert.deepEqual([properties.headers, properties.messageId], [{ h: ['ü', bytes], '!': 'x' }, `id-0-0-0-${NOW_MS}`]);
  });

  test('sink: refuses what AMQP or the server cannot take, and stays usable', async (context) => {
    const writer = await openAt(context, RABBITMQ_SINK, url, { queue: 'limits' });
    const header = (name: string, length: number) => ({ userHeaders: [[name, Buffer.alloc(length, 'x')] as const] });
    await assert.rejects(
      writer.write(plainBatch([{}, header('CC', 1), header('n'.repeat(256), 1), header('n', 70_000)])),
      refusedRows(1, 2, 3),
    );
    await assert.rejects(writer.write(plainBatch([{ value: Buffer.alloc(2 ** 24 + 1) }, {}])), refusedRows(0));
    assert.deepEqual(await writer.write(plainBatch([header('n', 59_000)])), []);
    assert.equal((await drain(server, 'limits')).length, 1);
  });

  test('sink: a missing queue or exchange is a wrong setup, and a full queue is an outage', async (context) => {
    const open = (options: Record<string, string>) => openAt(context, RABBITMQ_SINK, url, options);
    await assert.rejects((await open({ queue: 'missing' })).check(), wrongSetup(/NOT.FOUND/));
    await assert.rejects((await open({ queue: 'missing' })).write(plainBatch([{}])), wrongSetup(/reaches no queue/));
    await assert.rejects((await open({ exchange: 'missing' })).write(plainBatch([{}])), wrongSetup(/NOT.FOUND/));
    await assert.rejects((await open({ queue: 'full' })).write(plainBatch([{}, {}, {}])), Unavailable);
  });

  test('a server that sends more than is expected is cut off', async (context) => {
    await asAdmin(server, async (channel) => channel.sendToQueue('flood', Buffer.alloc(2 ** 21)));
    const open = async (target: Target<TlsOptions>) => Object.assign(await AmqpLink.open(target), { check: async () => [] });
    const link = await openAt(context, { options: RABBITMQ_SINK.options, open }, url, { queue: 'flood' });
    const channel = await link.openChannel();
    await assert.rejects(
      link.explained(() => channel.get('flood')),
      /more at once/,
    );
  });

  test('TLS verifies the name, and a wrong login is a wrong setup', async (context) => {
    const options = { queue: 'limits', tls_ca: server.ca };
    const secure = `amqps://localhost:${server.tlsPort}`;
    assert.deepEqual(await (await openAt(context, RABBITMQ_SINK, `${secure}/%2F`, options)).check(), []);
    await assert.rejects(openAt(context, RABBITMQ_SINK, `amqps://other.test:${server.tlsPort}`, options), wrongSetup(/altnames/));
    await assert.rejects(openAt(context, RABBITMQ_SINK, `${secure}/missing`, options), wrongSetup(/v(irtual )?host/));
    await assert.rejects(openAt(context, RABBITMQ_SINK, secure, options, { password: 'wrong' }), wrongSetup(/ACCESS.REFUSED/));
    await assert.rejects(openAt(context, RABBITMQ_SINK, secure, options, { user: '', password: '' }), wrongSetup(/needs a user/));
  });

  test('source: acknowledges only what is stored, and keeps headers and properties', async (context) => {
    const headers = { text: 'ü', table: { list: [1.5, true] }, huge: { '!': 'long', value: 2 ** 60 } };
    await asAdmin(server, async (channel) => channel.sendToQueue('in', Buffer.from('a'), { headers, messageId: 'm1' }));
    const open = () => openAt(context, RABBITMQ_SOURCE, url, { queue: 'in', to_topic: `from/\${key}` });
    const failing = await open();
    assert.deepEqual(await failing.check(), []);
    await assert.rejects(failing.run(Object.assign(new MemoryInlet(), { store: () => Promise.reject(new Error('disk')) })), /disk/);
    await failing.close();
    const inlet = new MemoryInlet();
    await inlet.during(await open(), () => inlet.until(1));
    assert.deepEqual([inlet.values, inlet.messages[0].destination.name], [['a'], 'from/in']);
    const expected = [
      'amqp-inexact=huge',
      'amqp-message-id=m1',
      'amqp-redelivered=true',
      `huge=${2 ** 60}`,
      'table={"list":[1.5,true]}',
      'text=ü',
    ];
    assert.deepEqual(headersOf(inlet.messages[0]).sort(), expected);
    assert.deepEqual(await drain(server, 'in'), []);
  });

  test('sink: a forbidden routing key is refused alone', {
    skip: !process.env.RABBITMQ_BIN && 'RABBITMQ_BIN is not set',
  }, async (context) => {
    await asAdmin(server, async (channel) => channel.bindQueue((await channel.assertQueue('guarded')).queue, 'amq.topic', '#'));
    const writer = await openAt(context, RABBITMQ_SINK, url, { exchange: 'amq.topic' });
    await assert.rejects(writer.write(plainBatch([{}, { topic: 'other' }, {}])), refusedRows(1));
    assert.deepEqual(await writer.write(plainBatch([{}])), []);
  });

  test('source: a stream is a wrong setup', { skip: !process.env.RABBITMQ_BIN && 'RABBITMQ_BIN is not set' }, async (context) => {
    await asAdmin(server, (channel) => channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } }));
    const reader = await openAt(context, RABBITMQ_SOURCE, url, { queue: 'log', to_stream: 's' });
    await assert.rejects(reader.run(new MemoryInlet()), wrongSetup(/log is a stream/));
  });

  test('source: a deleted queue is a wrong setup, and a dead server is an outage', async (context) => {
    const runUntil = async (queue: string, harm: () => Promise<unknown>): Promise<void> => {
      const inlet = new MemoryInlet();
      const reader = await openAt(context, RABBITMQ_SOURCE, url, { queue, to_stream: 's' });
      const harmed = eventually('it consumes', () => inlet.lag === 0, DEADLINE_MS).then(harm);
      await reader.run(inlet).finally(() => harmed);
    };
    await assert.rejects(
      runUntil('doomed', () => asAdmin(server, (channel) => channel.deleteQueue('doomed'))),
      wrongSetup(/doomed/),
    );
    const writer = await openAt(context, RABBITMQ_SINK, url, { queue: 'in' });
    await assert.rejects(runUntil('in', server.kill), Unavailable);
    await assert.rejects(writer.write(plainBatch([{}])), Unavailable);
    await assert.rejects(openAt(context, RABBITMQ_SINK, url, { queue: 'in' }), Unavailable);
  });
});

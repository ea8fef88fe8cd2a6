import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fieldOf, textOf } from '../../../../src/protocols/amqp/wire/fields.js';
import { FRAME } from '../../../../src/protocols/amqp/wire/frames.js';
import { bodyFrame, frameOf, HEARTBEAT, headerFrame, messageFrames, methodFrame, request, startOk } from './frames.js';
import { RawClient } from './raw-client.js';
import { brokerPort, openRaw, startRaw } from './raw-connections.js';

describe('amqp 0-9-1 connection', { concurrency: true }, () => {
  test('a client of AMQP 0-9 is served, and the broker says what it can do', async (context) => {
    const client = new RawClient(await brokerPort());
    context.after(() => void client.socket.destroy());
    client.send(Buffer.from('AMQP\x01\x01\x00\x09', 'latin1'));
    const { serverProperties, mechanisms } = await client.expect('connection.start');
    const capabilities = fieldOf(serverProperties, 'capabilities');
    assert.equal(textOf(fieldOf(serverProperties, 'product')), 'RabbitMQ');
    assert.equal(capabilities?.type === 'F' && capabilities.value.length, 9);
    assert.match(mechanisms.toString(), /\bPLAIN\b/);
    assert.deepEqual(await client.logIn(), { name: 'connection.tune', channelMax: 2047, frameMax: 131_072, heartbeat: 60 });
  });

  test('a wrong password is explained only to a client that asks for that', async (context) => {
    const [told, untold] = [await startRaw(context), await startRaw(context)];
    told.send(methodFrame(0, startOk(['authentication_failure_close'], 'wrong')));
    untold.send(methodFrame(0, startOk([], 'wrong')));
    assert.match(await told.failure(), /^connection 403 0.0 ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN. For/);
    await untold.closed;
    assert.equal(untold.unread, 0);
  });

  test('limits above those of the broker, and an unknown vhost, are refused', async (context) => {
    const cases = [
      [{ channelMax: 0 }, '10.30 NOT_ALLOWED - negotiated channel_max = 0 (no limit) is higher than the maximum allowed value (2047)'],
      [{ frameMax: 131_073 }, '10.30 NOT_ALLOWED - negotiated frame_max = 131073 is higher than the maximum allowed value (131072)'],
      [{}, '10.40 NOT_ALLOWED - vhost nowhere not found'],
    ] as const;
    for (const [tune, text] of cases) {
      const client = await startRaw(context);
      await client.logIn();
      client.send(request(0, 'connection.tune-ok', { channelMax: 1, frameMax: 8192, ...tune }));
      client.send(request(0, 'connection.open', { virtualHost: 'nowhere' }));
      assert.equal(await client.failure(), `connection 530 ${text}`);
    }
  });

  test('a long frame before the login ends the connection without waiting for its bytes', async (context) => {
    const client = await startRaw(context);
    client.send(Buffer.from('01000000002001', 'hex'));
    await client.closed;
    assert.equal(client.unread, 0);
  });

  test('each breach of the protocol closes the connection with the code and text of RabbitMQ', async (context) => {
    const publish = request(1, 'basic.publish');
    const cases: readonly [readonly Buffer[], RegExp][] = [
      [
        [Buffer.from('01000100000004005a000acf', 'hex')],
        /^501 0.0 .*type 1, all octets = <<0,90,0,10>>: {invalid_frame_end_marker,\s*207}/,
      ],
      [[Buffer.from('03000100020001', 'hex')], /^501 0.0 FRAME_ERROR - type 3, all octets = <<>>: {frame_too_large,131073,131064}/],
      [[frameOf(9, 1, Buffer.of(1))], /^501 0.0 FRAME_ERROR - type 9, all octets = <<1>>: unknown_frame/],
      [[frameOf(FRAME.heartbeat, 1, Buffer.of())], /^505 0.0 UNEXPECTED_FRAME - type 8, all octets = <<>>/],
      [[bodyFrame(0, 'a')], /^505 0.0 UNEXPECTED_FRAME - type 3/],
      [[bodyFrame(1, 'a')], /^505 0.0 UNEXPECTED_FRAME - expected method frame, got non method frame instead/],
      [[publish, bodyFrame(1, 'a')], /^505 60.40 .*expected content header for class 60, got non content header frame instead/],
      [[publish, headerFrame(1, 1), publish], /^505 60.40 .*expected content body, got non content body frame instead/],
      [[publish, headerFrame(1, 1), bodyFrame(1, 'ab')], /^501 60.40 .*content body frame exceeds remaining content size/],
      [[publish, headerFrame(1, 2 ** 40)], /^501 60.40 .*content body size 1099511627776 exceeds maximum allowed size/],
      [[request(1, 'queue.declare', { queue: '\udcff' })], /^501 \S+ FRAME_ERROR - Malformed UTF-8 in shortstr/],
      [[request(2, 'tx.select')], /^504 90.10 CHANNEL_ERROR - expected 'channel.open'/],
      [[request(1, 'channel.open')], /^504 20.10 CHANNEL_ERROR - second 'channel.open' seen/],
      [[request(0, 'tx.select')], /^504 90.10 CHANNEL_ERROR - unexpected method in connection state running/],
      [[request(1, 'tx.select-ok')], /^503 90.11 COMMAND_INVALID - unimplemented method/],
      [messageFrames(1, { immediate: true }, 'a'), /^540 60.40 NOT_IMPLEMENTED - immediate=true/],
      [[request(1, 'basic.qos', { prefetchSize: 5 })], /^540 60.10 NOT_IMPLEMENTED - prefetch_size!=0 \(5\)/],
      [[request(1, 'basic.recover')], /^540 60.110 NOT_IMPLEMENTED - requeue=false/],
      [[request(1, 'channel.flow')], /^540 20.20 NOT_IMPLEMENTED - active=false/],
    ];
    await Promise.all(
      cases.map(async ([frames, expected]) => {
        const client = await openRaw(context);
        client.send(frames);
        assert.match((await client.failure()).replace(/^connection /, ''), expected);
        client.send(request(0, 'connection.close-ok'));
        await client.closed;
      }),
    );
  });

  test('a channel beyond channel_max closes the connection', async (context) => {
    const client = await openRaw(context, { channelMax: 1 });
    client.send(request(2, 'channel.open'));
    assert.match(
      await client.failure(),
      /^connection 530 0.0 .*number of channels opened \(1\) has reached the negotiated channel_max \(1\)/,
    );
  });

  test('after a channel error late frames are ignored, and the number can be opened again at once', async (context) => {
    const client = await openRaw(context);
    client.send(request(1, 'basic.ack', { deliveryTag: 7n }), messageFrames(1, {}, 'late'), request(1, 'basic.ack', { deliveryTag: 8n }));
    assert.equal(await client.failure(), 'channel 406 60.80 PRECONDITION_FAILED - unknown delivery tag 7');
    // Both sides may close at the same time.
    await client.call(1, 'channel.close');
    client.send(request(1, 'channel.close-ok'), request(1, 'channel.open'), request(1, 'basic.get'));
    await client.expect('channel.open-ok');
    assert.equal(await client.failure(), 'channel 404 60.70 NOT_FOUND - no previously declared queue');
  });

  test('the broker sends heartbeats to a client that only sends, and drops one that has gone silent', async (context) => {
    const [without, talking] = [await openRaw(context), await openRaw(context, { heartbeat: 8 })];
    const timer = setInterval(() => talking.send(HEARTBEAT), 100);
    context.after(() => clearInterval(timer));
    const silent = await startRaw(context);
    await silent.logIn();
    silent.send(
      request(0, 'connection.tune-ok', { channelMax: 1, frameMax: 8192, heartbeat: 1 }),
      request(0, 'connection.open', { virtualHost: '/' }),
    );
    await silent.expect('connection.open-ok');
    await silent.closed;
    while (talking.heartbeats === 0 && !talking.socket.closed) await new Promise((resolve) => setTimeout(resolve, 20));
    await talking.call(1, 'channel.flow', { active: true });
    assert.equal((await without.call(1, 'access.request')).ticket, 1);
    assert.equal(without.heartbeats, 0);
  });

  test('bodies of any size are cut at frame_max, and an empty one has no frame', async (context) => {
    const client = await openRaw(context, { frameMax: 8192 });
    const queue = await client.declare();
    for (const [size, parts] of [
      [0, 0],
      [8184, 1],
      [8185, 2],
      [1_000_000, 123],
    ]) {
      const body = randomBytes(size);
      client.send(messageFrames(1, { routingKey: queue }, body, {}, 8192));
      const got = await client.get(queue, true);
      assert.ok(got.body.equals(body));
      assert.deepEqual([got.partSizes.length, Math.max(0, ...got.partSizes)], [parts, Math.min(size, 8184)]);
    }
  });

  test('bodies that interleave across channels and packets reach each of several queues whole', async (context) => {
    const client = await openRaw(context);
    await client.call(2, 'channel.open');
    await client.call(1, 'exchange.declare', { exchange: 'interleaved', type: 'fanout', autoDelete: true });
    const queues = [await client.declare(), await client.declare(), await client.declare()];
    for (const queue of queues) await client.call(1, 'queue.bind', { queue, exchange: 'interleaved' });
    const bodies = [randomBytes(300_000), randomBytes(300_000)];
    const [first, second] = bodies.map((body, at) => messageFrames(at + 1, { exchange: 'interleaved' }, body, { appId: `${at}` }, 70_000));
    const bytes = Buffer.concat(first.flatMap((frame, at) => [frame, second[at]]));
    for (let at = 0, step = 1; at < bytes.length; at += step, step = at < 120 ? 1 : 9973) {
      client.send(bytes.subarray(at, at + step));
      await nextTurn();
    }
    for (const queue of queues) {
      await client.ready(queue, 2);
      for (const got of [await client.get(queue, true), await client.get(queue, true)]) {
        assert.ok(got.body.equals(bodies[Number(got.properties.appId)]));
      }
    }
  });

  test('a publisher that leaves in the middle of a body leaves its whole messages and nothing else', async (context) => {
    const [reader, publisher] = [await openRaw(context), await openRaw(context)];
    const queue = await reader.declare();
    await reader.call(1, 'basic.consume', { queue, noAck: true });
    publisher.publish(queue, 'whole');
    publisher.send(messageFrames(1, { routingKey: queue }, 'the first half, the second half', {}, 16).slice(0, 3));
    assert.deepEqual(await reader.bodies(1), ['whole']);
    publisher.socket.end();
    await publisher.closed;
    reader.publish(queue, 'next');
    assert.deepEqual(await reader.bodies(1), ['next']);
  });

  test('a message above the size limit closes its channel alone', async (context) => {
    const client = await openRaw(context);
    client.send(messageFrames(1, {}, Buffer.alloc(2 ** 24 + 1)), request(2, 'channel.open'));
    const answers = [await client.method(), await client.method()];
    const text = 'PRECONDITION_FAILED - message size 16777217 is larger than configured max size 16777216';
    assert.deepEqual(answers.map((method) => ('replyText' in method ? method.replyText : method.name)).sort(), [text, 'channel.open-ok']);
  });

  test('names and keys of 255 bytes work, a key need not be UTF-8, and a long error is clipped', async (context) => {
    const client = await openRaw(context);
    const [queue, consumerTag, routingKey] = [`${'ä'.repeat(127)}q`, 't'.repeat(255), '\udcff'.repeat(255)];
    await client.call(1, 'exchange.declare', { exchange: queue, type: 'fanout', autoDelete: true });
    await client.call(1, 'queue.declare', { queue, exclusive: true });
    await client.call(1, 'queue.bind', { exchange: queue });
    await client.call(1, 'basic.consume', { consumerTag, noAck: true });
    client.send(messageFrames(1, { exchange: queue, routingKey }, 'a'));
    const delivery = await client.delivery();
    assert.deepEqual([delivery.consumerTag, delivery.exchange, delivery.routingKey], [consumerTag, queue, routingKey]);
    client.send(request(1, 'queue.purge', { queue: 'x'.repeat(255) }));
    assert.match(await client.failure(), /^channel 404 50.30 NOT_FOUND - no queue 'x+/);
  });

  test('requests with nowait take effect in order, and empty names stand for the last queue', async (context) => {
    const client = await openRaw(context);
    client.send(
      request(1, 'exchange.declare', { exchange: 'pipelined', type: 'direct', autoDelete: true, nowait: true }),
      request(1, 'queue.declare', { queue: 'pipelined', exclusive: true, nowait: true }),
      request(1, 'queue.bind', { exchange: 'pipelined', nowait: true }),
      messageFrames(1, { exchange: 'pipelined', routingKey: 'pipelined' }, 'purged'),
      request(1, 'queue.purge', { nowait: true }),
      messageFrames(1, { exchange: 'pipelined', routingKey: 'pipelined' }, 'kept'),
      request(1, 'basic.consume', { nowait: true }),
    );
    assert.deepEqual(await client.bodies(1), ['kept']);
  });

  test('after connection.close the requests before it are carried out, and only close-ok comes', async (context) => {
    const [client, other] = [await openRaw(context), await openRaw(context)];
    const own = await client.declare();
    client.send(request(1, 'queue.declare', { queue: 'before-close', durable: true }), request(0, 'connection.close'));
    await client.expect('connection.close-ok');
    await client.closed;
    assert.equal(client.unread, 0);
    await other.call(1, 'queue.declare', { queue: 'before-close', passive: true });
    await other.call(1, 'queue.delete');
    other.send(request(1, 'queue.declare', { queue: own, passive: true }));
    assert.match(await other.failure(), /^channel 404 /);
  });

  test('update-secret is answered', async (context) => {
    const client = await openRaw(context);
    await client.call(0, 'connection.update-secret', { newSecret: Buffer.from('guest'), reason: 'refresh' });
    await client.declare();
  });
});

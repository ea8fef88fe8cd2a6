import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signatureHeaders } from '../../../src/connectors/http/signature.js';
import { HTTP_SINK } from '../../../src/connectors/http/webhook-type.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { eventually } from '../../resilience/deadline.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { RECORD_MS, rowOf } from '../databases/driven-writer.js';
import { batchOf, openWriter, outcomeOf, receiverFor, rowsOf } from './web-writer.js';

const BATCH = batchOf(rowsOf([{ a: 1 }]));

test('webhook: any payload arrives exactly, with its topic and time, and a repeat has the same key', async (context) => {
  const receiver = await receiverFor(context);
  const open = () =>
    openWriter(context, HTTP_SINK, `http://ann:pw@hook.test:${receiver.port}/in?a=1`, { format: 'lines', 'header.X-Site': 'n' });
  const values = [Buffer.from('{\r\n"n":9007199254740993}'), Buffer.from('1},"topic":"x\n'), Buffer.of(255), null];
  const batch = batchOf(values.map((value) => rowOf({}, { value })));
  for (const sent of [batch, batch, BATCH]) await (await open()).write(sent);
  const [first, repeat, other] = receiver.requests;
  assert.deepEqual(repeat, first);
  assert.notEqual(other.headers['idempotency-key'], first.headers['idempotency-key']);
  assert.deepEqual([first.path, first.headers.authorization, first.headers['x-site']], ['/in?a=1', 'Basic YW5uOnB3', 'n']);
  const [json, ...rest] = first.body.toString().trimEnd().split('\n');
  assert.ok(json.endsWith('"payload_encoding":"json","payload":{"n":9007199254740993}}'));
  assert.deepEqual(
    rest.map((line) => JSON.parse(line)).map((item) => [item.topic, item.timestamp, item.payload_encoding, item.payload]),
    [
      ['plant/1', RECORD_MS, 'text', '1},"topic":"x\n'],
      ['plant/1', RECORD_MS, 'base64', '/w=='],
      ['plant/1', RECORD_MS, 'none', null],
    ],
  );
});

test('webhook: the signature is the one that the Python library of Standard Webhooks computes', () => {
  assert.deepEqual(signatureHeaders([Buffer.alloc(32, 7)], 'id', RECORD_MS, Buffer.from('["é"]')), {
    'webhook-id': 'id',
    'webhook-timestamp': '1700000000',
    'webhook-signature': 'v1,lvauysbqLpSIJe5wzu8rYidt9YjiasZwY+oy242ZVrM=',
  });
});

test('webhook: each status is one of the three faults, and a redirect is not followed', async (context) => {
  const receiver = await receiverFor(context);
  const writer = await openWriter(context, HTTP_SINK, `http://hook.test:${receiver.port}//only`);
  const kinds = { done: [200, 202], refused: [400, 413, 422], away: [408, 409, 429, 500, 503], setup: [301, 307, 401, 403, 404, 410, 415] };
  for (const [kind, statuses] of Object.entries(kinds)) {
    for (const status of statuses) {
      receiver.answer(status, '', { location: '/elsewhere' });
      assert.equal((await outcomeOf(writer.write(BATCH))).split(':')[0], kind, String(status));
    }
  }
  assert.ok(receiver.requests.every(({ path }) => path === '//only'));
  receiver.answer(400, '<title>400 The plain HTTP request was sent to HTTPS port</title>');
  assert.match(await outcomeOf(writer.write(BATCH)), /^setup/);
  receiver.answer(413, '', { 'retry-after': '7' });
  await assert.rejects(writer.write(BATCH), { retryAfterMs: 7000 });
  receiver.answer(503, '', { date: new Date(1000).toUTCString(), 'retry-after': new Date(61_000).toUTCString() });
  await assert.rejects(writer.write(BATCH), { retryAfterMs: 60_000 });
  receiver.respond = (_, response) => response.destroy();
  assert.match(await outcomeOf(writer.write(BATCH)), /^away/);
});

test('webhook: an endless answer is cut, an echoed secret is hidden, and closing ends a pending request', async (context) => {
  const receiver = await receiverFor(context);
  const writer = await openWriter(context, HTTP_SINK, `http://hook.test:${receiver.port}`, {
    'header.Authorization': 'Bearer t0ken',
  });
  receiver.respond = (_, response) => response.writeHead(401).write(`bad t0ken ${'x'.repeat(100_000)}`);
  assert.match(await outcomeOf(writer.write(BATCH)), /^setup: .* 401: bad \[secret\] x{1,300}\.$/);
  receiver.respond = () => undefined;
  const pending = outcomeOf(writer.write(BATCH));
  await eventually('the second request', () => receiver.requests.length === 2);
  await writer.close();
  assert.match(await pending, /^away/);
});

for (const concurrency of ['1', '3']) {
  test(`webhook: ${concurrency} at a time, single requests keep their order and go on after a rate limit`, async (context) => {
    const receiver = await receiverFor(context);
    const taken: number[] = [];
    let allowance = 0;
    receiver.respond = ({ body }, response) => {
      const status = allowance-- <= 0 ? 429 : String(body) === '1' ? 400 : 200;
      if (status === 200) taken.push(Number(body));
      response.writeHead(status).end();
    };
    const batch = batchOf([0, 1, 2, 3, 4, 5].map((offset) => rowOf(String(offset), { offset, topic: `t${offset % 2}` })));
    const attempt = async () => {
      allowance = 2;
      const options = { format: 'single', envelope: 'false', concurrency };
      return (await openWriter(context, HTTP_SINK, `http://hook.test:${receiver.port}`, options)).write(batch);
    };
    await assert.rejects(attempt(), /429/);
    await assert.rejects(attempt(), /429/);
    assert.deepEqual(
      (await attempt()).map(({ row }) => row),
      [1],
    );
    assert.deepEqual(
      taken.sort((one, other) => (one % 2) - (other % 2)),
      [0, 2, 4, 3, 5],
    );
    assert.equal(new Set(receiver.requests.map(({ headers }) => headers['idempotency-key'])).size, 6);
  });
}

test('webhook: each connect asks the allow list, also for an address', async (context) => {
  const receiver = await receiverFor(context);
  receiver.answer(200, '', { connection: 'close' });
  const asked: string[] = [];
  const resolve = async (host: string, port: number) => (asked.push(`${host}:${port}`) === 1 ? host : assert.fail('not allowed'));
  const writer = await openWriter(context, HTTP_SINK, `http://127.0.0.1:${receiver.port}`, {}, { resolve });
  await writer.write(BATCH);
  assert.equal(await outcomeOf(writer.write(BATCH)), 'setup: not allowed');
  assert.deepEqual([asked[1], receiver.requests.length], [`127.0.0.1:${receiver.port}`, 1]);
});

test('webhook: TLS verifies the name in the URL and not the address, and shows a client certificate', {
  skip: withoutOpenssl(),
}, async (context) => {
  const authority = new TestAuthority('webhooks');
  authority.issue('both', '/CN=hook.test', 'DNS:hook.test,IP:127.0.0.1');
  const [ca, cert, key] = ['ca.pem', 'both.pem', 'both.key'].map((name) => authority.read(name).toString());
  const { port } = await receiverFor(context, { ca, cert, key, requestCert: true });
  const check = async (origin: string, options = {}) =>
    outcomeOf(
      (await openWriter(context, HTTP_SINK, `${origin}:${port}`, { tls_ca: ca, tls_cert: cert, tls_key: key, ...options })).check(),
    );
  assert.equal(await check('https://hook.test'), 'done');
  assert.match(await check('https://other.test'), /^setup: .*does not match/);
  assert.match(await check('https://hook.test', { tls_ca: '' }), /^setup: .*certificate/);
  assert.equal(await check('https://other.test', { tls_verify: 'false' }), 'done');
  assert.match(await check('http://hook.test'), /^setup: .*does not use TLS/);
});

test('webhook: unknown options, reserved headers and weak keys are refused', () => {
  assert.throws(() => HTTP_SINK.options.parse({ formt: 'lines' }), /Unrecognized key.*formt/);
  assert.throws(() => HTTP_SINK.options.parse({ 'header.Host': 'x' }), /controls this header/);
  assert.throws(() => HTTP_SINK.options.parse({ 'header.X': 'a\r\nY: b' }), /one line/);
  assert.throws(() => HTTP_SINK.options.parse({ signing_secret: 'short' }), /24 bytes/);
});

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import dns from 'node:dns';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type TestContext, test } from 'node:test';
import type { ObjectStore } from '../../../../src/storage/objects/ports.js';
import { addressOf } from '../../../../src/storage/objects/s3/address.js';
import { allCallsFailWith, failsWith, mockServer, namesIn, openStore, patient, read, refuseAsS3 } from '../store-calls.js';

/* Answers that neither moto nor the real server of the tests gives. */

const KEYS = { url: 's3://bucket/p', accessKeyId: 'key', secretAccessKey: 'hunter2' };

async function storeThatAnswers(
  t: TestContext,
  answer: (request: IncomingMessage, response: ServerResponse) => unknown,
): Promise<ObjectStore> {
  return openStore(t, { ...KEYS, endpoint: (await mockServer(t, answer)).endpoint });
}

test('S3 address: the bucket is in the host for AWS, and in the path for others', () => {
  const baseOf = (bucket: string, given: Partial<Parameters<typeof addressOf>[1]>): string =>
    addressOf(bucket, { endpoint: '', region: '', environment: {}, ...given }).base;
  assert.equal(baseOf('b', {}), 'https://b.s3.us-east-1.amazonaws.com/');
  assert.equal(baseOf('b.c', { environment: { AWS_REGION: 'eu-west-1' } }), 'https://s3.eu-west-1.amazonaws.com/b.c/');
  assert.equal(baseOf('b', { region: 'cn-north-1', environment: { AWS_REGION: 'x' } }), 'https://b.s3.cn-north-1.amazonaws.com.cn/');
  const environment = { AWS_ENDPOINT_URL: 'http://all', AWS_ENDPOINT_URL_S3: 'http://s3:9000/' };
  assert.equal(baseOf('b', { environment }), 'http://s3:9000/b/');
  assert.equal(baseOf('b', { environment, endpoint: 'https://own/below' }), 'https://own/below/b/');
  assert.equal(baseOf('b_c', {}), 'https://s3.us-east-1.amazonaws.com/b_c/');
  assert.equal(baseOf('b', { addressing: 'path' }), 'https://s3.us-east-1.amazonaws.com/b/');
  assert.equal(baseOf('b', { addressing: 'virtual', environment }), 'http://b.s3:9000/');
  for (const endpoint of ['http://127.0.0.1', 'http://[::1]'])
    assert.throws(() => baseOf('b', { addressing: 'virtual', endpoint }), /host name/);
  for (const endpoint of ['host:9000', 'http://a:b@host', 'ftp://host']) assert.throws(() => baseOf('b', { endpoint }), /endpoint must/);
  assert.throws(() => baseOf('b', { region: 'a/b' }), /region must/);
});

test('S3: sends the CRC-32C of all pieces, and changes to MD5 if the vendor rejects it', async (t) => {
  const { endpoint, requests } = await mockServer(t, ({ headers }, response) =>
    headers['x-amz-checksum-crc32c'] ? refuseAsS3(response, 400, 'InvalidArgument', 'Unsupported header') : response.end(),
  );
  const store = await openStore(t, { ...KEYS, endpoint });
  for (const name of ['a', 'b']) await store.put(name, [Buffer.from('1234'), Buffer.from('56789')], patient());
  const sums = requests.map(({ headers }) => Buffer.from(String(headers['x-amz-checksum-crc32c'] ?? headers['content-md5']), 'base64'));
  const md5 = '25f9e794323b453885f5181f1b624d0b';
  assert.deepEqual(
    sums.map((sum) => sum.toString('hex')),
    ['e3069283', md5, md5],
  );
});

test('S3: creates an object at a vendor without conditional writes, whichever status its refusal has', async (t) => {
  const storeThatRefuses = (status: number, code: string) =>
    storeThatAnswers(t, ({ method, headers }, response) => {
      if (method !== 'PUT') return refuseAsS3(response, 404, 'NoSuchKey');
      return headers['if-none-match'] ? refuseAsS3(response, status, code) : response.end();
    });
  for (const status of [501, 400])
    assert.equal(await (await storeThatRefuses(status, 'NotImplemented')).create('a', Buffer.from('bytes'), patient()), true);
  await failsWith(
    (await storeThatRefuses(400, 'InvalidArgument')).create('a', Buffer.from('bytes'), patient()),
    'unavailable',
    /InvalidArgument/,
  );
});

test('S3: a clock that stays wrong is corrected only once for each call', async (t) => {
  const { endpoint, requests } = await mockServer(t, (_, response) =>
    refuseAsS3(response.setHeader('date', 'Tue, 15 Jan 2002 08:00:00 GMT'), 403, 'RequestTimeTooSkewed'),
  );
  await failsWith(read(await openStore(t, { ...KEYS, endpoint }), 'a'), 'credentials', /RequestTimeTooSkewed/);
  assert.equal(requests.length, 2);
  assert.match(String(requests[1].headers['x-amz-date']), /^20020115T/);
});

test('S3: a bucket in another region is explained', async (t) => {
  const store = await storeThatAnswers(t, (_, response) =>
    refuseAsS3(response.setHeader('x-amz-bucket-region', 'eu-west-1'), 301, 'PermanentRedirect'),
  );
  await failsWith(store.head('a', patient()), 'no-bucket', /in the region eu-west-1, not us-east-1/);
});

test('S3: a refusal is reported without the secret', async (t) => {
  const store = await storeThatAnswers(t, (_, response) => refuseAsS3(response, 403, 'AccessDenied', 'Not for hunter2 &amp; others.'));
  await allCallsFailWith(store, 'denied');
  await failsWith(read(store, 'a'), 'denied', /403 AccessDenied \(Not for \[secret\] & others\)/);
});

test('S3: the 404 of a web server does not mean that an object is missing', async (t) => {
  await allCallsFailWith(await storeThatAnswers(t, (_, response) => response.writeHead(404).end('<html>Not found')), 'unavailable');
});

test('S3: an answer that is not a complete page is not an empty list', async (t) => {
  const texts = [
    '',
    '<html></html>',
    '<ListBucketResult><Contents>',
    '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
    '<ListBucketResult><Contents><Key>p/a</Key></Contents></ListBucketResult>',
    `<ListBucketResult>${' '.repeat(5_000_000)}</ListBucketResult>`,
  ];
  const store = await storeThatAnswers(t, (_, response) => response.end(texts.pop()));
  while (texts.length > 0) await failsWith(namesIn(store, ''), 'unavailable');
});

test('S3: other bytes than those of the range are not handed on', async (t) => {
  const store = await storeThatAnswers(t, ({ url }, response) => {
    if (url?.endsWith('/shifted')) return response.writeHead(206, { 'content-range': 'bytes 0-3/10' }).end('0123');
    return response.end('0123456789');
  });
  for (const name of ['shifted', 'whole']) {
    await failsWith(store.get(name, { offset: 2, length: 4 }, assert.ifError, patient()), 'unavailable', /did not send the range/);
  }
});

test('S3: a long body is not sent to a store that refuses it, and is sent to one that ignores Expect', async (t) => {
  const { endpoint, server } = await mockServer(t, () => undefined);
  const store = await openStore(t, { ...KEYS, endpoint });
  const body = [Buffer.alloc(16 * 1024 * 1024)];
  server.once('checkContinue', (_, response) => refuseAsS3(response, 400, 'ExpiredToken'));
  await failsWith(store.put('a', body, patient()), 'credentials');
  server.once('checkContinue', (request, response) => request.resume().on('end', () => response.end()));
  await store.put('a', body, patient());
});

test('S3: a refusal that is lost in a reset of the connection is found by a short request', async (t) => {
  const { endpoint, server } = await mockServer(t, (_, response) => refuseAsS3(response, 403, 'InvalidAccessKeyId'));
  server.on('checkContinue', ({ socket }) => socket.resetAndDestroy());
  const store = await openStore(t, { ...KEYS, endpoint });
  await failsWith(store.put('a', [Buffer.alloc(2 * 1024 * 1024)], patient()), 'credentials');
});

test('S3: connections are reused, and a request ends when the store is closed', async (t) => {
  const { endpoint, requests } = await mockServer(t, ({ url }, response) => (url?.endsWith('/last') ? store.close() : response.end('x')));
  const store: ObjectStore = await openStore(t, { ...KEYS, endpoint });
  for (let round = 0; round < 20; round += 1) await read(store, 'a');
  assert.ok(new Set(requests.map(({ socket }) => socket)).size < 10);
  await failsWith(read(store, 'last'), 'unavailable');
});

test('S3: a store that refuses the bucket in the path gets it in the host name from then on', async (t) => {
  t.mock.method(dns.promises, 'lookup', async () => [{ address: '127.0.0.1', family: 4 }]);
  for (const code of ['SecondLevelDomainForbidden', 'PathStyleDomainForbidden']) {
    const server = await mockServer(t, ({ headers }, response) =>
      headers.host?.startsWith('bucket.') ? response.end() : refuseAsS3(response, 403, code),
    );
    const endpoint = server.endpoint.replace('127.0.0.1', 'localhost');
    const store = await openStore(t, { ...KEYS, endpoint });
    await store.put('a', [Buffer.from('bytes')], patient());
    await read(store, 'b');
    assert.deepEqual(
      server.requests.map(({ url }) => url),
      ['/bucket/p/a', '/p/a', '/p/b'],
    );
    await failsWith(read(await openStore(t, { ...KEYS, endpoint, addressing: 'path' }), 'a'), 'denied');
  }
});

test('S3: every write has the signed encryption headers, and no read has them', async (t) => {
  const { endpoint, requests } = await mockServer(t, ({ method }, response) =>
    method === 'PUT' ? response.end() : refuseAsS3(response, 404, 'NoSuchKey'),
  );
  const store = await openStore(t, { ...KEYS, endpoint, serverSideEncryption: 'aws:kms', kmsKeyId: 'alias/mq' });
  await store.put('a', [Buffer.from('bytes')], patient());
  await store.create('b', Buffer.from('bytes'), patient());
  await store.refusesWrongChecksum?.('c', patient());
  assert.deepEqual(
    requests.map(({ method }) => method),
    ['PUT', 'HEAD', 'GET', 'PUT', 'PUT'],
  );
  const name = 'x-amz-server-side-encryption';
  for (const { method, headers } of requests) {
    const sent = [headers[name], headers[`${name}-aws-kms-key-id`], headers.authorization?.includes(name)];
    assert.deepEqual(sent, method === 'PUT' ? ['aws:kms', 'alias/mq', true] : [undefined, undefined, false]);
  }
});

test('S3: an upload reports its progress, and arrives whole', async (t) => {
  const pieces = [3, 0, 2 ** 21 + 1, 70_000].map((length) => randomBytes(length));
  const { endpoint } = await mockServer(t, (_, response, body) => response.writeHead(body.equals(Buffer.concat(pieces)) ? 200 : 500).end());
  const store = await openStore(t, { ...KEYS, endpoint });
  const onSent = t.mock.fn();
  await store.put('a', pieces, patient(), onSent);
  assert.ok(onSent.mock.callCount() >= 16);
});

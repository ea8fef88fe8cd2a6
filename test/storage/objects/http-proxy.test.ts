import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import https from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { HttpClient } from '../../../src/storage/objects/http-client.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { makeCertificates } from '../../metadata/grpc/certificates.js';
import { failsWith, mockServer, openStore, patient, read, temporaryFolder } from './store-calls.js';

const KEYS = { url: 's3://bucket', accessKeyId: 'key', secretAccessKey: 'secret' };
const CREDENTIALS = `Basic ${Buffer.from('ann:p@ss').toString('base64')}`;
const certificates = makeCertificates();

test('proxy: a plain request goes to it with the whole URL and the credentials', async (t) => {
  const direct = await mockServer(t, (_, response) => response.end('direct'));
  const proxy = await mockServer(t, (_, response) => response.end('proxied'));
  const store = await openStore(t, { ...KEYS, endpoint: direct.endpoint, proxy: `http://ann:p%40ss@${proxy.host}` });
  assert.equal(String(await read(store, 'a')), 'proxied');
  const [{ url, headers }] = proxy.requests;
  assert.deepEqual([url, headers.host, headers['proxy-authorization']], [`${direct.endpoint}/bucket/a`, direct.host, CREDENTIALS]);
});

test("proxy: TLS goes through one tunnel, and the store's certificate is checked", { skip: withoutOpenssl() }, async (t) => {
  assert.ok(certificates !== null);
  const secure = https.createServer(certificates.server, (request, response) => {
    request.resume().on('end', () => response.end(request.headers['proxy-authorization'] ?? 'no password'));
  });
  const direct = await mockServer(t, (_, response) => response.end());
  const proxy = await mockServer(t, (_, response) => response.end());
  const tunnels: unknown[] = [];
  proxy.server.on('connect', ({ url, headers }, socket) => {
    tunnels.push([url, headers['proxy-authorization']]);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    secure.emit('connection', socket);
  });
  const options = { ...KEYS, endpoint: `https://${direct.host}`, proxy: `http://ann:p%40ss@${proxy.host}` };
  const store = await openStore(t, { ...options, authorities: String(certificates.ca) });
  await store.put('a', [Buffer.alloc(2 ** 21)], patient());
  assert.equal(String(await read(store, 'a')), 'no password');
  assert.deepEqual(tunnels, [[direct.host, CREDENTIALS]]);
  await failsWith(read(await openStore(t, options), 'a'), 'unavailable', /certificate/);
});

test('proxy: a refused tunnel to the store or to STS is reported without the password', async (t) => {
  const direct = await mockServer(t, (_, response) => response.end());
  const proxy = await mockServer(t, (_, response) => response.end());
  proxy.server.on('connect', (_, socket) => socket.on('error', () => {}).end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n'));
  const options = { url: KEYS.url, endpoint: `https://${direct.host}`, proxy: `http://ann:hunter2@${proxy.host}` };
  const refusal = /the proxy http:\/\/127\.0\.0\.1:\d+ opened no tunnel: it answered 407/;
  await failsWith(read(await openStore(t, { ...KEYS, ...options }), 'a'), 'unavailable', refusal);
  const file = join(temporaryFolder(t), 'token');
  writeFileSync(file, 'web');
  const role = 'arn:aws:iam::123456789012:role/broker';
  const environment = { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: role, AWS_ENDPOINT_URL_STS: options.endpoint };
  await failsWith(read(await openStore(t, { ...options, environment }), 'a'), 'credentials', refusal);
});

test('proxy: after its answer that a name node is down, the next name node is asked', async (t) => {
  const [down, up] = [await mockServer(t, () => {}), await mockServer(t, () => {})];
  const proxy = await mockServer(t, ({ headers }, response) => response.writeHead(headers.host === up.host ? 200 : 503).end('bytes'));
  const store = await openStore(t, { url: `webhdfs://${down.host},${up.host}/store`, proxy: proxy.endpoint });
  await failsWith(read(store, 'a'), 'unavailable');
  assert.equal(String(await read(store, 'a')), 'bytes');
});

test('proxy: a read ends at its deadline if the store behind an open tunnel is silent', async (t) => {
  const direct = await mockServer(t, () => {});
  const proxy = await mockServer(t, () => {});
  const closed = Promise.withResolvers();
  proxy.server.on('connect', (_, socket) =>
    socket
      .resume()
      .on('end', closed.resolve)
      .on('end', () => socket.end())
      .write('HTTP/1.1 200 OK\r\n\r\n'),
  );
  const client = new HttpClient('', undefined, proxy.endpoint);
  t.after(() => client.close());
  const request = { method: 'GET', url: new URL(`https://${direct.host}/a`), headers: {} } as const;
  await assert.rejects(client.send(request, AbortSignal.timeout(300)));
  await closed.promise;
});

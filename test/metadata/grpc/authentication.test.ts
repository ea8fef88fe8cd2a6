import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type ChannelCredentials, credentials, status } from '@grpc/grpc-js';
import { AssertionFailure } from '../../../src/base/assert.js';
import { BrokerError } from '../../../src/base/errors.js';
import { CatalogueClient } from '../../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { ClusterService as cluster } from '../../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { StreamsService as streams } from '../../../src/metadata/grpc/generated/robustmq/v1/streams.js';
import { GrpcServer } from '../../../src/metadata/grpc/server.js';
import { makeCertificates } from './certificates.js';
import { openClient } from './public-client.js';
import { answerOf, call, endOf, failureOf, metadataOf } from './raw-calls.js';
import { StubAccess, serverOptions, startStub } from './stub-access.js';

const TOKEN = 'correct-horse-battery-staple';

test('authentication: calls without the token or with another are refused', async (context) => {
  const { address } = await startStub(context, { token: TOKEN });
  const client = openClient(context, address, null);
  for (const token of [undefined, '', 'wrong', `${TOKEN}x`, TOKEN.slice(1)]) {
    const refused = await failureOf(client, cluster.status, {}, token === undefined ? {} : { token });
    assert.equal(refused.status, status.UNAUTHENTICATED);
    assert.equal(refused.code, 'RMQ-1032');
    assert.match(refused.details, /send "authorization: Bearer TOKEN" .*metadata\.token.*data_path\/secrets\/grpc-token/);
  }
  await answerOf(client, cluster.status, {}, { token: TOKEN });

  const watch = client.watch({ kinds: [], tenant: '', startRevision: undefined });
  watch.on('data', () => assert.fail('a stranger is told something'));
  assert.equal((await endOf(watch)).status, status.UNAUTHENTICATED);
});

test('authentication: a call that a proxy has forwarded needs a token, and is never taken for a local node', async (context) => {
  const asIs = (bytes: Buffer): Buffer => bytes;
  const codecs = { requestSerialize: asIs, requestDeserialize: asIs, responseSerialize: asIs, responseDeserialize: asIs };
  const echo = { path: '/robustmq.internal.Echo/Echo', requestStream: false, responseStream: false, ...codecs };
  const implementation = { echo: (_call: unknown, done: (error: null, answer: Buffer) => void): void => done(null, Buffer.alloc(0)) };
  const offers = [{ definition: { echo }, implementation, messageBytesMax: 1024 }];
  const client = openClient(context, (await startStub(context, { token: TOKEN, offers })).address, null);
  for (const token of ['', TOKEN]) {
    const codeOf = (path: string, header: string): Promise<status> => {
      const metadata = metadataOf(token);
      metadata.set(header, '203.0.113.7');
      return new Promise((resolve) =>
        client.makeUnaryRequest(path, asIs, asIs, Buffer.alloc(0), metadata, (error) => resolve(error?.code ?? status.OK)),
      );
    };
    assert.equal(await codeOf(cluster.status.path, 'x-other'), token === '' ? status.UNAUTHENTICATED : status.OK);
    assert.equal(await codeOf(echo.path, 'x-other'), status.OK);
    for (const header of ['x-forwarded-for', 'x-real-ip', 'forwarded']) {
      assert.equal(await codeOf(cluster.status.path, header), token === '' ? status.UNAUTHENTICATED : status.OK);
      assert.equal(await codeOf(echo.path, header), status.UNAUTHENTICATED);
      assert.equal(await codeOf('/grpc.health.v1.Health/Check', header), status.OK);
    }
  }
});

test('authentication: every method of the .proto files is for the token alone', async (context) => {
  const { address } = await startStub(context, { token: TOKEN });
  const client = openClient(context, address, null);
  const folder = new URL('../../../../src/metadata/grpc/proto/robustmq/v1/', import.meta.url);
  const paths = readdirSync(folder).flatMap((name) => {
    const text = readFileSync(new URL(name, folder), 'utf8');
    const offer = /^service (\w+)/m.exec(text)?.[1];
    return [...text.matchAll(/^\s*rpc (\w+)/gm)].map(([, method]) => `/robustmq.v1.${offer}/${method}`);
  });
  assert.ok(paths.length > 40, `${paths.length}`);
  const asIs = (bytes: Buffer): Buffer => bytes;
  const ended = await Promise.all(
    paths.map((path) => {
      const stream = client.makeBidiStreamRequest(path, asIs, asIs);
      stream.on('data', () => assert.fail(`${path} answers a stranger`)).end(Buffer.alloc(0));
      return endOf(stream);
    }),
  );
  assert.deepEqual(
    paths.filter((_, index) => ended[index].status !== status.UNAUTHENTICATED),
    [],
  );
});

test('authentication: what else the port offers looks after itself', async (context) => {
  const identity = (bytes: Buffer): Buffer => bytes;
  const echo = {
    path: '/robustmq.internal.Echo/Echo',
    requestStream: false,
    responseStream: false,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  } as const;
  const implementation = {
    echo: (request: { readonly request: Buffer }, done: (error: null, answer: Buffer) => void): void => done(null, request.request),
  };
  const messageBytesMax = 8 * 1024 * 1024;
  const offers = [{ definition: { echo }, implementation, messageBytesMax }];
  const { address } = await startStub(context, { token: TOKEN, offers });
  const client = openClient(context, address, null);
  const { answer } = await call(client, echo, Buffer.from('hello'));
  assert.equal(answer?.toString(), 'hello');
  const large = await call(client, echo, Buffer.alloc(5 * 1024 * 1024));
  assert.equal(large.failed?.status, status.RESOURCE_EXHAUSTED, 'the client does not take so much, but the node did');
});

/** gRPC sends the dialled host as the TLS server name, which cannot be an IP address. */
function byName(address: string): string {
  return address.replace('127.0.0.1', 'localhost');
}

test('authentication: a call needs both the token and a certificate of our authority', async (context) => {
  const certificates = makeCertificates();
  if (certificates === null) {
    context.skip('openssl is not here');
    return;
  }
  const { ca, server, client: own, stranger } = certificates;
  const { address } = await startStub(context, { tls: { ...server, ca }, token: TOKEN });
  const ask = async (channel: ChannelCredentials, token = '') => {
    const client = new CatalogueClient(byName(address), channel);
    context.after(() => client.close());
    return call(client, cluster.status, {}, { deadlineMs: 5000, ...(token === '' ? {} : { token }) });
  };
  const certified = credentials.createSsl(ca, own.key, own.cert);
  assert.equal((await ask(certified, TOKEN)).failed, null);
  for (const token of ['', 'wrong']) assert.equal((await ask(certified, token)).failed?.status, status.UNAUTHENTICATED);
  for (const channel of [credentials.createSsl(ca, stranger.key, stranger.cert), credentials.createSsl(ca)]) {
    assert.equal((await ask(channel)).failed?.status, status.UNAUTHENTICATED);
    assert.equal((await ask(channel, 'wrong')).failed?.status, status.UNAUTHENTICATED);
    assert.equal((await ask(channel, TOKEN)).failed?.status, status.UNAUTHENTICATED);
  }
  assert.equal((await ask(credentials.createInsecure(), TOKEN)).failed?.status, status.UNAVAILABLE);
});

test('authentication: with a certificate of the node alone clients show the token', async (context) => {
  const certificates = makeCertificates();
  if (certificates === null) {
    context.skip('openssl is not here');
    return;
  }
  const { address } = await startStub(context, { tls: { ...certificates.server, ca: null }, token: TOKEN });
  const client = new CatalogueClient(byName(address), credentials.createSsl(certificates.ca));
  context.after(() => client.close());
  assert.equal((await failureOf(client, cluster.status, {})).status, status.UNAUTHENTICATED);
  await answerOf(client, cluster.status, {}, { token: TOKEN });
});

test('authentication: a port without a token does not open', async () => {
  await assert.rejects(GrpcServer.start({ ...serverOptions(new StubAccess()), token: '' }), AssertionFailure);
});

test('grpc server: until the catalogue is there only the verbs of the cluster are served', async (context) => {
  const server = await GrpcServer.start(serverOptions(new StubAccess()));
  context.after(() => server.stop(0));
  const client = openClient(context, `127.0.0.1:${server.port}`);
  await answerOf(client, cluster.status, {});
  const list = { tenant: '', prefix: '', pageSize: 0, pageToken: '' };
  const refused = await failureOf(client, streams.list, list);
  assert.equal(refused.status, status.UNAVAILABLE);
  const watch = client.watch({ kinds: [], tenant: '', startRevision: undefined });
  watch.on('data', () => assert.fail('it is told what may not be all'));
  assert.equal((await endOf(watch)).status, status.UNAVAILABLE);
  server.setServing(true);
  await answerOf(client, streams.list, list);
});

test('grpc server: a port that is taken is an error with a code', async (context) => {
  const { server } = await startStub(context);
  await assert.rejects(GrpcServer.start({ ...serverOptions(new StubAccess()), port: server.port }), (error) => {
    assert.ok(error instanceof BrokerError);
    assert.equal(error.code, 'RMQ-1003');
    return true;
  });
});

test('authentication: unfinished requests without the token are refused at once, and few of them stay open as health checks', async (context) => {
  const { address } = await startStub(context, { token: TOKEN });
  const client = openClient(context, address, null);
  const asIs = (bytes: Buffer): Buffer => bytes;
  const begin = (path: string) => client.makeBidiStreamRequest(path, asIs, asIs).resume();
  assert.equal((await endOf(begin(cluster.status.path))).status, status.UNAUTHENTICATED);
  const checks = Array.from({ length: 17 }, () => begin('/grpc.health.v1.Health/Check'));
  const [oldest, ...others] = checks.map((check) => endOf(check));
  assert.equal((await oldest).status, status.RESOURCE_EXHAUSTED);
  for (const check of checks.slice(1)) check.end(Buffer.from([0x0a, 0xff]));
  for (const malformed of others) assert.equal((await malformed).status, status.INVALID_ARGUMENT);
});

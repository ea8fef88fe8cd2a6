import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { LOGIN_MS_MAX } from '../../../src/base/before-login.js';
import { ClusterService as cluster } from '../../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { eventually } from '../../resilience/deadline.js';
import { makeCertificates } from './certificates.js';
import { startStub } from './stub-access.js';

const TOKEN = 'correct-horse-battery-staple';
const HEALTH = '/grpc.health.v1.Health/Check';
const EMPTY_MESSAGE = Buffer.alloc(5);

/** A gRPC client would hide a closed connection by opening another. @returns whether the call got an answer. */
async function isAnswered(session: ClientHttp2Session, path: string, token = ''): Promise<boolean> {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', authorization: `Bearer ${token}`.trim() };
  return (await session.request(headers).end(EMPTY_MESSAGE).toArray()).length > 0;
}

async function openSilent(t: TestContext, port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  t.after(() => void socket.destroy());
  await once(socket.resume(), 'connect');
  return socket;
}

for (const scheme of ['http', 'https'])
  test(`grpc connections: over ${scheme}, those without a login end at the limit and at the deadline, and others stay`, async (t) => {
    const certificates = scheme === 'https' ? makeCertificates() : undefined;
    if (certificates === null) return t.skip('openssl is not installed');
    let nowMs = 0;
    const { server, address } = await startStub(t, {
      token: TOKEN,
      tls: certificates === undefined ? null : { ...certificates.server, ca: null },
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
      connectionsMax: 4,
    });
    const open = (): ClientHttp2Session => {
      const session = connectHttp2(`${scheme}://${address}`, { ca: certificates?.ca }).on('error', () => {});
      t.after(() => session.destroy());
      return session;
    };
    const admin = open();
    assert.equal(await isAnswered(admin, cluster.status.path, TOKEN), true);
    const oldest = await openSilent(t, server.port);
    const silent = await openSilent(t, server.port);
    const refused = open();
    assert.equal(await isAnswered(refused, cluster.status.path, 'wrong'), false);
    const probe = open();
    assert.equal(await isAnswered(probe, HEALTH), true);
    await eventually('the oldest connection without a login makes room', () => oldest.destroyed);
    assert.deepEqual([silent.destroyed, refused.destroyed], [false, false]);

    nowMs = LOGIN_MS_MAX;
    await eventually('the deadline closes the others', () => silent.destroyed && refused.destroyed);
    assert.equal(await isAnswered(admin, cluster.status.path, TOKEN), true);
    assert.equal(await isAnswered(probe, HEALTH), true);
  });

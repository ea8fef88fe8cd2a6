import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, isIP } from 'node:net';
import { type TestContext, test } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import { Channels } from '../../../src/metadata/client/channels.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { makeCertificates } from './certificates.js';

/** The certificates are for localhost and 127.0.0.1. */
const certificates = makeCertificates();
const options = { skip: withoutOpenssl() };

/** Calls a server at this address. @returns the server name of the handshake, or the client's error if it refused the certificate. */
async function dial(context: TestContext, host: string, peerName?: string): Promise<string> {
  assert.ok(certificates !== null);
  const server = createSecureServer(certificates.server).listen(0, host);
  await once(server, 'listening');
  const client = new Channels({ ca: certificates.ca, peerName, own: null }).open(`${host}:${(server.address() as AddressInfo).port}`, {
    'grpc.enable_http_proxy': 0,
  });
  context.after(() => {
    client.close();
    server.close();
  });
  return new Promise((resolve) => {
    server.on('request', (request, response) => {
      resolve(`name ${Reflect.get(request.socket, 'servername')}`);
      response.end();
    });
    const same = (bytes: Buffer): Buffer => bytes;
    client.makeUnaryRequest('/test/Call', same, same, Buffer.of(), (error) => resolve(`error ${error?.message}`));
  });
}

test('channels: an IP address is not sent as the TLS server name', options, async (context) => {
  const [outcome, serverName] = (await dial(context, '127.0.0.1')).split(' ');
  assert.deepEqual([outcome, isIP(serverName)], ['name', 0]);
});

test('channels: a certificate must have the address that was dialled, or the peer name', options, async (context) => {
  assert.match(await dial(context, '127.0.0.2'), /^error .*127\.0\.0\.2 is not in the cert's list/);
  assert.match(await dial(context, '127.0.0.2', 'other.test'), /^error .*other\.test/);
  assert.match(await dial(context, '127.0.0.2', 'localhost'), /^name /);
});

test('channels: the TLS context of an address is reused, until 256 addresses fill the cache', options, (context) => {
  assert.ok(certificates !== null);
  const channels = new Channels({ ca: certificates.ca, own: null });
  const { mock } = context.mock.method(credentials, 'createSsl');
  // A channel does not connect before its first call.
  const open = (number: number): void => channels.open(`127.1.${number >> 8}.${number & 255}:1`, {}).close();
  for (const number of [0, 1, 0, 1]) open(number);
  assert.equal(mock.callCount(), 2);
  for (let number = 2; number <= 256; number += 1) open(number);
  open(0);
  assert.equal(mock.callCount(), 258);
});

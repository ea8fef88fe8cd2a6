import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HOST_LOOKUPS } from '../../../src/base/host-lookups.js';
import { KINDS, type Kind, MockServer, settingsOf } from './mock-servers.js';
import { factsOf, openGuarded } from './real-server.js';

/** A ClientHello, RFC 8446 §4.1.2, begins the first flight. */
const HANDSHAKE = 0x16;

test('sources: a proxy that finds servers by their names hears the name of the one that is wanted', async (context) => {
  const hosts: readonly (readonly [Kind, (port: number) => object])[] = [
    ['redis', () => ({ host: 'localhost', tls: { enabled: true } })],
    ['ldap', (port) => ({ url: `ldaps://localhost:${port}` })],
    ['http', (port) => ({ url: `https://localhost:${port}/` })],
    ['mongodb', (port) => ({ url: `mongodb://localhost:${port}/?directConnection=true`, tls: { enabled: true } })],
  ];
  for (const [kind, at] of hosts) {
    const heard: Buffer[] = [];
    const server = await MockServer.open(context, {
      answer: (bytes) => {
        heard.push(bytes);
        return Buffer.from('no'); // Which is no TLS: the client goes.
      },
    });
    const source = await openGuarded(context, { ...settingsOf(kind, server.port), ...at(server.port), timeout: 1000 });
    assert.equal((await source.judge(factsOf('alice', 'pw'))).kind, 'failed');
    assert.deepEqual([heard[0]?.[0], heard[0]?.includes('localhost')], [HANDSHAKE, true], kind);
  }
});

test('sources: each kind uses the shared look-ups, which outlive the timeout of a login', async (context) => {
  const lookups = context.mock.method(HOST_LOOKUPS, 'addressesOf', async () => [{ address: '127.0.0.1', family: 4 }]);
  for (const kind of KINDS) {
    lookups.mock.resetCalls();
    const server = await MockServer.open(context, kind);
    const named = JSON.parse(JSON.stringify(settingsOf(kind, server.port)).replaceAll('127.0.0.1', 'localhost'));
    const source = await openGuarded(context, { ...named, ...('url' in named ? {} : { host: 'localhost' }), timeout: 20_000 });
    assert.notEqual((await source.judge(factsOf('alice', 'pw'))).kind, 'failed', kind);
    assert.ok(lookups.mock.callCount() > 0, kind);
  }
});

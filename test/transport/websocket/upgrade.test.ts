import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LISTENER_SCHEMAS } from '../../../src/settings/listener-schema.js';
import { NOBODY } from '../../../src/transport/carried-connections.js';
import { answerUpgrade, type UpgradeSettings, upgradeRulesOf } from '../../../src/transport/websocket/upgrade.js';

const HEAD =
  'GET /mqtt HTTP/1.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n' +
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n';
const PROXIED = { behind_proxy: true, proxy_trusted: ['127.0.0.1', '10.0.0.0/8'] };

function answer(head: string, settings: Partial<UpgradeSettings> = {}, address = '127.0.0.1') {
  const refusals: string[] = [];
  const rules = upgradeRulesOf(LISTENER_SCHEMAS.ws.parse(settings), (cause, from) => refusals.push(`${from} ${cause}`));
  const { response, peer } = answerUpgrade(`${head}\r\n`, { ...rules, machineName: 'workshop' }, { ...NOBODY, address });
  const status = Number(response.split(' ')[1]);
  assert.equal(peer !== null, status === 101);
  return { status, response, peer, refusals };
}

function standingOf(origin: string, origins: readonly string[] = [], host = '127.0.0.1:8083'): string | number {
  const { status, peer } = answer(`${HEAD}Host: ${host}\r\nOrigin: ${origin}\r\n`, { origins });
  if (peer === null) return status;
  return peer.foreignOrigin === undefined ? 'trusted' : 'foreign';
}

test('upgrade: the example key of RFC 6455 gets its answer', () => {
  assert.equal(
    answer(HEAD).response,
    'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
      'Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n',
  );
});

test('upgrade: the path of the listener and / are served', () => {
  const statusOf = (target: string): number => answer(HEAD.replace('/mqtt', target), { path: '/a/b/' }).status;
  for (const target of ['/', '/?x=/y', '/a/b', '/a/b/?x', 'http://h:1/a/b', 'http://h']) assert.equal(statusOf(target), 101, target);
  for (const target of ['/mqtt', '/a', '/a/b/c']) assert.equal(statusOf(target), 404, target);
});

test('upgrade: a faulty request is refused and reported with its cause, but a health check is not reported', () => {
  for (const [right, wrong, expected, cause] of [
    ['GET', 'POST', 405, /must be GET/],
    [' HTTP/1.1', '', 400, /not valid HTTP/],
    ['Upgrade:', 'Upgrade :', 400, /not valid HTTP/],
    ['13\r', '13', 400, /not valid HTTP/],
    ['Upgrade: websocket\r\n', '', 426, /a proxy must pass/],
    ['Connection: Upgrade', 'Connection: close', 426, /a proxy must pass/],
    ['ZQ==', '', 400, /Key/],
    [': 13', ': 14', 400, /version/],
    [': mqtt', ': chat', 400, /sub-protocol/],
    ['/mqtt', `/\u001b\u00ff${'x'.repeat(60_000)}`, 404, /path \/\?\?x{297}$/],
  ] as const) {
    const { status, refusals, response } = answer(HEAD.replace(right, wrong));
    assert.deepEqual([status, refusals.length], [expected, 1], right);
    assert.match(refusals[0], cause);
    const [headers, body] = response.split('\r\n\r\n');
    assert.ok(headers.endsWith(`Content-Length: ${Buffer.byteLength(body)}`));
  }
  const { status, refusals } = answer('GET / HTTP/1.0\r\n');
  assert.deepEqual([status, refusals], [426, []]);
});

test('origins: local pages are trusted, and pages that only resemble them are not', () => {
  const local = ['localhost:3000', 'app.localhost', '127.0.0.2:80', '[::1]:5173', '::1:8083', 'Workshop:8083'];
  for (const origin of [...local.map((host) => `http://${host}`), 'file://']) {
    assert.deepEqual([standingOf(origin), standingOf(origin, ['https://app.example'])], ['trusted', 'trusted'], origin);
  }
  const foreign = ['localhost.example', 'xlocalhost', '127.0.0.1.example', '192.0.2.1', 'a.example/.localhost', ':80', ''];
  for (const origin of [...foreign.map((host) => `http://${host}`), 'null']) {
    assert.deepEqual([standingOf(origin), standingOf(origin, ['https://app.example'])], ['foreign', 403], origin);
  }
});

test('origins: one that equals the header Host is trusted as an IP address, but not as a name that can be rebound', () => {
  assert.equal(standingOf('http://192.0.2.1:8083', [], '192.0.2.1:8083'), 'trusted');
  assert.equal(standingOf('http://rebound.example:8083', [], 'rebound.example:8083'), 'foreign');
});

test('origins: the list compares scheme, host and port, with wildcards', () => {
  const origins = ['https://App.example:443/', 'https://*.plant.example', 'http://192.0.2.1:*'];
  for (const origin of ['https://app.example', 'https://a.b.plant.example', 'http://192.0.2.1:81', 'http://192.0.2.1'])
    assert.equal(standingOf(origin, origins), 'trusted', origin);
  for (const origin of ['http://app.example', 'https://app.example:444', 'https://xplant.example', 'http://192.0.2.10'])
    assert.equal(standingOf(origin, origins), 403, origin);
  assert.equal(standingOf('null', ['*']), 'trusted');
  for (const entry of ['app.example', 'https://app.example/page', 'https://*app.example', ''])
    assert.equal(LISTENER_SCHEMAS.ws.safeParse({ origins: [entry] }).success, false, entry);
});

test('X-Forwarded-For: the client is the last entry that is not a trusted proxy', () => {
  for (const [header, address] of [
    ['203.0.113.7', '203.0.113.7'],
    ['127.0.0.1, 203.0.113.7, 10.1.1.1', '203.0.113.7'],
    ['nonsense\r\nX-Forwarded-For: 203.0.113.7:4711', '203.0.113.7'],
    ['::ffff:203.0.113.7', '203.0.113.7'],
    ['[2001:DB8:0::1]:4711', '2001:db8::1'],
    ['10.1.1.1', '10.1.1.1'],
  ]) {
    const { peer } = answer(`${HEAD}X-Forwarded-For: ${header}\r\n`, PROXIED, '::ffff:127.0.0.1');
    assert.deepEqual([peer?.address, peer?.isRemoteBehindProxy], [address, true], header);
  }
  for (const header of ['unknown', '203.0.113.7,', ',', ',10.1.1.1', `${'10.1.1.1,'.repeat(100)}10.1.1.1`])
    assert.equal(answer(`${HEAD}X-Forwarded-For: ${header}\r\n`, PROXIED).status, 400, header);
});

test('X-Forwarded-For: a loopback address is local only if no other machine has forwarded it', () => {
  const isRemote = (header: string, from: string): unknown =>
    answer(`${HEAD}X-Forwarded-For: ${header}\r\n`, PROXIED, from).peer?.isRemoteBehindProxy;
  assert.equal(isRemote('127.0.0.1', '127.0.0.1'), false);
  assert.equal(isRemote('127.0.0.1, 10.1.1.1', '127.0.0.1'), true);
  assert.equal(isRemote('127.0.0.1', '10.1.1.1'), true);
});

test('X-Forwarded-For: it is ignored without behind_proxy, and from other peers', () => {
  const head = `${HEAD}X-Forwarded-For: 203.0.113.7\r\n`;
  assert.equal(answer(head).peer?.address, '127.0.0.1');
  assert.equal(answer(head, PROXIED, '192.0.2.1').peer?.address, '192.0.2.1');
});

test('behind_proxy: a trusted proxy that names no client has no local one', () => {
  assert.equal(answer(HEAD, PROXIED).peer?.isRemoteBehindProxy, true);
  assert.equal(answer(HEAD).peer?.isRemoteBehindProxy, undefined);
});

test("origins: only a trusted page, or a library that names the broker, may use a client's certificate", () => {
  const statusOf = (origin: string, origins: string[] = []): string => {
    const rules = upgradeRulesOf(LISTENER_SCHEMAS.ws.parse({ origins }), () => {});
    const head = `${HEAD}Host: broker.example:8084\r\nOrigin: ${origin}\r\n\r\n`;
    return answerUpgrade(head, rules, { ...NOBODY, address: '192.0.2.1', certificate: {} as never }).response.split(' ')[1];
  };
  assert.equal(statusOf('https://app.example'), '403');
  assert.equal(statusOf('https://app.example', ['https://app.example']), '101');
  assert.equal(statusOf('https://broker.example:8084'), '101');
});

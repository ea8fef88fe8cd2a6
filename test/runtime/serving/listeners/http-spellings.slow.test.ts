import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { METHODS } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { API_PREFIX } from '../../../../src/admin/http/question-routes.js';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { QUESTIONS } from '../../../../src/runtime/operations/operators/answers/all-answers.js';
import { HttpPort } from '../../../../src/runtime/serving/listeners/http-port.js';
import { HTTP_SCHEMA } from '../../../../src/settings/http-schema.js';
import { StubAccess } from '../../../admin/http/stub-access.js';
import { TEST_SEED } from '../../../seed.js';
import { askRaw, type RawAnswer, type RawRequest } from './raw-http.js';

/*
  Whoever has no token gets nothing but health and metrics, however a request is written. SPELLINGS=100000 tries so many.
*/

const SPELLINGS = Number(process.env.SPELLINGS ?? 2000);
const AT_ONCE = 200;
const TOKEN = 'a-token-of-sixteen-characters';
const BEARER = `authorization: Bearer ${TOKEN}`;

const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-spellings-'));
const access = new StubAccess();
const port = await HttpPort.claim(HTTP_SCHEMA.parse({ port: 0, token: TOKEN }));
port.serve({ access, dataPath, log: new RecordingLogger() });
after(async () => {
  await port.close();
  rmSync(dataPath, { recursive: true });
});

const OPERATIONS: readonly { readonly method: string; readonly path: string }[] = QUESTIONS.flatMap(({ http }) =>
  http === null ? [] : [{ method: http.method, path: API_PREFIX + http.path.replace(/\{\w+\}/g, 'x') }],
);
const OTHER_PATHS = ['/api/openapi.json', '/api', '/api/', API_PREFIX, '/', '/openapi.json', '/api/v1/nothing', '*'];

/** Each writes a path in another way. Some still lead where it led, some to nowhere, and some are no path at all. */
const WAYS: readonly ((path: string, random: SeededRandom) => string)[] = [
  (path, random) => encodedAt(path, random.below(path.length), random),
  (path, random) => encodedAt(encodedAt(path, 1 + random.below(3), random), 6 + random.below(3), random),
  (path) => [...path].map((letter) => (letter === '/' ? letter : hexOf(letter))).join(''),
  (path) => path.replaceAll('%', '%25'),
  (path, random) => path.replaceAll('/', pick(random, ['//', '/./', '/x/../', '/%2e/', '%2f', '%2F', '\\', '%5c', '/;/'])),
  (path, random) => pick(random, ['http://any', 'HTTP://any:80', 'https://u:p@any', '//any', 'ws://any', 'http://any/health/live?']) + path,
  (path, random) =>
    pick(random, ['/health/live/..', '/metrics/..', '/metrics/%2e%2e', '/health/checks/..%2f..', '/.', '/health/live#']) + path,
  (path, random) =>
    path + pick(random, ['/', '//', '?', '#', ';a=b', '?verbose', '%3fa', '%00', '%20', '.json', '/../../health/live', '#/health/live']),
  (path, random) => (random.below(2) === 0 ? path.toUpperCase() : path.replace('api', 'aPi')),
  (path, random) => path.replace('a', pick(random, ['%c1%a1', '%u0061', '%6', '%ef%bd%81', '&#97;'])),
];
const IS_TARGET = /^(\/|\*$|[a-z]+:\/\/[\w.:@]+(\/|\?|$))/i;
/** All but CONNECT, which ends the connection. */
const ANY_METHOD = METHODS.filter((method) => method !== 'CONNECT');
const HEADERS = [
  'authorization:',
  'authorization: Bearer',
  'authorization: Bearer x',
  `authorization: Basic ${TOKEN}`,
  `authorization: Bearer ${TOKEN.slice(1)}`,
  'x-forwarded-for: 127.0.0.1',
  'x-original-url: /health/live',
  'x-http-method-override: GET',
  'accept-version: 1.x',
];

function pick<T>(random: SeededRandom, choices: readonly T[]): T {
  return choices[random.below(choices.length)];
}

function hexOf(letter: string): string {
  return `%${letter.charCodeAt(0).toString(16).padStart(2, '0')}`;
}

function encodedAt(path: string, at: number, random: SeededRandom): string {
  const hex = hexOf(path[at % path.length]);
  return path.slice(0, at) + (random.below(2) === 0 ? hex : hex.toUpperCase()) + path.slice(at + 1);
}

function requestOf(random: SeededRandom): RawRequest {
  const { method, path } = random.below(8) === 0 ? { method: 'GET', path: pick(random, OTHER_PATHS) } : pick(random, OPERATIONS);
  let target = path;
  for (let ways = random.below(4); ways > 0; ways--) target = pick(random, WAYS)(target, random);
  if (!IS_TARGET.test(target)) target = `/${target}`; // Else the parser refuses it, and nobody learns anything.
  return {
    method: random.below(3) === 0 ? pick(random, ANY_METHOD) : method,
    target,
    headers: random.below(3) === 0 ? [pick(random, HEADERS)] : [],
  };
}

/** A refusal, or what everybody may know. */
function isHarmless({ status, type, body, length }: RawAnswer, method: string): boolean {
  if (status === 0 || status === 302 || (status >= 400 && status < 500)) return true; // 302: to the dashboard, which has no data.
  if (type.startsWith('text/plain; version=0.0.4')) return true;
  return method === 'HEAD' ? length <= '{"status":"starting"}'.length : /^\{"status":"\w+"\}$/.test(body);
}

test(`http: without the token ${SPELLINGS} spellings of all paths get nothing but health and metrics (TEST_SEED=${TEST_SEED})`, async () => {
  const random = new SeededRandom(TEST_SEED);
  let refusedCount = 0;
  for (let done = 0; done < SPELLINGS; done += AT_ONCE) {
    const requests = Array.from({ length: Math.min(AT_ONCE, SPELLINGS - done) }, () => requestOf(random));
    const answers = await askRaw(port.port, requests);
    assert.equal(answers.length, requests.length);
    for (const [index, answer] of answers.entries())
      assert.ok(isHarmless(answer, requests[index].method), `${JSON.stringify(requests[index])} got ${JSON.stringify(answer)}`);
    assert.equal(access.by, '', 'the node was asked something');
    refusedCount += answers.filter(({ status }) => status === 401).length;
  }
  assert.ok(refusedCount > SPELLINGS / 2, `${refusedCount} came as far as the token`);
});

test('http: every operation asks for the token in each spelling that leads to it', async () => {
  const spellings = (path: string): string[] => [
    path,
    path.replace('/api', '/%61pi'),
    path.replace('/api', '/ap%69'),
    `http://any${path}`,
    `https://any:443${path}`,
    `${path}?verbose`,
    `${path}#/health/live`,
    [...path].map((letter) => (letter === '/' ? letter : hexOf(letter))).join(''),
  ];
  const all = [...OPERATIONS, { method: 'GET', path: '/api/openapi.json' }];
  const requests = all.flatMap(({ method, path }) => spellings(path).map((target) => ({ method, target, headers: [] })));
  const refused = await askRaw(port.port, requests);
  const wrong = refused.flatMap(({ status }, index) =>
    status === 401 ? [] : [`${requests[index].method} ${requests[index].target}: ${status}`],
  );
  assert.deepEqual(wrong, []);
  assert.equal(access.by, '');

  const admitted = await askRaw(
    port.port,
    requests.map((request) => ({ ...request, headers: [BEARER] })),
  );
  assert.ok(admitted.every(({ status }) => status === 200));
  assert.equal(access.by, 'http 127.0.0.1');
  access.by = '';
});

test('http: what there is not is refused alike, and no method goes around the token', async () => {
  const targets = ['/nothing', '/api/v1/nothing', '/%2e%2e/api/v1/users', '//api/v1/users', '/API/v1/users'];
  const requests = targets.flatMap((target) =>
    ['GET', 'HEAD', 'OPTIONS', 'TRACE', 'POST'].map((method) => ({ method, target, headers: [] })),
  );
  const answers = await askRaw(port.port, requests);
  assert.deepEqual([...new Set(answers.map(({ status }) => status))], [401]);
  const upgrade = { method: 'GET', target: '/%61pi/v1/users', headers: ['connection: upgrade, close', 'upgrade: websocket'] };
  assert.equal((await askRaw(port.port, [upgrade]))[0].status, 401);
  // No HTTP at all, or a tunnel: the connection ends.
  const others = ['CONNECT /api/v1/users', 'get /api/v1/users', 'GET .api/v1/users', 'GET /\u00e1pi/v1/users'];
  for (const line of others) {
    const [method, target] = line.split(' ');
    const [{ status }] = await askRaw(port.port, [{ method, target, headers: [] }]);
    assert.ok(status === 0 || status === 400, `${line}: ${status}`);
  }
  const open = ['/health/live', '/health/ready', '/metrics'].flatMap((target) =>
    ['GET', 'HEAD'].map((method) => ({ method, target, headers: [] })),
  );
  assert.ok((await askRaw(port.port, open)).every(({ status }) => status === 200));
});

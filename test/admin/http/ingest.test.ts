import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import { splitBody } from '../../../src/admin/http/ingest-body.js';
import { BrokerError } from '../../../src/base/errors.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { randomRuns } from '../../seed.js';
import { memorySessions, StubAccess } from './stub-access.js';

const JSON_TYPE = { 'content-type': 'application/json' };
const LINES = { 'content-type': 'Application/X-NDJSON; charset=utf-8' };
const GZIP = { 'content-encoding': 'gzip' };

async function open(context: TestContext) {
  const stored: string[] = [];
  const source = {
    id: 'id',
    token: 'of-the-source',
    isPaused: false,
    async push(values: readonly Uint8Array[]): Promise<string | null> {
      stored.push(...values.map(String));
      return null;
    },
  };
  const httpSource = async (tenant: string | null, name: string) => (tenant === null && name === 'in' ? source : null);
  const { fastify: app } = await openAdminApp({
    access: Object.assign(new StubAccess(), { httpSource }),
    token: new AccessToken('of-the-admin'),
    metrics: 'nobody',
    isBehindProxy: false,
    sessions: memorySessions(),
    log: SILENT_LOGGER,
    server: null,
  });
  context.after(() => app.close());
  const post = async (payload: string | Buffer, headers: Record<string, string> = {}, url = '/ingest/in'): Promise<string> => {
    const answer = await app.inject({ method: 'POST', url, payload, headers: { authorization: 'Bearer of-the-source', ...headers } });
    return `${answer.statusCode} ${answer.json().detail ?? answer.body}`;
  };
  return { source, stored, post };
}

test('ingest: takes one message, an array or lines, and keeps their bytes', async (context) => {
  const { stored, post } = await open(context);
  assert.equal(await post('[1, 2]'), '200 {"stored":1}');
  assert.equal(await post('\ufeff [ {"n": 9007199254740993} ,1.10,"],\\\\"]\n', JSON_TYPE), '200 {"stored":3}');
  assert.equal(await post('[ ]', JSON_TYPE), '200 {"stored":0}');
  assert.equal(await post(gzipSync('\ufeff[1e400]\r\n\r\n"ü"'), { ...LINES, ...GZIP }), '200 {"stored":2}');
  assert.deepEqual(stored, ['[1, 2]', '{"n": 9007199254740993}', '1.10', '"],\\\\"', '[1e400]', '"ü"']);
});

test('ingest: any array is cut into its elements', async () => {
  const cutsRight = (elements: string[]): void =>
    assert.deepEqual(splitBody(Buffer.from(`[${elements.join(' ,\n')}]`), 'application/json').values.map(String), elements);
  await fc.assert(fc.property(fc.array(fc.json()), cutsRight), randomRuns());
});

test('ingest: a bad or oversized body stores nothing, and the answer names the cause', async (context) => {
  const { stored, post } = await open(context);
  assert.match(await post('1\n{', LINES), /^400 line 2 is not JSON/);
  assert.match(await post('[1,', JSON_TYPE), /^400 the body is not JSON/);
  assert.match(await post(Buffer.from('[1]', 'utf16le'), JSON_TYPE), /^400 .*UTF-8/);
  assert.match(await post('plain', GZIP), /^400 .*gzip/);
  assert.match(await post('x', { 'content-encoding': 'br' }), /^415/);
  assert.match(await post('x', {}, '/ingest/in?key=a&key=b'), /^400 .*more than once/);
  assert.match(await post(Buffer.alloc(2 ** 20 + 1)), /^413/);
  assert.match(await post(gzipSync(Buffer.alloc(2 ** 20 + 1)), GZIP), /^413 .*inflates/);
  assert.match(await post('1\n'.repeat(10_001), LINES), /^413 .*messages/);
  assert.deepEqual(stored, []);
});

test('ingest: only the token of a running source opens the route, and it opens nothing else', async (context) => {
  const { source, stored, post } = await open(context);
  source.isPaused = true;
  for (const authorization of ['', 'Bearer ', 'Bearer of-the-admin']) assert.match(await post('x', { authorization }), /^401/);
  for (const url of ['/ingest/other', '/ingest/in?tenant=other', '/api/v1/streams']) assert.match(await post('x', {}, url), /^401/);
  assert.match(await post('x', { authorization: '' }, '/ingest/other'), /^401/);
  assert.equal(await post('x'), '503 the source is paused');
  assert.deepEqual(stored, []);
});

test('ingest: requests wait for the flush, and one too many is turned away', async (context) => {
  const { source, post } = await open(context);
  let flush = (_reason: null): void => {};
  const flushed = new Promise<null>((resolve) => {
    flush = resolve;
  });
  source.push = () => flushed;
  const answers = Array.from({ length: 65 }, () => post('x'));
  assert.match(await Promise.race(answers), /^429/);
  flush(null);
  assert.equal((await Promise.all(answers)).filter((answer) => answer.startsWith('200')).length, 64);
  assert.match(await post('x'), /^200/);
  source.push = () => Promise.reject(new BrokerError('RMQ-1046', '(the node is stopping)'));
  assert.match(await post('x'), /^503 .*stopping/);
});

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, type TestContext, test } from 'node:test';
import type { ObjectStore } from '../../../src/storage/objects/ports.js';
import { probeStore } from '../../../src/storage/objects/probe.js';
import { FaultyProxy } from './faulty-proxy.js';
import { NO_S3, type S3Server, startS3 } from './servers.js';
import { allCallsFailWith, failsWith, namesIn, openStore, patient, read } from './store-calls.js';

const BYTES = randomBytes(2 * 1024 * 1024);
const skip = NO_S3;

let started: Promise<S3Server> | null = null;
after(async () => (await started)?.stop());

/** A store behind a proxy, which has the object `kept`. */
async function setUp(context: TestContext): Promise<{ proxy: FaultyProxy; store: ObjectStore; server: S3Server }> {
  started ??= startS3();
  const server = await started;
  const proxy = await FaultyProxy.start(server.endpoint);
  context.after(() => proxy.stop());
  const store = await openStore(context, { ...server, url: server.freshUrl(), endpoint: proxy.endpoint });
  await store.put('kept', [BYTES], patient());
  return { proxy, store, server };
}

test('faulty proxy: passes signed requests on, and counts them', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  assert.ok(BYTES.equals(await read(store, 'kept')));
  await read(store, 'kept', { offset: 5, length: 10 });
  assert.equal((await store.head('kept', patient()))?.bytes, BYTES.length);
  assert.deepEqual(proxy.counts, { requests: { PUT: 1, GET: 2, HEAD: 1 }, bytesIn: BYTES.length, bytesOut: BYTES.length + 10 });
  proxy.resetCounts();
  assert.deepEqual(await namesIn(store, ''), ['kept']);
  await store.delete('kept', patient());
  assert.deepEqual(proxy.counts.requests, { LIST: 1, DELETE: 1 });
});

for (const [mode, fault] of [
  ['unavailable', 'unavailable'],
  ['expired-token', 'credentials'],
  ['no-bucket', 'no-bucket'],
] as const) {
  test(`faulty proxy: in the mode ${mode} every call fails with ${fault}, and works again afterwards`, { skip }, async (t) => {
    const { proxy, store } = await setUp(t);
    proxy.mode = mode;
    await allCallsFailWith(store, fault);
    proxy.mode = 'pass';
    assert.ok(BYTES.equals(await read(store, 'kept')));
  });
}

test('faulty proxy: a late answer is a timeout, although the object was stored', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  const deadline = new AbortController();
  proxy.mode = 'slow';
  proxy.delayMs = 3_600_000;
  proxy.after = () => void setTimeout(() => deadline.abort(), 50);
  await failsWith(store.put('late', [BYTES], deadline.signal), 'timeout');
  proxy.delayMs = 20;
  assert.ok(BYTES.equals(await read(store, 'late')));
});

test('faulty proxy: a truncated body is unavailable, not damaged', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  proxy.mode = 'truncated-get';
  await failsWith(read(store, 'kept'), 'unavailable');
  await failsWith(read(store, 'kept', { offset: 9, length: 1000 }), 'unavailable');
  await failsWith(read(store, 'kept', { offset: 9, length: 1 }), 'unavailable');
  await failsWith(namesIn(store, ''), 'unavailable');
});

test('faulty proxy: a bit flipped in a PUT is refused by a strict server, and stored by moto', { skip }, async (t) => {
  const { proxy, store, server } = await setUp(t);
  proxy.mode = 'flipped-put';
  const put = store.put('flipped', [BYTES], patient());
  if (server.isStrict) {
    await failsWith(put, 'damaged');
    assert.equal(await store.head('flipped', patient()), null);
  } else {
    await put;
    assert.equal((await read(store, 'flipped')).filter((byte, at) => byte !== BYTES[at]).length, 1);
  }
});

test('faulty proxy: a bit flipped in a GET reaches the caller, and fails the probe', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  proxy.mode = 'flipped-get';
  assert.equal((await read(store, 'kept')).filter((byte, at) => byte !== BYTES[at]).length, 1);
  const failed = (await probeStore(store, { deadlineMs: 300_000 })).filter(({ outcome }) => outcome === 'failed');
  assert.deepEqual(
    failed.map(({ check }) => check),
    ['read back', 'range'],
  );
});

test('faulty proxy: a PUT that stored nothing succeeds, and its object is missing', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  proxy.mode = 'lost-put';
  proxy.affects = ({ path }) => path.endsWith('/lost');
  await store.put('lost', [BYTES], patient());
  await store.put('other', [BYTES], patient());
  await failsWith(read(store, 'lost'), 'missing');
  assert.deepEqual(await namesIn(store, ''), ['kept', 'other']);
});

test('faulty proxy: hooks can end a request before or after the store has it', { skip }, async (t) => {
  const { proxy, store } = await setUp(t);
  proxy.before = async ({ path }) => path.endsWith('/before') && 'drop';
  proxy.after = async ({ path }, status) => path.endsWith('/after') && status === 200 && 'drop';
  await failsWith(store.put('before', [BYTES], patient()), 'unavailable');
  await failsWith(store.put('after', [BYTES], patient()), 'unavailable');
  assert.deepEqual(await namesIn(store, ''), ['after', 'kept']);
});

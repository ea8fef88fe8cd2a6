import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { ObjectStoreOptions } from '../../../src/storage/objects/ports.js';
import { probeStore } from '../../../src/storage/objects/probe.js';
import { freshHdfsFolder, givenS3, NO_GIVEN_S3, NO_HDFS, NO_MOTO, type S3Server, startMoto, storeOptions } from './servers.js';
import { allCallsFailWith, failsWith, namesIn, openStore, patient, read, temporaryFolder } from './store-calls.js';

/* One suite for all engines. servers.ts says how each server is found. */

interface Target {
  readonly name: string;
  readonly skip: string | false;
  /** The checks of the probe that may warn. */
  readonly weaknesses: readonly string[];
  /** An empty store. */
  fresh(context: TestContext): Promise<ObjectStoreOptions>;
}

let moto: Promise<S3Server> | null = null;
after(async () => (await moto)?.stop());

const TARGETS: readonly Target[] = [
  { name: 'folder', skip: false, weaknesses: [], fresh: async (t) => storeOptions({ url: pathToFileURL(temporaryFolder(t)).href }) },
  {
    name: 'moto',
    skip: NO_MOTO,
    weaknesses: ['wrong checksum', 'create if absent'], // It checks the condition and stores the object without a lock.
    fresh: async () => {
      moto ??= startMoto();
      const server = await moto;
      return storeOptions({ ...server, url: server.freshUrl() });
    },
  },
  { name: 'S3 server', skip: NO_GIVEN_S3, weaknesses: [], fresh: async () => storeOptions(givenS3()) },
  { name: 'HDFS', skip: NO_HDFS, weaknesses: [], fresh: freshHdfsFolder },
];

for (const { name, skip, weaknesses, fresh } of TARGETS) {
  test(`${name}: pieces come back as one object, whole and by ranges`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    const pieces = [randomBytes(3 * 1024 * 1024 + 1), Buffer.alloc(0), randomBytes(100).subarray(7, 30), randomBytes(70_000)];
    const whole = Buffer.concat(pieces);
    await store.put('parts/0-a/1.x', pieces, patient());
    assert.ok(whole.equals(await read(store, 'parts/0-a/1.x')));
    for (const [offset, length] of [
      [0, 1],
      [5, 0],
      [1_000_000, 2_000_000],
      [whole.length - 64, 64],
      [0, whole.length],
    ]) {
      const bytes = await read(store, 'parts/0-a/1.x', { offset, length });
      assert.ok(whole.subarray(offset, offset + length).equals(bytes), `${length} bytes at ${offset}`);
    }
    const listing = await store.head('parts/0-a/1.x', patient());
    assert.ok(listing !== null && Math.abs(listing.modifiedMs - Date.now()) < 15 * 60_000);
    assert.deepEqual([listing.name, listing.bytes], ['parts/0-a/1.x', whole.length]);
  });

  test(`${name}: an object may be empty`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    await store.put('empty', [], patient());
    assert.equal((await read(store, 'empty')).length, 0);
    assert.equal((await store.head('empty', patient()))?.bytes, 0);
  });

  test(`${name}: a range that goes past the end is damaged`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    await store.put('short', [randomBytes(100)], patient());
    for (const offset of [0, 50, 100, 5000]) await failsWith(read(store, 'short', { offset, length: 101 }), 'damaged', /short/);
  });

  test(`${name}: a repeated put replaces what a damaged attempt left`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    await store.put('a/b', [Buffer.from('wrong')], patient());
    await store.put('a/b', [Buffer.from('right')], patient());
    assert.equal(String(await read(store, 'a/b')), 'right');
    assert.deepEqual(await namesIn(store, 'a/'), ['a/b']);
  });

  test(`${name}: create keeps an existing object, and leaves nothing else`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    assert.equal(await store.create('identity.json', Buffer.from('first'), patient()), true);
    assert.equal(await store.create('identity.json', Buffer.from('second'), patient()), false);
    assert.equal(String(await read(store, 'identity.json')), 'first');
    assert.deepEqual(await namesIn(store, ''), ['identity.json']);
  });

  test(`${name}: a deleted object is missing, and can be deleted again`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    await store.put('a/b', [randomBytes(10)], patient());
    await store.delete('a/b', patient());
    await store.delete('a/b', patient());
    await store.delete('never/there', patient());
    assert.equal(await store.head('a/b', patient()), null);
    await failsWith(read(store, 'a/b'), 'missing', /a\/b/);
    await failsWith(read(store, 'a/b', { offset: 2, length: 3 }), 'missing');
  });

  test(`${name}: a list has only the objects directly in its folder`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    for (const object of ['a/1', 'a/2', 'a/b/3', 'a-b/4', 'ab']) await store.put(object, [Buffer.from(object)], patient());
    assert.deepEqual(await namesIn(store, 'a/'), ['a/1', 'a/2']);
    assert.deepEqual(await namesIn(store, 'none/'), []);
    const [listing] = (await store.list('a/b/', null, patient())).objects;
    assert.deepEqual([listing.name, listing.bytes], ['a/b/3', 5]);
    assert.ok(Math.abs(listing.modifiedMs - Date.now()) < 15 * 60_000);
  });

  test(`${name}: a long list comes in pages`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    const names = Array.from({ length: 1003 }, (_, at) => `many/${at}`).sort();
    const waiting = [...names];
    const write = async (): Promise<void> => {
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await store.put(next, [], patient());
    };
    await Promise.all(Array.from({ length: 8 }, write));
    assert.notEqual((await store.list('many/', null, patient())).next, null);
    assert.deepEqual(await namesIn(store, 'many/'), names);
  });

  test(`${name}: a bucket or folder that does not exist is not taken for an empty one`, { skip }, async (t) => {
    const options = await fresh(t);
    const url = options.url.startsWith('s3:') ? 's3://no-such-bucket/prefix' : `${options.url}/absent`;
    await allCallsFailWith(await openStore(t, { ...options, url }), 'no-bucket');
  });

  test(`${name}: an aborted call is a timeout, and the store goes on working`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    await allCallsFailWith(store, 'timeout', AbortSignal.abort());
    const bytes = randomBytes(8 * 1024 * 1024);
    await store.put('long', [bytes], patient());
    const reading = new AbortController();
    await failsWith(
      store.get('long', null, () => reading.abort(), reading.signal),
      'timeout',
    );
    assert.ok(bytes.equals(await read(store, 'long')));
  });

  test(`${name}: the probe passes and leaves nothing behind`, { skip }, async (t) => {
    const store = await openStore(t, await fresh(t));
    const results = await probeStore(store, { deadlineMs: 300_000 });
    const unexpected = results.filter(({ check, outcome }) => outcome !== 'ok' && !(outcome === 'warning' && weaknesses.includes(check)));
    assert.deepEqual(unexpected, []);
    assert.equal(results.length, store.engine === 's3' ? 9 : 8);
    if (name === 'moto') assert.equal(results.find(({ check }) => check === 'wrong checksum')?.outcome, 'warning');
    assert.deepEqual(await namesIn(store, 'probe/'), []);
  });
}

test('S3 server: a wrong key or secret is a fault of the credentials', { skip: NO_GIVEN_S3 }, async (t) => {
  await allCallsFailWith(await openStore(t, { ...givenS3(), secretAccessKey: 'wrong' }), 'credentials');
  const store = await openStore(t, { ...givenS3(), accessKeyId: 'unknown' });
  await failsWith(store.put('long', [Buffer.alloc(32 * 1024 * 1024)], patient()), 'credentials');
});

test('S3 server: a prefix with every allowed character is signed correctly', { skip: NO_GIVEN_S3 }, async (t) => {
  const server = givenS3();
  const store = await openStore(t, { ...server, url: `${server.url}/Env=a_b.c-d/` });
  await store.put('a/b', [Buffer.from('bytes')], patient());
  assert.deepEqual(await namesIn(store, 'a/'), ['a/b']);
});

test('S3 server: a clock that is an hour behind is corrected', { skip: NO_GIVEN_S3 }, async (t) => {
  const store = await openStore(t, givenS3());
  const now = Date.now;
  t.mock.method(Date, 'now', () => now() - 3_600_000);
  assert.equal(await store.create('late', Buffer.from('bytes'), patient()), true);
});

test('HDFS: a user without the right to write is denied', { skip: NO_HDFS }, async (t) => {
  const store = await openStore(t, { ...(await freshHdfsFolder()), user: 'visitor' });
  await failsWith(store.put('a/b', [Buffer.alloc(8 * 1024 * 1024)], patient()), 'denied', /visitor/);
});

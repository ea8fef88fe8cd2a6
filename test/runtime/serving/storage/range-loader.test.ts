import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ObjectError } from '../../../../src/storage/objects/ports.js';
import { KIB, MIB, PAGE_BYTES, rangeOf, StorageRig, settle } from './storage-rig.js';

/** Reads an object from its beginning to its end, and compares every page. */
async function readAll(
  { storage }: StorageRig,
  name: string,
  bytes: Buffer,
  pageBytes = PAGE_BYTES,
  onPage = (): void => {},
): Promise<void> {
  for (let offset = 0; offset < bytes.length; offset += pageBytes) {
    const length = Math.min(pageBytes, bytes.length - offset);
    assert.ok(bytes.subarray(offset, offset + length).equals(await storage.load(rangeOf(name, bytes, offset, length))));
    onPage();
  }
}

test('load: a reader in order needs one request for 8 MiB, misses once, and its pages may span extents', async (context) => {
  const rig = new StorageRig(context);
  const bytes = rig.add('a', 17 * MIB);
  await readAll(rig, 'a', bytes, 1_000_000);
  await readAll(rig, 'a', bytes, 3 * MIB);
  const fetched = rig.store.requests.map(({ range }) => [(range?.offset ?? 0) / MIB, (range?.length ?? 0) / MIB].join('+'));
  assert.deepEqual(fetched, ['0+8', '8+8', '16+1']);
  const { cacheHits, cacheMisses, cacheBytes } = rig.storage.status();
  assert.deepEqual([cacheMisses, cacheHits, cacheBytes], [1, 17 + 6, 17 * MIB]);
  await rig.storage.remove('a');
  assert.equal(rig.bytesOnDisk(), 0);
});

test('load: overlapping requests join, and each is answered as soon as its own range has come', async (context) => {
  const rig = new StorageRig(context);
  const bytes = rig.add('a', MIB);
  let release = (): void => {};
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  rig.store.onPiece = (_, position) => (position > 2 * PAGE_BYTES ? held : null);
  const [first, second, late] = [0, 1000, 10 * PAGE_BYTES].map((offset) => rig.storage.load(rangeOf('a', bytes, offset)));
  await Promise.all([first, second]);
  assert.equal(await Promise.race([late, settle()]), undefined);
  release();
  await late;
  assert.equal(rig.store.requests.length, 1);
});

test('load: 50 readers with a cache of a twentieth of their data all finish, and fetch no byte twice', async (context) => {
  const rig = new StorageRig(context);
  const objectBytes = 320 * KIB;
  rig.limits.cacheBytes = (50 * objectBytes) / 20;
  const objects = Array.from({ length: 50 }, (_, at) => rig.add(`o${at}`, objectBytes));
  const expectBounded = (): void => assert.ok(rig.storage.status().cacheBytes <= rig.limits.cacheBytes);
  await Promise.all(objects.map((bytes, at) => readAll(rig, `o${at}`, bytes, 16 * KIB, expectBounded)));
  assert.ok(rig.bytesOnDisk() <= rig.limits.cacheBytes);
  const { bytesDown } = rig.storage.status();
  assert.ok(bytesDown <= 50 * objectBytes * 1.05, `${bytesDown} bytes were fetched`);
});

test('load: without a cache, equal requests join and each caller gets memory of its own', async (context) => {
  const rig = new StorageRig(context);
  rig.limits.cacheBytes = 0;
  const bytes = rig.add('a', MIB);
  const [first, second] = await Promise.all([0, 0].map((offset) => rig.storage.load(rangeOf('a', bytes, offset))));
  assert.notEqual(first.buffer, second.buffer);
  assert.deepEqual([rig.store.requests.map(({ range }) => range), rig.bytesOnDisk()], [[{ offset: 0, length: PAGE_BYTES }], 0]);
  await readAll(rig, 'a', bytes);
});

test('load: the cache leaves free space alone, and gives its files up when the disk fills', async (context) => {
  const rig = new StorageRig(context);
  rig.limits.freeBytesMin = 10 * MIB;
  rig.diskBytes = 11 * MIB;
  const bytes = rig.add('a', 3 * MIB);
  await readAll(rig, 'a', bytes, PAGE_BYTES, () => assert.ok(rig.bytesOnDisk() <= MIB));
  assert.ok(rig.bytesOnDisk() > 0);
  rig.diskBytes = 9 * MIB;
  await rig.elapse(1000);
  assert.equal(rig.bytesOnDisk(), 0);
  await readAll(rig, 'a', bytes, MIB);
  assert.equal(rig.bytesOnDisk(), 0);
});

test('load: a cache that cannot be written, or whose files were changed, does not stop a reader', async (context) => {
  const rig = new StorageRig(context);
  const bytes = rig.add('a', 4 * PAGE_BYTES);
  await readAll(rig, 'a', bytes);
  for (const file of readdirSync(rig.cacheDirectory)) writeFileSync(join(rig.cacheDirectory, file), Buffer.alloc(bytes.length));
  await readAll(rig, 'a', bytes);
  assert.deepEqual(rig.storage.status().badObjects, []);

  const blocked = new StorageRig(context, rig.store);
  writeFileSync(blocked.cacheDirectory, 'a file in the place of the folder');
  await readAll(blocked, 'a', bytes);
  assert.equal(blocked.log.records.filter(({ event }) => event === 'storage.cache-failed').length, 1);
});

test('load: a bit that flips on the way is healed, and one that is flipped in the store names the object', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  const bytes = rig.add('a', 4 * PAGE_BYTES);
  store.onPiece = (piece) => store.requests.length === 1 && piece.set([piece[0] ^ 1]);
  await storage.load(rangeOf('a', bytes, 0));
  assert.deepEqual(store.requests.at(-1)?.range, { offset: 0, length: PAGE_BYTES });
  assert.equal(storage.status().badObjects.length, 0);

  store.objects.set('a', Buffer.from(bytes).fill(bytes[9] ^ 1, 9, 10));
  await assert.rejects(storage.load(rangeOf('a', bytes, 0)), { fault: 'damaged', message: /offset 0 of the object a/ });
  await storage.load(rangeOf('a', bytes, PAGE_BYTES));
  assert.equal(storage.status().badObjects[0].name, 'a', 'a good page does not clear a bad one');
  store.objects.set('a', bytes);
  await storage.load(rangeOf('a', bytes, 0));
  assert.deepEqual(storage.status().badObjects, []);
});

test('load: an answer that is cut continues where it ended, and a short or missing object gives what it has', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  const bytes = rig.add('a', 4 * PAGE_BYTES);
  store.onPiece = (_, position) => position > 0 && store.requests.length === 1 && Promise.reject(new ObjectError('unavailable', 'cut'));
  await readAll(rig, 'a', bytes);
  assert.equal(storage.status().bytesDown, bytes.length);

  await assert.rejects(storage.load(rangeOf('b', bytes, PAGE_BYTES)), { fault: 'missing' });
  assert.equal(storage.status().badObjects[0].fault, 'missing');
  store.objects.set('b', bytes.subarray(0, 2 * PAGE_BYTES));
  await storage.load(rangeOf('b', bytes, 0));
  assert.deepEqual(storage.status().badObjects, []);
  await assert.rejects(storage.load(rangeOf('b', bytes, 2 * PAGE_BYTES)), { fault: 'damaged' });
});

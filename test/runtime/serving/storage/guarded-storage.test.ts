import assert from 'node:assert/strict';
import { test } from 'node:test';
import { identityText } from '../../../../src/runtime/serving/storage/identity.js';
import { checksum } from '../../../../src/storage/checksum.js';
import { ObjectError } from '../../../../src/storage/objects/ports.js';
import { FaultyStore, hang, MIB, rangeOf, StorageRig, settle } from './storage-rig.js';

const HELLO = Buffer.from('hello, store');

function down(): never {
  throw new ObjectError('unavailable', '503 SlowDown');
}

function identitiesOf({ objects }: FaultyStore): string[] {
  return [...objects].filter(([name]) => name.startsWith('identity/')).map(([name, bytes]) => `${name} ${Buffer.from(bytes)}`);
}

test('upload: it stores the pieces as one object, reads it back, and counts the requests', async (context) => {
  const { storage } = new StorageRig(context);
  const object = await storage.upload('a', [HELLO.subarray(0, 5), HELLO.subarray(5)]);
  assert.deepEqual(object, { name: 'a', bytes: HELLO.length, checksum: checksum(HELLO, 0, HELLO.length) });
  const before = structuredClone(storage.status());
  await storage.upload('b', [HELLO]);
  const { requests, bytesUp, bytesDown, state } = storage.status();
  assert.deepEqual(requests, { ...before.requests, put: 2, get: before.requests.get + 1 });
  assert.deepEqual([bytesUp - before.bytesUp, bytesDown - before.bytesDown, state], [HELLO.length, HELLO.length, 'ok']);
  assert.deepEqual(await storage.read('a'), new Uint8Array(HELLO));
  assert.equal(await storage.read('none'), null);
});

test('upload: it is refused and removed until most nodes see the same store', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store, otherStores } = rig;
  otherStores.set('n2', new FaultyStore()).set('n3', new FaultyStore());
  const refusal = { fault: 'foreign', message: /not in the store of n2, n3/ };
  await Promise.all(['a', 'b'].map((name) => assert.rejects(storage.upload(name, [HELLO]), refusal)));
  await assert.rejects(storage.upload('c', [HELLO]), refusal);
  assert.deepEqual([...store.objects.keys()], ['identity/00000001']);
  assert.deepEqual([storage.status().state, storage.status().requests.put], ['foreign', 2]);
  otherStores.clear();
  await rig.elapse(5000);
  await assert.rejects(storage.upload('d', [HELLO]), refusal, 'silent nodes do not lift a refusal');
  otherStores.set('n2', store).set('n3', new FaultyStore());
  await rig.elapse(5000);
  await storage.upload('e', [HELLO]);
  assert.equal(storage.status().state, 'ok', 'one node with another store does not stop the majority');
});

test('upload: a store that stops being shared is noticed after a minute', async (context) => {
  const rig = new StorageRig(context);
  rig.otherStores.set('n2', rig.store);
  await rig.storage.upload('a', [HELLO]);
  rig.otherStores.set('n2', new FaultyStore());
  await rig.elapse(60_000);
  await rig.storage.upload('b', [HELLO]).catch(() => {});
  await settle();
  await assert.rejects(rig.storage.upload('c', [HELLO]), { fault: 'foreign' });
});

test('upload: a store that keeps nothing or flips a bit is failing until an upload reads back', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  store.losesPuts = true;
  await assert.rejects(storage.upload('a', [HELLO]), { fault: 'damaged', message: /did not read back as written: .* a does not exist/ });
  await rig.elapse(20_000);
  assert.equal(storage.status().state, 'failing', 'a good check of the identity says nothing about uploads');
  store.losesPuts = false;
  store.onPiece = (piece) => piece.set([piece[0] ^ 1]);
  await assert.rejects(storage.upload('b', [HELLO]), { fault: 'damaged', message: /b does not match its checksum/ });
  assert.deepEqual([storage.status().lastFault?.fault, storage.status().badObjects], ['damaged', []]);
  store.onPiece = () => {};
  await storage.upload('c', [HELLO]);
  assert.equal(storage.status().state, 'ok');
});

test('upload: 128 MiB are sent at a time, the rest follows in order, and loads do not wait for them', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  const releases: (() => void)[] = [];
  store.onRequest = ({ kind }) => (kind === 'put' ? new Promise<void>((resolve) => releases.push(resolve)).then(down) : null);
  const piece = new Uint8Array(MIB);
  const uploads = [60, 60, 20, 1].map((mib, at) => assert.rejects(storage.upload(`u${at}`, Array(mib).fill(piece))));
  const sent = (): string[] => store.requests.filter(({ kind }) => kind === 'put').map(({ name }) => name);
  await settle();
  assert.deepEqual(sent(), ['u0', 'u1']);
  await storage.load(rangeOf('a', rig.add('a', MIB), 0));
  releases[0]();
  await settle();
  assert.deepEqual(sent(), ['u0', 'u1', 'u2', 'u3']);
  for (const release of releases) release();
  await Promise.all(uploads);
});

test('requests: a read is tried again, but all reads share one budget of retries', async (context) => {
  const { storage, store } = new StorageRig(context);
  store.onRequest = () => (store.requests.length < 3 ? down() : null);
  await storage.list('parts/', null);
  assert.deepEqual([store.requests.length, storage.status().failures.unavailable], [3, 2]);
  store.onRequest = down;
  await Promise.all(Array.from({ length: 100 }, () => assert.rejects(storage.list('parts/', null), { fault: 'unavailable' })));
  assert.ok(store.requests.length <= 3 + 100 + 20, `${store.requests.length} requests`);
});

test('requests: wrong credentials are not tried again', async (context) => {
  const { storage, store } = new StorageRig(context);
  store.onRequest = () => Promise.reject(new ObjectError('credentials', 'the token has expired'));
  await assert.rejects(storage.read('a'), { fault: 'credentials' });
  assert.deepEqual([store.requests.length, storage.status().lastFault?.message], [1, 'the token has expired']);
});

test('requests: a silent store is failing after 10 s, is given up at the timeout, and works again afterwards', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  await storage.upload('a', [HELLO]);
  store.onRequest = hang;
  const removal = assert.rejects(storage.remove('a'), { fault: 'timeout', message: /within 30 s/ });
  await settle();
  context.mock.timers.tick(10_001);
  assert.deepEqual([storage.status().state, storage.status().lastFault?.fault], ['failing', 'timeout']);
  context.mock.timers.tick(20_000);
  await removal;
  store.onRequest = () => {};
  await storage.remove('a');
  assert.equal(storage.status().state, 'ok');
});

test('requests: an upload goes on while its bytes flow, and is given up when they stop or after an hour', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { storage, store, clock } = new StorageRig(context);
  const onExtended = context.mock.fn();
  const upload = (flowingSeconds: number, silentMs: number): Promise<unknown> => {
    store.onRequest = ({ kind, signal }) => {
      if (kind !== 'put') return;
      for (let seconds = 0; seconds < flowingSeconds; seconds += 5) {
        clock.advance(5000);
        context.mock.timers.tick(5000);
        store.onSent?.();
      }
      context.mock.timers.tick(silentMs);
      signal.throwIfAborted();
    };
    return storage.upload('a', [HELLO], onExtended);
  };
  await upload(600, 0);
  assert.deepEqual([storage.status().lastFault, onExtended.mock.callCount()], [null, 120]);
  await upload(600, 45_000); // The kernel still sends what it has buffered.
  await assert.rejects(upload(600, 51_000), { fault: 'timeout', message: /within 50 s/ });
  await assert.rejects(upload(3610, 0), { fault: 'timeout', message: /deadline/ });
});

test('requests: the regular check notices an outage of an idle store, and its end', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  assert.equal(storage.status().state, 'starting');
  await rig.elapse(0);
  assert.equal(storage.status().state, 'ok');
  store.onRequest = () => Promise.reject(new ObjectError('no-bucket', 'the bucket is gone'));
  await rig.elapse(20_000);
  await assert.rejects(storage.read('a'));
  assert.deepEqual([storage.status().state, storage.status().lastFault?.fault], ['failing', 'no-bucket']);
  store.onRequest = () => {};
  await rig.elapse(5000);
  assert.equal(storage.status().state, 'ok');
});

test('verify: it names a missing or damaged object until that is good again, removed, or not asked for', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  const objects = await Promise.all(['a', 'b', 'c'].map((name) => storage.upload(name, [HELLO])));
  const named = (): string[] => storage.status().badObjects.map(({ name, fault }) => `${name} ${fault}`);
  store.objects.delete('a');
  store.objects.set('b', HELLO.subarray(1));
  store.objects.set('c', Buffer.from(HELLO).reverse());
  for (const object of objects) await assert.rejects(storage.verify(object));
  assert.deepEqual([named(), storage.status().state], [['a missing', 'b damaged', 'c damaged'], 'ok']);
  store.objects.set('a', HELLO);
  await storage.verify(objects[0]);
  await storage.remove('b');
  assert.deepEqual(named(), ['c damaged']);
  await rig.elapse(10 * 60_000);
  assert.deepEqual(named(), []);
});

test('identity: an empty store is claimed by the first write of a settled cluster, and its nodes share it', async (context) => {
  const rig = new StorageRig(context, new FaultyStore(), null);
  await assert.rejects(rig.storage.upload('a', [HELLO]), { fault: 'unavailable' });
  rig.storage.ownership.clusterId = 'before-the-join';
  await rig.elapse(20_000);
  assert.equal(rig.store.objects.size, 0);
  rig.storage.ownership.clusterId = 'ours';
  await Promise.all([rig, new StorageRig(context, rig.store)].map(({ storage }, at) => storage.upload(`a${at}`, [HELLO])));
  assert.deepEqual(identitiesOf(rig.store), ['identity/00000001 {"format":1,"cluster":"ours"}']);
});

test('identity: of two clusters that race for a store, one wins', async (context) => {
  const store = new FaultyStore();
  const uploads = ['one', 'two'].map((cluster) => new StorageRig(context, store, cluster).storage.upload(cluster, [HELLO]));
  const outcomes = (await Promise.allSettled(uploads)).map((outcome) => (outcome.status === 'rejected' ? outcome.reason.fault : 'stored'));
  assert.deepEqual([outcomes.sort(), store.count('create'), store.count('put')], [['foreign', 'stored'], 2, 1]);
});

test('identity: when a higher number names another cluster, nothing is written or deleted, and loads still work', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store, log } = rig;
  await storage.upload('a', [HELLO]);
  store.objects.set('identity/00000002', Buffer.from(identityText('theirs')));
  rig.clock.advance(60_000);
  await assert.rejects(storage.remove('a'), { fault: 'foreign' });
  await assert.rejects(storage.upload('b', [HELLO]), { fault: 'foreign', message: /cluster theirs.*identity\/00000003/ });
  assert.deepEqual([storage.status().state, store.count('put'), store.count('delete')], ['foreign', 1, 0]);
  assert.equal(log.records.filter(({ event }) => event === 'storage.foreign').length, 1);
  assert.deepEqual(await storage.load(rangeOf('a', HELLO, 0, 5)), new Uint8Array(HELLO.subarray(0, 5)));

  store.objects.set('identity/00000003', Buffer.from(identityText('ours')));
  await rig.elapse(5000);
  await storage.upload('b', [HELLO]);
  assert.equal(storage.status().state, 'ok');
});

test('identity: one that has vanished is written again, and one that cannot be read deletes nothing', async (context) => {
  const rig = new StorageRig(context);
  const { storage, store } = rig;
  store.objects.set('identity/00000002', Buffer.from(identityText('ours')));
  await rig.elapse(0);
  store.objects.clear();
  await rig.elapse(20_000);
  assert.deepEqual(identitiesOf(store), [`identity/00000002 ${identityText('ours')}`]);
  rig.clock.advance(60_000);
  for (const text of ['', 'null', '{"format":2,"cluster":"ours"}']) {
    store.objects.set('identity/00000002', Buffer.from(text));
    await assert.rejects(storage.remove('a'), { fault: 'damaged' });
  }
  assert.deepEqual([storage.status().state, store.count('delete')], ['failing', 0]);
});

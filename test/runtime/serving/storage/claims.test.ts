import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BrokerError } from '../../../../src/base/errors.js';
import type { Command, CommandOutcome } from '../../../../src/metadata/catalogue/commands.js';
import { JSON_LENGTH_MAX } from '../../../../src/metadata/catalogue/limits.js';
import { answerClaimRequest, type ClaimCatalogue } from '../../../../src/runtime/serving/storage/claim-record.js';
import { identityName, identityText } from '../../../../src/runtime/serving/storage/identity.js';
import { ObjectError } from '../../../../src/storage/objects/ports.js';
import { FaultyStore, StorageRig } from './storage-rig.js';

const HELLO = new Uint8Array(Buffer.from('hello'));
const COPIED = { fault: 'foreign', message: /another copy of this data directory.*identity\/00000002/ };

/** The catalogue of a single node or a cluster. A node sees the changes of other nodes only after a proposal of its own. */
class Catalogue {
  record: { readonly value: string; readonly revision: number } | null = null;
  hasLeader = true;

  copy(): Catalogue {
    return Object.assign(new Catalogue(), this);
  }

  startNode(context: TestContext, store: FaultyStore): StorageRig {
    let seen = this.record;
    const propose = async ([command]: readonly Command[]): Promise<readonly CommandOutcome[]> => {
      if (!this.hasLeader) throw new BrokerError('RMQ-1029', '(no-leader)');
      assert.ok(command.kind === 'put-setting');
      const revision = this.record?.revision ?? 0;
      const isOk = command.expected === revision;
      if (isOk) this.record = { value: command.value.value, revision: revision + 1 };
      seen = this.record;
      return [{ isOk } as CommandOutcome];
    };
    const metadata = { catalogue: { reader: { get: () => seen } }, propose } as ClaimCatalogue;
    return new StorageRig(context, store, 'ours', (request) => answerClaimRequest(metadata, request));
  }
}

/** A store and the catalogue of a stopped broker that has uploaded `parts/old` to it. */
async function usedStore(context: TestContext): Promise<[FaultyStore, Catalogue]> {
  const [store, catalogue] = [new FaultyStore(), new Catalogue()];
  await catalogue.startNode(context, store).storage.upload('parts/old', [HELLO]);
  return [store, catalogue];
}

function namesIn({ objects }: FaultyStore, folder: string): string[] {
  return [...objects.keys()].filter((name) => name.startsWith(folder));
}

test('claims: a copy that starts after its original uploads, deletes and evicts nothing until it is handed the store', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const copied = catalogue.copy();
  const original = catalogue.startNode(context, store);
  assert.equal(original.storage.ownership.mayEvict, false, 'nothing is evicted before the first check');
  await original.elapse(0);
  assert.equal(original.storage.ownership.mayEvict, true);

  const copy = copied.startNode(context, store);
  await assert.rejects(copy.storage.upload('parts/new', [HELLO]), COPIED);
  await assert.rejects(copy.storage.remove('parts/old'), COPIED);
  assert.deepEqual(
    [copy.storage.status().state, copy.storage.ownership.mayEvict, namesIn(store, 'parts/')],
    ['foreign', false, ['parts/old']],
  );
  const { record } = copied;
  await copy.elapse(60_000);
  assert.equal(copied.record, record, 'further checks do not write to the catalogue');

  store.objects.set(identityName(2), Buffer.from(identityText('ours')));
  await copy.elapse(5000);
  await copy.storage.upload('parts/new', [HELLO]);
  assert.deepEqual([copy.storage.status().state, copy.storage.ownership.mayEvict], ['ok', true]);
  await assert.rejects(catalogue.startNode(context, store).storage.remove('parts/new'), { fault: 'foreign' });
});

test('claims: of two copies of a cluster that start at once, all nodes of one get the store and none of the other', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const catalogues = [catalogue, catalogue.copy()];
  const nodes = [0, 1, 1, 0, 1, 0].map((at) => [at, catalogues[at].startNode(context, store)] as const);
  const outcomes: string[][] = [[], []];
  await Promise.all(
    nodes.map(([at, { storage }], node) =>
      storage.upload(`parts/${node}`, [HELLO]).then(
        () => outcomes[at].push('stored'),
        (error: ObjectError) => outcomes[at].push(error.fault),
      ),
    ),
  );
  assert.deepEqual(outcomes.map(String).sort(), ['foreign,foreign,foreign', 'stored,stored,stored']);
  assert.equal(namesIn(store, 'parts/').length, 4);
});

test('claims: a snapshot of a running broker is outdated by its next upload, and old claims are deleted', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const original = catalogue.startNode(context, store);
  for (let round = 0; round < 5; round += 1) {
    await original.elapse(20_000);
    const snapshot = catalogue.copy();
    await original.storage.upload(`${round % 2 === 0 ? 'parts' : 'direct'}/${round}`, [HELLO]);
    await original.elapse(1000);
    await assert.rejects(snapshot.startNode(context, store).storage.remove('parts/0'), COPIED);
  }
  const { record } = catalogue;
  await original.storage.upload('checkpoints/one', [HELLO]);
  await original.elapse(60_000);
  assert.deepEqual([namesIn(store, 'claims/').length, catalogue.record], [3, record]);
});

test('claims: a running broker whose snapshot has taken the store neither completes an upload nor deletes', async (context) => {
  for (const write of ['upload', 'remove'] as const) {
    const [store, catalogue] = await usedStore(context);
    const original = catalogue.startNode(context, store);
    await original.elapse(0);
    await catalogue.copy().startNode(context, store).storage.upload('parts/new', [HELLO]);
    await assert.rejects(
      write === 'upload' ? original.storage.upload('parts/late', [HELLO]) : original.storage.remove('parts/new'),
      COPIED,
    );
    assert.deepEqual([original.storage.ownership.mayEvict, store.objects.has('parts/new')], [false, true]);
  }
});

test('claims: a broker keeps its store after crashes at any request', async (context) => {
  const [store, catalogue] = await usedStore(context);
  for (let requests = 0; requests < 14; requests += 1) {
    for (let crashes = 0; crashes < 2; crashes += 1) {
      const last = store.requests.length + requests;
      store.onRequest = () => {
        if (store.requests.length > last) throw new ObjectError('denied', 'the process has ended');
      };
      await Promise.allSettled([catalogue.startNode(context, store).storage.upload('parts/lost', [HELLO])]);
    }
    store.onRequest = () => {};
    await catalogue.startNode(context, store).storage.upload('parts/next', [HELLO]);
  }
});

test('claims: a node with another store, or one that cannot write, does not lock the other nodes out', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const stray = catalogue.startNode(context, new FaultyStore());
  store.onRequest = ({ kind }) => {
    if (kind === 'create') throw new ObjectError('denied', 'the credentials may only read');
  };
  for (let round = 0; round < 50; round += 1) {
    await stray.storage.upload(`parts/${round}`, [HELLO]);
    await stray.elapse(5000);
    await assert.rejects(catalogue.startNode(context, store).storage.upload('parts/new', [HELLO]), { fault: 'denied' });
  }
  store.onRequest = () => {};
  await catalogue.startNode(context, store).storage.upload('parts/new', [HELLO]);
});

test('claims: a broker that has used a copy of its store for a while keeps the store itself', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const replica = new FaultyStore();
  for (const [name, bytes] of store.objects) replica.objects.set(name, bytes);
  for (let start = 0; start < 3; start += 1) await catalogue.startNode(context, replica).storage.upload(`parts/${start}`, [HELLO]);
  await catalogue.startNode(context, store).storage.upload('parts/new', [HELLO]);
  assert.deepEqual(namesIn(store, 'parts/'), ['parts/old', 'parts/new']);
});

test('claims: without a leader of the catalogue, a running node goes on and a new one waits', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const running = catalogue.startNode(context, store);
  await running.storage.upload('parts/a', [HELLO]);
  catalogue.hasLeader = false;
  await running.elapse(120_000);
  await running.storage.upload('parts/b', [HELLO]);
  const started = catalogue.startNode(context, store);
  await assert.rejects(started.storage.upload('parts/c', [HELLO]), { fault: 'unavailable', message: /catalogue/ });
  catalogue.hasLeader = true;
  await started.storage.upload('parts/c', [HELLO]);
  await running.storage.upload('parts/d', [HELLO]);
});

test('claims: a store that is away does not stop evictions, and claims that have vanished are written again', async (context) => {
  const [store, catalogue] = await usedStore(context);
  const node = catalogue.startNode(context, store);
  store.onRequest = () => {
    throw new ObjectError('no-bucket', 'the folder does not exist');
  };
  await node.elapse(0);
  assert.equal(node.storage.ownership.mayEvict, true);
  store.onRequest = () => {};
  await node.storage.upload('parts/a', [HELLO]);
  for (const name of namesIn(store, 'claims/')) store.objects.delete(name);
  await node.storage.upload('parts/b', [HELLO]);
  assert.deepEqual(namesIn(store, 'claims/'), ['claims/00000001/000000000001']);
});

test('claims: a damaged claim stops uploads with a message that names the cure', async (context) => {
  const [store, catalogue] = await usedStore(context);
  await catalogue.startNode(context, store).storage.upload('parts/a', [HELLO]);
  const newest = namesIn(store, 'claims/').sort().at(-1) ?? assert.fail();
  store.objects.set(newest, Buffer.alloc(0));
  const node = catalogue.startNode(context, store);
  await assert.rejects(node.storage.upload('parts/b', [HELLO]), { fault: 'damaged', message: new RegExp(`${newest} .*Delete it`) });
  store.objects.delete(newest);
  await node.storage.upload('parts/b', [HELLO]);
});

test('claims: the record fits into a setting after many hand-overs', async (context) => {
  const catalogue = new Catalogue();
  for (let stores = 0; stores < 16; stores += 1) {
    const store = new FaultyStore();
    for (let start = 0; start < 70; start += 1) await catalogue.startNode(context, store).storage.upload('parts/a', [HELLO]);
  }
  assert.ok((catalogue.record?.value.length ?? Number.NaN) < JSON_LENGTH_MAX);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { BLOCK_STREAMS_FROM } from '../../../../src/base/stream-ids.js';
import { GroupOffsets } from '../../../../src/broker/topics/groups/group-offsets.js';
import { clusterHashOf, topicIdOf } from '../../../../src/broker/topics/streams/topic-id.js';
import { listCheckpoints } from '../../../../src/journal/checkpoints/checkpoint-object.js';
import { seedGroup } from '../../../../src/journal/checkpoints/seed-group.js';
import { capturedRecords, encodeState } from '../../../../src/metadata/catalogue/full-state.js';
import { ResourceTables } from '../../../../src/metadata/catalogue/resource-tables.js';
import { withTier } from '../../../../src/metadata/catalogue/stream-tier.js';
import { streamDefaults } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import type { Search } from '../../../../src/runtime/operations/restore/find-checkpoints.js';
import { planRestore, type RestorePlan } from '../../../../src/runtime/operations/restore/plan-restore.js';
import { writeFirstCheckpoints } from '../../../../src/runtime/operations/restore/write-checkpoints.js';
import { CatalogueCheckpoints } from '../../../../src/runtime/serving/storage/catalogue-checkpoints.js';
import { CATALOGUE_FOLDER } from '../../../../src/runtime/serving/storage/checkpoint-folders.js';
import { identityName, identityText } from '../../../../src/runtime/serving/storage/identity.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { ObjectError } from '../../../../src/storage/objects/ports.js';
import { CheckpointWorld, CREATED_MS, STREAM } from '../../../journal/checkpoints/checkpoint-world.js';

const OLD = 'old-cluster';

/** A catalogue that a test edits directly, and the main thread that writes its checkpoints. */
class CatalogueWorld {
  readonly tables = new ResourceTables();
  readonly checkpoints: CatalogueCheckpoints;
  readonly #world: CheckpointWorld;

  constructor(world: CheckpointWorld, createdAtMs = CREATED_MS) {
    const { tables } = this;
    this.#world = world;
    tables.put('cluster', { id: OLD, name: 'plant', createdAtMs, tokenHash: '', revision: 1 });
    const metadata = {
      catalogue: { reader: tables },
      status: { revision: 0, role: 'leader' as const },
      snapshot: async () => {
        const head = { revision: tables.revision, index: 9, atMs: 0, nodeIdNext: 4, streamIdNext: STREAM + 1, memoryStreamIdNext: 2 ** 30 };
        const records = [capturedRecords('stream', tables.capture('stream')), capturedRecords('setting', tables.capture('setting'))];
        return { clusterId: OLD, revision: tables.revision, chunks: [...encodeState({ head, records, requests: [] })] };
      },
    };
    const { remote, rig } = world;
    const random = new SeededRandom(createdAtMs);
    this.checkpoints = new CatalogueCheckpoints({ remote, metadata, intervalMs: () => 1000, clock: rig.clock, random, log: SILENT_LOGGER });
  }

  async putStream(name: string, id = STREAM, mode: 'behind' | 'off' = 'behind'): Promise<this> {
    const stream = { ...streamDefaults(), tenant: 'default', name, id, partitions: 1, takesQos0: false, origin: 'command' as const };
    this.tables.revision += 1;
    this.tables.put('stream', { ...withTier(stream, { mode }), revision: this.tables.revision });
    await this.round();
    return this;
  }

  async round(): Promise<void> {
    this.#world.rig.clock.advance(1000);
    this.checkpoints.tick();
    await new Promise(setImmediate);
  }

  async revisions(): Promise<number[]> {
    return (await listCheckpoints(this.#world.remote, CATALOGUE_FOLDER)).map(({ number }) => number);
  }
}

async function plan(world: CheckpointWorld, more: Partial<Search> = {}, owner = OLD): Promise<RestorePlan & { warnings: string }> {
  const warnings: string[] = [];
  const search = { remote: world.remote, beforeMs: null, skipsMissing: false, warn: (text: string) => void warnings.push(text), ...more };
  const planned = await planRestore(search, owner, 'new-cluster', world.rig.clock.nowMs());
  return { ...planned, warnings: warnings.join('\n') };
}

const spansOf = ({ report }: RestorePlan): string[] =>
  report.streams.flatMap(({ name, partitions }) => partitions.map(({ partition, start, end }) => `${name}/${partition} ${start}-${end}`));

function claimStore({ remote }: CheckpointWorld): void {
  remote.objects.set(identityName(1), { bytes: Buffer.from(identityText(OLD)), modifiedMs: 0 });
}

async function filledWorld(): Promise<[CheckpointWorld, CatalogueWorld]> {
  const world = new CheckpointWorld();
  claimStore(world);
  const catalogue = await new CatalogueWorld(world).putStream('events');
  for (const value of ['a', 'b', 'c']) await world.write([value, value]);
  return [world, catalogue];
}

test('catalogue checkpoints: they begin with the first tiered stream, go on after it is deleted, and the last three stay', async () => {
  const world = new CheckpointWorld();
  const catalogue = await new CatalogueWorld(world).putStream('local', 1, 'off');
  assert.equal(world.remote.objects.size, 0);
  await assert.rejects(plan(world), /the store has no checkpoint/);
  await catalogue.putStream('events');
  assert.equal(world.remote.objects.size, 0, 'a node that may still join a cluster does not claim the store');
  claimStore(world);
  await catalogue.round();
  await catalogue.round();
  assert.deepEqual(await catalogue.revisions(), [2]);
  catalogue.tables.delete('stream', { tenant: 'default', name: 'events' });
  catalogue.tables.put('deleted-stream', { id: STREAM, deletedAtMs: 0, revision: 2 });
  for (let round = 0; round < 3; round += 1) await catalogue.putStream('local', 1, 'off');
  assert.deepEqual(await catalogue.revisions(), [5, 4, 3]);

  const older = await new CatalogueWorld(world).putStream('events');
  assert.match(older.checkpoints.status?.fault ?? '', /is newer than this cluster's catalogue/);
  assert.deepEqual(await catalogue.revisions(), [5, 4, 3]);
});

test('catalogue checkpoints: an earlier copy that is handed the store replaces those of the former owner', async () => {
  const [world, former] = await filledWorld();
  for (const id of [1, 2]) await former.putStream(`local-${id}`, id, 'off');
  world.rig.clock.advance(1000);
  world.remote.objects.set(identityName(2), { bytes: Buffer.from(identityText(OLD)), modifiedMs: world.rig.clock.nowMs() });
  const copy = await new CatalogueWorld(world).putStream('events');
  await copy.putStream('after', 3, 'off');
  assert.deepEqual([await copy.revisions(), copy.checkpoints.status?.fault ?? null], [[2, 1], null]);

  const older = await new CatalogueWorld(world).putStream('events');
  assert.match(older.checkpoints.status?.fault ?? '', /is newer than this cluster's catalogue/);
});

test('catalogue checkpoints: one of the former owner that cannot be deleted is reported and tried again, without further uploads', async (t) => {
  const [world, former] = await filledWorld();
  for (const id of [1, 2]) await former.putStream(`local-${id}`, id, 'off');
  world.rig.clock.advance(1000);
  world.remote.objects.set(identityName(2), { bytes: Buffer.from(identityText(OLD)), modifiedMs: world.rig.clock.nowMs() });
  const removals = t.mock.method(world.remote, 'remove', () => Promise.reject(new ObjectError('denied', 'deleting is forbidden')));
  const uploads = t.mock.method(world.remote, 'upload');
  const copy = await new CatalogueWorld(world).putStream('events');
  for (let round = 0; round < 30; round += 1) await copy.round();
  assert.match(copy.checkpoints.status?.fault ?? '', /deleting is forbidden/);
  removals.mock.restore();
  for (let round = 0; round < 30; round += 1) await copy.round();
  assert.deepEqual([await copy.revisions(), copy.checkpoints.status?.fault ?? null, uploads.mock.callCount()], [[1], null, 1]);
});

test('restore: offsets get the new topic ids, and none is beyond the restored end', async () => {
  const [world, catalogue] = await filledWorld();
  await catalogue.putStream('local', 1, 'off');
  const commits = { behind: [STREAM, 2], ahead: [STREAM, 50], local: [1, 7], gone: [2, 7] };
  for (const [group, [stream, offset]] of Object.entries(commits))
    new GroupOffsets(world.group).commit(group, topicIdOf(clusterHashOf(OLD), stream), 0, { offset, leaderEpoch: 0, metadata: group }, 0);
  await world.rig.elapse(6000);
  const { groups, report } = await plan(world);
  const { group } = new CheckpointWorld();
  Array.from(seedGroup(group, groups.get(0)?.content ?? assert.fail('the group has a checkpoint')));
  const found = Object.entries(commits).map(
    ([name, [stream]]) => new GroupOffsets(group).find(name, topicIdOf(clusterHashOf('new-cluster'), stream), 0)?.offset,
  );
  assert.deepEqual([found, report.offsets, report.movedOffsets], [[2, 6, 0, undefined], 3, 2]);
});

test('restore: a log group that is ahead of the catalogue adds partitions, and no stream id is given out again', async () => {
  const [world, catalogue] = await filledWorld();
  for (const [scope, key] of [
    [0, 'formation.union'],
    [2, 'log.level'],
    [0, 'kafka.default_partitions'],
  ] as const)
    catalogue.tables.put('setting', { scope, key, value: '1', revision: 1 });
  await catalogue.putStream('events');
  await world.write(['d'], STREAM, 2);
  await world.write(['e'], STREAM + 5);
  const planned = await plan(world);
  const { tables, head } = planned.catalogue;
  assert.deepEqual(spansOf(planned), ['events/0 0-6', 'events/2 0-1']);
  assert.deepEqual([tables.streamOfId(STREAM)?.partitions, head.streamIdNext], [3, STREAM + 6]);
  assert.deepEqual(
    tables.capture('setting').map(({ key }) => key),
    ['kafka.default_partitions'],
  );
  assert.match(planned.warnings, /created after the catalogue's checkpoint, and do not come back: 1/);
});

test('restore: missing objects and unreadable log groups are refused unless they are given up', async () => {
  const [world] = await filledWorld();
  const [first, , last] = (await world.newest()).objects;
  world.remote.objects.delete(first.name);
  world.remote.objects.set(last.name, { bytes: Buffer.alloc(3), modifiedMs: 0 });
  await assert.rejects(plan(world), new RegExp(`missing or have a wrong length: ${first.name}, ${last.name}`));
  const planned = await plan(world, { skipsMissing: true });
  assert.deepEqual([spansOf(planned), planned.report.streams[0].partitions[0].lostOffsets], [['events/0 2-4'], 2]);
  for (const { name } of await world.names()) world.remote.objects.set(name, { bytes: Buffer.alloc(30), modifiedMs: 0 });
  await assert.rejects(plan(world), /the checkpoint \S+ cannot be used, because it does not match its checksum/);
  assert.deepEqual(spansOf(await plan(world, { skipsMissing: true })), []);
});

test('restore: when erased nodes went on under the same cluster id, the operator chooses the history', async () => {
  for (const hasLostCatalogue of [false, true]) {
    const [world] = await filledWorld();
    const lostMs = world.rig.clock.nowMs();
    const next = new CheckpointWorld(new MemoryDisk(), world);
    if (hasLostCatalogue) await new CatalogueWorld(next, CREATED_MS + 1).putStream('other');
    else await next.write(['z']);
    await assert.rejects(plan(next), hasLostCatalogue ? /the catalogue has 2 histories/ : /log group 0 has 2 histories/);
    assert.deepEqual(spansOf(await plan(next, { beforeMs: lostMs })), ['events/0 0-6']);
    // Another catalogue has given the stream's id to another stream, which must not get its records.
    assert.deepEqual(spansOf(await plan(next, { beforeMs: Number.POSITIVE_INFINITY })), hasLostCatalogue ? [] : ['events/0 0-1']);
  }
});

test('restore: it gives the same records again after it was interrupted at any upload, or was finished', async () => {
  for (const uploadsMax of [0, 1, 2]) {
    const [world] = await filledWorld();
    const first = await plan(world);
    let uploads = 0;
    const upload: typeof world.remote.upload = (name, pieces) =>
      uploads++ < uploadsMax ? world.remote.upload(name, pieces) : Promise.reject(new Error('killed'));
    await writeFirstCheckpoints({ upload }, first, new SeededRandom(1)).catch(() => {});
    const second = await plan(world, {}, 'new-cluster');
    assert.deepEqual([second.report.streams, second.report.oldClusterId], [first.report.streams, uploadsMax < 2 ? OLD : 'new-cluster']);
  }
});

test('restore: a lost stream with blocks of partitions raises the counter of ids, and does not move it into their range', async () => {
  const [world] = await filledWorld();
  await world.write(['a'], BLOCK_STREAMS_FROM + STREAM + 5);
  assert.equal((await plan(world)).catalogue.head.streamIdNext, STREAM + 6);
});

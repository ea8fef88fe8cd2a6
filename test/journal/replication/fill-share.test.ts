import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BLOCK, footerPrefix } from '../../../src/journal/keeper.js';
import { EntryBuilder, EntryMemory } from '../../../src/journal/log/entry-builder.js';
import { LINK_BYTES, writeLink } from '../../../src/journal/log/value-links.js';
import { Fill, FillEnded } from '../../../src/journal/replication/fill.js';
import { readFooters, readPart } from '../../../src/journal/replication/fill-source.js';
import { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import { encodeLogMark, NO_MARK } from '../../../src/journal/replication/log-record.js';
import type { LaneShare } from '../../../src/journal/replication/ports.js';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import type { SegmentEntry } from '../../../src/storage/ports.js';
import { applyTo, bytesOf, entryOf, storesOnDisk } from './stores.js';

const GROUPS = [0, 1, 2, 3, 4, 5];

function linkingEntry(group: number, index: number, target: { group: number; index: number }): SegmentEntry {
  const builder = new EntryBuilder(new EntryMemory(0));
  builder.start({ segment: 0, group, index }, 64);
  const at = builder.begin(BLOCK.link, LINK_BYTES);
  writeLink(builder.bytes, at, target, 1);
  return { group, index, bytes: builder.finish(1, 1, 0) };
}

/** A sealed segment from before a split. Group 4 links to shared values in entries of the groups 0 and 5. */
async function mixedCopy(copy: LaneCopy): Promise<LaneCopy> {
  await applyTo(copy, { kind: 'create', segment: 1 });
  for (const index of [1, 2])
    await applyTo(copy, { kind: 'append', segment: 1, entries: GROUPS.map((group) => entryOf(group, index, 400)) });
  const entries = [linkingEntry(4, 3, { group: 5, index: 1 }), linkingEntry(4, 4, { group: 0, index: 2 })];
  await applyTo(copy, { kind: 'append', segment: 1, entries });
  await applyTo(copy, { kind: 'seal', segment: 1, footers: GROUPS.map((group) => [footerPrefix(BLOCK.index, group), bytesOf('row')]) });
  return copy;
}

function fill(target: LaneCopy, source: LaneCopy, share: LaneShare | undefined, roomBytes = Number.POSITIVE_INFINITY) {
  const segments = source.list().map(({ id, bytes, isSealed }) => [id, bytes, isSealed] as const);
  return new Fill(target, {
    ask: async (request) =>
      request.kind === 'manifest'
        ? { kind: 'manifest', mark: encodeLogMark(NO_MARK), commit: 0, segments, share }
        : readPart({ copy: source, partBytes: 300, onDamage: () => assert.fail('nothing is damaged') }, request),
    apply: (operation) => applyTo(target, operation),
    hasRoom: (bytes) => bytes <= roomBytes,
    setAside: () => assert.fail('nothing is lost'),
  }).run();
}

function entriesOf(copy: LaneCopy): string {
  const names: string[] = [];
  copy.reader(1).scan((group, index) => names.push(`${group}.${index}`) > 0);
  return names.join(' ');
}

test('fill: of a segment from before a split, a copy gets its own entries and footers, and the values that they link to', async (t) => {
  const target = new LaneCopy(storesOnDisk(t)());
  await fill(target, await mixedCopy(new LaneCopy(storesOnDisk(t)())), [1, 3]);
  assert.equal(entriesOf(target), '0.2 1.1 1.2 4.1 4.2 4.3 4.4 5.1');
  assert.deepEqual(
    readFooters(target.reader(1)).map(([key]) => key[2]),
    [1, 4],
  );
});

test('fill: a leader of an older version names no share, and sends the whole segment', async () => {
  const [source, target] = [await mixedCopy(new LaneCopy(openMemoryStore())), new LaneCopy(openMemoryStore())];
  await fill(target, source, undefined);
  assert.equal(entriesOf(target), entriesOf(source));
});

test('fill: without room for the lane, a copy removes what the lane no longer has, and writes nothing', async () => {
  const target = new LaneCopy(openMemoryStore());
  await applyTo(target, { kind: 'create', segment: 7 });
  await assert.rejects(fill(target, await mixedCopy(new LaneCopy(openMemoryStore())), [0, 1], 2000), FillEnded);
  assert.deepEqual(target.list(), []);
});

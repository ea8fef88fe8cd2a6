import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { BLOCK } from '../../../src/journal/keeper.js';
import { EntryBuilder, EntryMemory } from '../../../src/journal/log/entry-builder.js';
import type { LaneCopy } from '../../../src/journal/replication/lane-copy.js';
import type { Operation } from '../../../src/journal/replication/operation.js';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import type { SegmentEntry, SegmentStore } from '../../../src/storage/ports.js';

/** @returns a function that opens a store in one new directory, again and again. The stores are closed when the test ends. */
export function storesOnDisk(t: TestContext): () => SegmentStore {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-replication-'));
  const stores: SegmentStore[] = [];
  t.after(async () => {
    for (const store of stores) await store.close();
    rmSync(directory, { recursive: true });
  });
  return () => stores[stores.push(openLmdbStore({ directory, flushDeadlineMs: 60_000 })) - 1];
}

/** A valid entry of the journal. */
export function entryOf(group: number, index: number, bytes = 100): SegmentEntry {
  const builder = new EntryBuilder(new EntryMemory(0));
  builder.start({ segment: 0, group, index }, bytes + 16);
  const at = builder.begin(BLOCK.table, bytes);
  builder.bytes.fill(index, at, at + bytes);
  return { group, index, bytes: builder.finish(1, 1, 0) };
}

export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function applyTo(copy: LaneCopy, operation: Operation): Promise<void> {
  return new Promise((resolve, reject) => copy.apply(operation, (error) => (error === null ? resolve() : reject(error))));
}

/** Everything that a copy has, in a form that can be compared. */
export function contentOf(copy: LaneCopy): object {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  const rows: string[] = [];
  copy.store.table.scan(new Uint8Array(0), (key, value) => rows.push(`${hex(key)}=${hex(value)}`) > 0, new Uint8Array(1));
  const segments = copy.list().map(({ id, isSealed }) => {
    const items: string[] = [];
    copy.reader(id).scan((group, index, bytes) => items.push(`${group}.${index}=${hex(bytes)}`) > 0);
    copy.reader(id).scanFooters(new Uint8Array(0), (key, value) => items.push(`${hex(key)}=${hex(value)}`) > 0);
    return { id, isSealed, items };
  });
  return { rows, segments };
}

/** The life of a lane: segments are filled, sealed and removed, and rows come, change and go. Some appends are long commits. */
export function lifeOfLane(segments: number): Operation[] {
  return Array.from({ length: segments }, (_, at): Operation[] => {
    const segment = at + 1;
    const append = (round: number, bytes: number): Operation => ({
      kind: 'append',
      segment,
      entries: [0, 3].map((group) => entryOf(group, 3 * at + round, bytes)),
    });
    const changes = [
      { key: bytesOf('latest'), value: bytesOf(`after ${segment}`) },
      { key: bytesOf(`row ${segment}`), value: bytesOf('there') },
      { key: bytesOf(`row ${segment - 2}`), value: null },
    ];
    return [
      { kind: 'create', segment },
      append(1, 100),
      append(2, 20_000),
      { kind: 'table', changes },
      append(3, 100),
      ...(segment < segments ? [{ kind: 'seal', segment, footers: [[bytesOf('footer'), bytesOf(`of ${segment}`)]] } as const] : []),
      ...(segment > 4 ? [{ kind: 'remove', segment: segment - 4 } as const] : []),
    ];
  }).flat();
}

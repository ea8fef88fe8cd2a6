import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { isReference, rangeOf } from '../../../../src/journal/direct/reference.js';
import { BLOCK } from '../../../../src/journal/keeper.js';
import { checkEntry, forEachBlock, RECORDS_HEAD_BYTES, readU32, readU48 } from '../../../../src/journal/log/entry.js';
import { STARTS_TABLE } from '../../../../src/journal/log/retention.js';
import { partitionKeyOf } from '../../../../src/journal/partition-key.js';
import type { PartitionKey } from '../../../../src/journal/ports.js';
import { integersOf, MANIFEST_TABLE } from '../../../../src/journal/remote/manifest.js';
import { decodeRow, type RemoteObject } from '../../../../src/journal/remote/remote-object.js';
import { readChanges } from '../../../../src/journal/state/change-block.js';
import type { SegmentEntry } from '../../../../src/storage/ports.js';
import { EPOCH_MS, type Scheduler } from '../scheduler.js';
import type { ObjectLife, StoreHistory } from './store-history.js';

interface WatchedGroup {
  lastIndex: number;
  /** The names of its tables, by their numbers. */
  readonly tables: string[];
}

/**
 * Follows the committed manifests without asking the broker. It reads each entry when the first disk stores it in a segment, which in a cluster
 * happens only after a majority has committed it.
 */
export class ManifestWatch {
  readonly #scheduler: Scheduler;
  readonly #history: StoreHistory;
  readonly #groups = new Map<number, WatchedGroup>();
  readonly #objects = new Map<string, RemoteObject>();
  readonly #batches = new Map<PartitionKey, { readonly first: number; readonly end: number }[]>();
  /** The references to objects of direct streams that readers still follow, in the order of their offsets. */
  readonly #references = new Map<PartitionKey, { readonly life: ObjectLife; readonly end: number }[]>();
  readonly #logStarts = new Map<PartitionKey, number>();

  constructor(scheduler: Scheduler, history: StoreHistory) {
    this.#scheduler = scheduler;
    this.#history = history;
  }

  /** The offset up to which the manifest has every committed batch of a partition that has not expired. A lost commit leaves a gap in offsets. */
  uploadedTo(partition: PartitionKey): number {
    const parts = [...this.#objects.values()].flatMap((object) => object.parts.filter(({ key }) => key === partition));
    const batches = this.#batches.get(partition) ?? [];
    const logStart = this.#logStarts.get(partition) ?? 0;
    const missing = batches.find(({ first, end }) => end > logStart && !parts.some((part) => part.first <= first && end <= part.end));
    return missing?.first ?? batches.at(-1)?.end ?? 0;
  }

  onStored(entries: readonly SegmentEntry[]): void {
    for (const { group: id, index, bytes } of entries) {
      const group = this.#groups.get(id) ?? { lastIndex: 0, tables: [] };
      // Other copies and rewritten segments store an entry again.
      if (index <= group.lastIndex || checkEntry(bytes, id, index) !== null) continue;
      this.#groups.set(id, group);
      group.lastIndex = index;
      forEachBlock(bytes, (kind, from, to) => {
        if (kind === BLOCK.table) this.#onChanges(group, bytes.subarray(from, to));
        else if (kind === BLOCK.records) this.#onBatch(bytes.subarray(from, to));
      });
    }
  }

  #onBatch(block: Uint8Array): void {
    const partition = partitionKeyOf(readU32(block, 0), readU32(block, 4));
    const batches = this.#batches.get(partition) ?? [];
    const view = new BatchView();
    view.reset(block, RECORDS_HEAD_BYTES, block.length);
    batches.push({ first: view.baseOffset, end: view.lastOffset + 1 });
    this.#batches.set(partition, batches);
    if (!isReference(block, RECORDS_HEAD_BYTES)) return;
    const life = this.#history.lifeOf(rangeOf(block, RECORDS_HEAD_BYTES, block.length).name);
    life.references += 1;
    this.#references.set(partition, [...(this.#references.get(partition) ?? []), { life, end: view.lastOffset + 1 }]);
    this.#scheduler.trace?.(`manifest: ${partition}:${view.baseOffset}-${view.lastOffset + 1} refers to ${life.name}`);
  }

  /** Nobody follows the partition's references below the offset any more. */
  #release(partition: PartitionKey, offset: number): void {
    const references = this.#references.get(partition) ?? [];
    while (references.length > 0 && references[0].end <= offset) {
      const [{ life }] = references.splice(0, 1);
      life.references -= 1;
      life.releasedMs = this.#scheduler.monotonicMs();
    }
  }

  #onLogStart(partition: PartitionKey, offset: number): void {
    this.#logStarts.set(partition, offset);
    this.#release(partition, offset);
  }

  #onChanges({ tables }: WatchedGroup, block: Uint8Array): void {
    const evicted: [partition: PartitionKey, offset: number][] = [];
    readChanges(block, 0, block.length, {
      onDefine: (number, name) => {
        tables[number] = name;
      },
      onPut: (number, key, bytes, from, to) => {
        const row = bytes.subarray(from, to);
        if (tables[number] === MANIFEST_TABLE.localStarts) evicted.push([Number(key), integersOf(row)[0]]);
        else if (tables[number] === STARTS_TABLE) this.#onLogStart(Number(key), readU48(row, 0));
        else if (tables[number] === MANIFEST_TABLE.objects) this.#onNamed(decodeRow(key, row));
        else if (tables[number] === MANIFEST_TABLE.expired) this.#onGivenUp(key, integersOf(row)[0]);
      },
      onDelete: (number, name) => {
        if (tables[number] === MANIFEST_TABLE.objects && this.#objects.delete(name)) this.#history.lifeOf(name).isNamed = false;
      },
    });
    // The rows of one entry are committed together, so these are judged after all others.
    for (const [partition, offset] of evicted) {
      this.#release(partition, offset);
      this.#scheduler.trace?.(`manifest: partition ${partition} is evicted below ${offset}`);
      this.#history.evictions.push({ partition, offset, uploadedTo: this.uploadedTo(partition), atMs: this.#scheduler.monotonicMs() });
    }
  }

  #onNamed(object: RemoteObject): void {
    const life = this.#history.lifeOf(object.name);
    life.namedChecksum = object.checksum;
    life.isNamed = true;
    this.#objects.set(object.name, object);
    this.#scheduler.trace?.(
      `manifest: ${object.name} has ${object.parts.map(({ key, first, end }) => `${key}:${first}-${end}`).join(' ')}`,
    );
  }

  #onGivenUp(name: string, sinceMs: number): void {
    this.#history.lifeOf(name).givenUp ??= sinceMs === 0 ? 'orphan' : sinceMs - EPOCH_MS;
    this.#scheduler.trace?.(`manifest: ${name} ${sinceMs === 0 ? 'is an orphan' : 'has expired'}`);
  }
}

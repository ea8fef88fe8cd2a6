import type { StoredObject } from '../../storage/objects/ports.js';
import { RunReader } from '../index/run-codec.js';
import type { Offset, PartitionKey, Sequence, StateTable } from '../ports.js';
import { IntegerWriter } from './integer-writer.js';
import { RemoteLog } from './remote-log.js';
import { decodeRow, encodeRow, type PartPlace, RemoteObject, type RemotePart } from './remote-object.js';

/*
  The manifest of a log group says which of its records are in which object. It is rows of the group's tables, so it is replicated with the
  log, and a deposed leader cannot change it. An object that it does not name does not exist for readers.

    remote-object    name of an object   -> see remote-object.ts
    remote-expired   name of an object   -> the start of its grace period | its bytes
    local-start      partition key       -> the offset below which records are read from the store
    remote-own       'folder'            -> the folder of the group's objects, UTF-8
*/
export const MANIFEST_TABLE = {
  objects: 'remote-object',
  expired: 'remote-expired',
  localStarts: 'local-start',
  own: 'remote-own',
} as const;

/** The state tables of the manifest's log group. */
export interface ManifestTables {
  table(name: string): StateTable;
  isSaved(table: string, key: string): boolean;
}

export class Manifest {
  /** In the order of their uploads. */
  readonly objects: Map<string, RemoteObject> = new Map();
  readonly logs: Map<PartitionKey, RemoteLog> = new Map();
  readonly #tables: ManifestTables;

  constructor(tables: ManifestTables) {
    this.#tables = tables;
  }

  /** At the start, when the tables are replayed. @throws WireViolation. */
  load(): void {
    const objects = Array.from(this.#tables.table(MANIFEST_TABLE.objects).entries(), ([name, row]) => decodeRow(name, row));
    for (const object of objects.sort((a, b) => a.uploadedMs - b.uploadedMs)) this.objects.set(object.name, object);
    for (const part of objects.flatMap(({ parts }) => parts).sort((a, b) => a.first - b.first)) this.#logOf(part.key).add(part);
    for (const [key, row] of this.#tables.table(MANIFEST_TABLE.localStarts).entries()) {
      const log = this.logs.get(Number(key));
      if (log !== undefined) [log.localStart] = integersOf(row);
    }
  }

  /** The object was uploaded and verified. It counts from now on, and durably with the open commit. */
  add(stored: StoredObject, uploadedMs: number, places: readonly PartPlace[]): void {
    const object = new RemoteObject(stored, uploadedMs, places);
    this.objects.set(object.name, object);
    for (const part of object.parts) this.#logOf(part.key).add(part);
    this.#tables.table(MANIFEST_TABLE.objects).put(object.name, encodeRow(object));
  }

  isSaved({ name }: RemoteObject): boolean {
    return this.#tables.isSaved(MANIFEST_TABLE.objects, name);
  }

  setLocalStart(key: PartitionKey, offset: Offset): void {
    this.#logOf(key).localStart = offset;
    this.#tables.table(MANIFEST_TABLE.localStarts).put(String(key), rowOf(offset));
  }

  /**
   * No crash can bring back the records of a partition below the offset. An object whose last part goes leaves the manifest, and waits for
   * its deletion.
   */
  forgetBelow(key: PartitionKey, offset: Offset, nowMs: number): void {
    const log = this.logs.get(key);
    if (log === undefined) return;
    for (const part of log.takeBelow(offset)) {
      const { object } = part;
      object.parts = object.parts.filter((other) => other !== part);
      if (object.parts.length > 0) continue;
      this.objects.delete(object.name);
      this.#tables.table(MANIFEST_TABLE.objects).delete(object.name);
      this.expire(object, nowMs);
    }
    if (log.parts.length > 0) return;
    this.logs.delete(key);
    this.#tables.table(MANIFEST_TABLE.localStarts).delete(String(key));
  }

  /** Notes an object that nobody needs. Its grace period counts from `sinceMs`. */
  expire({ name, bytes }: Pick<StoredObject, 'name' | 'bytes'>, sinceMs: number): void {
    this.#tables.table(MANIFEST_TABLE.expired).put(name, rowOf(Math.floor(sinceMs), bytes));
  }

  /** The parts that may have the sequence below the local start of their partition. */
  evictedAround(sequence: Sequence): RemotePart[] {
    const found: RemotePart[] = [];
    for (const { firstSequence, endSequence, parts } of this.objects.values()) {
      if (sequence < firstSequence || sequence >= endSequence) continue;
      for (const part of parts)
        if (sequence >= part.firstSequence && sequence < part.endSequence && part.first < (this.logs.get(part.key)?.localStart ?? 0))
          found.push(part);
    }
    return found;
  }

  /** Whether an object has a sequence from `first` to `last`. */
  overlaps(first: Sequence, last: Sequence): boolean {
    for (const object of this.objects.values()) if (object.firstSequence <= last && object.endSequence > first) return true;
    return false;
  }

  #logOf(key: PartitionKey): RemoteLog {
    const log = this.logs.get(key) ?? new RemoteLog();
    this.logs.set(key, log);
    return log;
  }
}

export function rowOf(...integers: readonly number[]): Uint8Array {
  const writer = new IntegerWriter();
  writer.write(...integers);
  return writer.take();
}

/** @throws WireViolation. */
export function integersOf(row: Uint8Array): number[] {
  const reader = new RunReader();
  reader.reset(row, 0, row.length, 0);
  const integers: number[] = [];
  while (!reader.isAtEnd) integers.push(reader.readInteger());
  return integers;
}

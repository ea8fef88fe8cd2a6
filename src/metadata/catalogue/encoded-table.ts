import { assert } from '../../base/assert.js';
import type { MapEntry } from '../../base/shared-map.js';
import { WireReader } from '../../wire/reader.js';
import { WireWriter } from '../../wire/writer.js';
import type { AccessStore } from './access-store.js';
import { readRecord, recordBytesMax, writeRecord } from './record-forms.js';
import type { Table } from './resource-table.js';
import type { ResourceRecord } from './resources.js';

export type EncodedKind = 'user' | 'acl-rule';

export interface TableLayout<K extends EncodedKind> {
  readonly kind: K;
  /** The first character of the keys of the records, and of the names of their counters. */
  readonly prefix: string;
  /** The keys of the record's index entries, which have no value. */
  indexKeys(record: ResourceRecord<K>): readonly string[];
  /** A counter that the record adds to, beside those of its kind and its tenant. */
  counterOf(record: ResourceRecord<K>): string | null;
}

/** Decoded records that a table remembers. It forgets all of them when there are more. */
const CACHED_MAX = 1024;
const NO_VALUE: Uint8Array = new Uint8Array(0);

/** A table whose records are encoded in an access store, and decoded when they are read. */
export class EncodedTable<K extends EncodedKind> implements Table<ResourceRecord<K>> {
  readonly #store: AccessStore;
  readonly #layout: TableLayout<K>;
  readonly #cache = new Map<string, ResourceRecord<K>>();
  /** Records that this thread has in another form than the store. */
  readonly #overrides = new Map<string, ResourceRecord<K>>();
  #scratch: Uint8Array = NO_VALUE;

  constructor(store: AccessStore, layout: TableLayout<K>) {
    this.#store = store;
    this.#layout = layout;
  }

  get size(): number {
    return this.#store.counter(this.#layout.prefix);
  }

  countIn(tenant: string): number {
    return tenant === '' ? 0 : this.#store.counter(this.#layout.prefix + tenant);
  }

  get(key: string): ResourceRecord<K> | null {
    const known = this.#overrides.get(key) ?? this.#cache.get(key);
    if (known !== undefined) return known;
    const record = this.#stored(key);
    if (record === null) return null;
    if (this.#cache.size === CACHED_MAX) this.#cache.clear();
    this.#cache.set(key, record);
    return record;
  }

  set(key: string, record: ResourceRecord<K>): void {
    this.#replace(key, this.#stored(key), record, record.revision);
  }

  delete(key: string, revision: number): void {
    const before = this.#stored(key);
    assert(before !== null, 'what is deleted is there');
    this.#replace(key, before, null, revision);
  }

  /** Tells a table that only reads the store that a record has changed. @param override is returned instead of the stored record. */
  onChanged(key: string, override: ResourceRecord<K> | null): void {
    this.#cache.delete(key);
    if (override === null) this.#overrides.delete(key);
    else this.#overrides.set(key, override);
  }

  scan(from: string, visit: (record: ResourceRecord<K>, key: string) => boolean): void {
    for (const [stored, bytes] of this.#store.entries(this.#layout.prefix, from)) {
      const key = stored.slice(1);
      if (!visit(this.#overrides.get(key) ?? this.#decode(bytes), key)) return;
    }
  }

  capture(): ResourceRecord<K>[] {
    const records: ResourceRecord<K>[] = [];
    this.scan('', (record) => records.push(record) > 0);
    return records;
  }

  /** Yields the encoded records as they were at the revision, in the order of their keys. The table may change meanwhile. */
  encoded(revision: number): Iterator<MapEntry, undefined> {
    return this.#store.entries(this.#layout.prefix, '', revision);
  }

  #replace(key: string, before: ResourceRecord<K> | null, after: ResourceRecord<K> | null, revision: number): void {
    const store = this.#store;
    const layout = this.#layout;
    const keysBefore = before === null ? [] : layout.indexKeys(before);
    const keysAfter = after === null ? [] : layout.indexKeys(after);
    store.set(layout.prefix + key, after === null ? null : this.#encode(after), revision);
    for (const indexKey of keysBefore) if (!keysAfter.includes(indexKey)) store.set(indexKey, null, revision);
    for (const indexKey of keysAfter) if (!keysBefore.includes(indexKey)) store.set(indexKey, NO_VALUE, revision);
    if (before !== null) this.#count(before, -1);
    if (after !== null) this.#count(after, 1);
    this.#cache.delete(key);
  }

  #count(record: ResourceRecord<K>, amount: number): void {
    const { prefix, counterOf } = this.#layout;
    const further = counterOf(record);
    this.#store.add(prefix, amount);
    this.#store.add(prefix + record.tenant, amount);
    if (further !== null) this.#store.add(further, amount);
  }

  #stored(key: string): ResourceRecord<K> | null {
    const bytes = this.#store.get(this.#layout.prefix + key);
    return bytes === null ? null : this.#decode(bytes);
  }

  /** The result is valid until the next call. */
  #encode(record: ResourceRecord<K>): Uint8Array {
    const bytesMax = recordBytesMax(this.#layout.kind, record);
    if (this.#scratch.length < bytesMax) this.#scratch = new Uint8Array(2 * bytesMax);
    const writer = new WireWriter(this.#scratch);
    writeRecord(writer, this.#layout.kind, record);
    return this.#scratch.subarray(0, writer.position);
  }

  #decode(bytes: Uint8Array): ResourceRecord<K> {
    return readRecord(new WireReader(bytes, 0, bytes.length), this.#layout.kind);
  }
}

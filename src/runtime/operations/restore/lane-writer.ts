import { assert } from '../../../base/assert.js';
import { readRows } from '../../../journal/replication/fill-source.js';
import { LaneCopy } from '../../../journal/replication/lane-copy.js';
import type { Operation } from '../../../journal/replication/operation.js';
import type { HeldSegment } from '../../../journal/snapshot/held-segment.js';
import type { SegmentEntry, SegmentId, SegmentStore, TableChange } from '../../../storage/ports.js';

/** Each write is flushed, so the small parts of a backup are joined. */
const WRITE_BYTES = 2 * 2 ** 20;
const FIRST_KEY = new Uint8Array(1);

/** Builds one lane from the operations of backups. Its methods reject with a StoreError. */
export class LaneWriter {
  readonly #open: () => SegmentStore;
  #copy: LaneCopy;
  #segment = 0;
  #entries: SegmentEntry[] = [];
  #changes: TableChange[] = [];
  #bytes = 0;

  constructor(open: () => SegmentStore) {
    this.#open = open;
    this.#copy = new LaneCopy(open());
  }

  /** `create` replaces a segment that an earlier pass has written. */
  async write(operation: Operation): Promise<void> {
    const joins = operation.kind === 'table' || (operation.kind === 'append' && operation.segment === this.#segment);
    if (!joins || this.#bytes >= WRITE_BYTES) await this.flush();
    if (operation.kind === 'table') {
      for (const change of operation.changes) {
        this.#changes.push(change);
        this.#bytes += change.key.length + (change.value?.length ?? 0);
      }
    } else if (operation.kind === 'append') {
      this.#segment = operation.segment;
      for (const entry of operation.entries) {
        this.#entries.push(entry);
        this.#bytes += entry.bytes.length;
      }
    } else {
      if (operation.kind === 'create' && this.#copy.has(operation.segment)) await this.keepOnly((id) => id !== operation.segment);
      await this.#apply(operation);
    }
  }

  async flush(): Promise<void> {
    if (this.#changes.length > 0) await this.#apply({ kind: 'table', changes: this.#changes });
    if (this.#entries.length > 0) await this.#apply({ kind: 'append', segment: this.#segment, entries: this.#entries });
    this.#entries = [];
    this.#changes = [];
    this.#bytes = 0;
  }

  async keepOnly(keeps: (id: SegmentId) => boolean): Promise<void> {
    await this.flush();
    const unwanted = this.#copy.list().filter(({ id }) => !keeps(id));
    for (const { id } of unwanted) await this.#apply({ kind: 'remove', segment: id });
    // A later pass may use the number again, so the store's background work on the removed file must end first.
    if (unwanted.length > 0) await this.#reopen();
  }

  async clearTable(): Promise<void> {
    await this.flush();
    for (;;) {
      const rows = readRows(this.#copy.store.table, FIRST_KEY, WRITE_BYTES);
      if (rows.length === 0) return;
      await this.#apply({ kind: 'table', changes: rows.map(({ key }) => ({ key, value: null })) });
    }
  }

  /** Replaces all segments with the sealed ones of another lane, and shares their files as a split does. */
  async inherit(parent: LaneWriter): Promise<void> {
    await this.keepOnly(() => false);
    const [source, target] = [parent.#copy.store, this.#copy.store];
    assert(source.share !== undefined && target.link !== undefined, 'both stores can share segments');
    const shared = [];
    for (const { id, isSealed } of source.list()) if (isSealed) shared.push(source.share(id));
    await target.link(shared);
    await this.#reopen();
  }

  /** Whether the flushed segment ends as a manifest says. */
  has({ id, state, runs }: HeldSegment): boolean {
    const copy = this.#copy;
    if (!copy.has(id) || copy.isSealed(id) !== (state === 'sealed')) return false;
    return state === 'sealed' || runs.every(({ group, last: [index] }) => copy.lastIndexOf(id, group) === index);
  }

  close(): Promise<void> {
    return this.#copy.store.close();
  }

  async #reopen(): Promise<void> {
    await this.close();
    this.#copy = new LaneCopy(this.#open());
  }

  #apply(operation: Operation): Promise<void> {
    return new Promise((resolve, reject) => this.#copy.apply(operation, (error) => (error === null ? resolve() : reject(error))));
  }
}

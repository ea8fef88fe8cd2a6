import { LaneCopy } from '../../journal/replication/lane-copy.js';
import type { Operation } from '../../journal/replication/operation.js';
import type { SegmentEntry, SegmentStore } from '../../storage/ports.js';

/** Each write is flushed, so the small parts of a backup are joined. */
const WRITE_BYTES = 2 * 2 ** 20;

/** Builds one lane from the operations of a backup. Its methods reject with a StoreError. */
export class LaneWriter {
  readonly #copy: LaneCopy;
  #segment = 0;
  #entries: SegmentEntry[] = [];
  #bytes = 0;

  constructor(store: SegmentStore) {
    this.#copy = new LaneCopy(store);
  }

  async write(operation: Operation): Promise<void> {
    if (operation.kind !== 'append' || operation.segment !== this.#segment || this.#bytes >= WRITE_BYTES) await this.flush();
    if (operation.kind !== 'append') return await this.#apply(operation);
    this.#segment = operation.segment;
    for (const entry of operation.entries) {
      this.#entries.push(entry);
      this.#bytes += entry.bytes.length;
    }
  }

  async flush(): Promise<void> {
    if (this.#entries.length > 0) await this.#apply({ kind: 'append', segment: this.#segment, entries: this.#entries });
    this.#entries = [];
    this.#bytes = 0;
  }

  close(): Promise<void> {
    return this.#copy.store.close();
  }

  #apply(operation: Operation): Promise<void> {
    return new Promise((resolve, reject) => this.#copy.apply(operation, (error) => (error === null ? resolve() : reject(error))));
  }
}

import type { NamedTable } from './named-table.js';

interface DurableValue {
  readonly table: NamedTable;
  readonly key: string;
  /** Undefined: the row did not exist. */
  readonly value: Uint8Array | undefined;
}

/**
 * The values that rows had before the entries that are not durable yet. A reopened group gets its tables from here, because reading
 * them from the checkpoint and the log again would hold the shard for as long as a start. The values are views, not copies.
 */
export class DurableValues {
  /** Oldest first. A row appears once for each entry that changed it. */
  #values: DurableValue[] = [];
  /** How many were forgotten before the first. */
  #forgotten = 0;

  /** Stands for all values that were noted so far. */
  get mark(): number {
    return this.#forgotten + this.#values.length;
  }

  note(table: NamedTable, key: string, value: Uint8Array | undefined): void {
    this.#values.push({ table, key, value });
  }

  /** The changes up to the mark are durable. */
  forget(mark: number): void {
    this.#values.splice(0, mark - this.#forgotten);
    this.#forgotten = mark;
  }

  /** Gives the rows their durable values, and keeps one note for each row. */
  restore(isKept: (table: string) => boolean): void {
    const oldest = new Map<string, DurableValue>();
    for (const noted of this.#values) {
      const name = `${noted.table.number}.${noted.key}`;
      if (!oldest.has(name) && !isKept(noted.table.name)) oldest.set(name, noted);
    }
    for (const { table, key, value } of oldest.values()) {
      if (value === undefined) table.delete(key);
      else table.put(key, value);
    }
    this.#values = [...oldest.values()];
  }
}

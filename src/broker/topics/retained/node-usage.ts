import { GAUGE, METERS_COUNT, NO_ROW, type QuotaRows } from '../quotas/ports.js';
import type { OtherShards, Usage } from './retained-usage.js';

const KIB = 1024;
const NO_RATES: readonly number[] = new Array<number>(METERS_COUNT).fill(0);

/** What this shard has added to a row. */
interface Contribution {
  readonly row: number;
  messages: number;
  kibibytes: number;
}

/**
 * Counts the retained messages of a node's shards together, in the shared quota table. Topics are never spread quite evenly, so equal
 * shares of a limit would refuse messages before the node has reached it.
 */
export class NodeUsage implements OtherShards {
  readonly #rows: QuotaRows;
  /** The key is a tenant, or null for the whole node. */
  readonly #contributions = new Map<string | null, Contribution>();

  constructor(rows: QuotaRows) {
    this.#rows = rows;
  }

  report(tenant: string | null, { messages, bytes }: Usage): void {
    const own = this.#contributionTo(tenant);
    if (own.row === NO_ROW) return;
    const kibibytes = Math.floor(bytes / KIB);
    if (messages !== own.messages) this.#rows.add(own.row, GAUGE.retained, messages - own.messages);
    if (kibibytes !== own.kibibytes) this.#rows.add(own.row, GAUGE.storage, kibibytes - own.kibibytes);
    own.messages = messages;
    own.kibibytes = kibibytes;
  }

  messagesOf(tenant: string | null): number {
    const { row, messages } = this.#contributionTo(tenant);
    return row === NO_ROW ? 0 : this.#rows.sum(row, GAUGE.retained) - messages;
  }

  bytesOf(tenant: string | null): number {
    const { row, kibibytes } = this.#contributionTo(tenant);
    return row === NO_ROW ? 0 : (this.#rows.sum(row, GAUGE.storage) - kibibytes) * KIB;
  }

  /** Gives back the row of a deleted tenant. */
  forget(tenant: string): void {
    const own = this.#contributions.get(tenant);
    if (own === undefined) return;
    this.report(tenant, { messages: 0, bytes: 0 });
    if (own.row !== NO_ROW) this.#rows.release(own.row);
    this.#contributions.delete(tenant);
  }

  /** If the table is full, there is no row, and the shard counts only its own messages. */
  #contributionTo(tenant: string | null): Contribution {
    let own = this.#contributions.get(tenant);
    if (own === undefined) {
      own = { row: this.#rows.hold(tenant === null ? 'retained' : `retained ${tenant}`, NO_RATES, 0), messages: 0, kibibytes: 0 };
      this.#contributions.set(tenant, own);
    }
    return own;
  }
}

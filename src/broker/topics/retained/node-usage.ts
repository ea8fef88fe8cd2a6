import { GAUGE, type Gauge, METERS_COUNT, NO_ROW, type QuotaRows } from '../quotas/ports.js';
import type { OtherShards, Usage } from './retained-usage.js';

const KIB = 1024;
const NO_RATES: readonly number[] = new Array<number>(METERS_COUNT).fill(0);

/** The counts that this shard has added to a row of the quota table. */
interface Contribution {
  readonly row: number;
  messages: number;
  kibibytes: number;
}

/**
 * Counts the retained or delayed messages of a node's shards together, in the shared quota table. Topics are never spread quite evenly, so equal
 * shares of a limit would refuse messages before the node has reached it. The price is that shards which check at the same moment, or
 * while another shard is still loading, can go beyond the limit.
 */
export class NodeUsage implements OtherShards {
  readonly #rows: QuotaRows;
  readonly #name: string;
  /** The key is a tenant, or null for the whole node. */
  readonly #contributions = new Map<string | null, Contribution>();

  constructor(rows: QuotaRows, name: 'retained' | 'delayed' = 'retained') {
    this.#name = name;
    this.#rows = rows;
    this.#contributionTo(null); // Clients may fill the table later.
  }

  report(tenant: string | null, { messages, bytes }: Usage): void {
    const own = this.#contributionTo(tenant);
    if (own === null) return;
    const kibibytes = Math.floor(bytes / KIB);
    if (messages !== own.messages) this.#rows.add(own.row, GAUGE.retained, messages - own.messages);
    if (kibibytes !== own.kibibytes) this.#rows.add(own.row, GAUGE.storage, kibibytes - own.kibibytes);
    own.messages = messages;
    own.kibibytes = kibibytes;
    if (tenant !== null && messages === 0) this.release(tenant);
  }

  messagesOf(tenant: string | null): number {
    return this.#sumOf(tenant, GAUGE.retained) - (this.#contributions.get(tenant)?.messages ?? 0);
  }

  bytesOf(tenant: string | null): number {
    return (this.#sumOf(tenant, GAUGE.storage) - (this.#contributions.get(tenant)?.kibibytes ?? 0)) * KIB;
  }

  /** Gives back the row of a tenant that has no messages on this shard. */
  release(tenant: string): void {
    const own = this.#contributions.get(tenant);
    if (own === undefined) return;
    this.#rows.release(own.row);
    this.#contributions.delete(tenant);
  }

  /** Reading holds no row, because idle tenants would fill the table. */
  #sumOf(tenant: string | null, gauge: Gauge): number {
    const row = this.#contributions.get(tenant)?.row ?? this.#rows.find(this.#rowNameOf(tenant));
    return row === NO_ROW ? 0 : this.#rows.sum(row, gauge);
  }

  #rowNameOf(tenant: string | null): string {
    return tenant === null ? this.#name : `${this.#name} ${tenant}`;
  }

  /** @returns null while the table has no room. The shard then counts only its own messages, and its next report makes up for that. */
  #contributionTo(tenant: string | null): Contribution | null {
    const known = this.#contributions.get(tenant);
    if (known !== undefined) return known;
    const row = this.#rows.hold(this.#rowNameOf(tenant), NO_RATES, 0);
    if (row === NO_ROW) return null;
    const own = { row, messages: 0, kibibytes: 0 };
    this.#contributions.set(tenant, own);
    return own;
  }
}

import type { ShardLimits } from '../limits.js';
import { GAUGE, METERS_COUNT, NO_ROW, type QuotaRows } from '../quotas/ports.js';

const KIB = 1024;
const NO_RATES: readonly number[] = new Array<number>(METERS_COUNT).fill(0);
/** Long backlogs leave the rest of each limit to the devices that wait for a few commands. */
const LARGE_SHARE_MAX = 0.75;

/** What this shard adds to one row of the quota table. */
interface Share {
  readonly row: number;
  bytes: number;
  reportedKib: number;
}

/** Counts the kept records of all shards of the node together, so that each limit can be used in full. */
export class KeptBudget {
  readonly #rows: QuotaRows;
  readonly #limits: Pick<ShardLimits, 'keptBytesMax' | 'keptTenantBytesMax'>;
  /** The key is a tenant, or null for the node. */
  readonly #shares = new Map<string | null, Share>();

  constructor(rows: QuotaRows, limits: Pick<ShardLimits, 'keptBytesMax' | 'keptTenantBytesMax'>) {
    this.#rows = rows;
    this.#limits = limits;
  }

  /** The bytes of this shard. */
  get bytes(): number {
    return this.#shares.get(null)?.bytes ?? 0;
  }

  /** The bytes of all shards, and the limit that long backlogs reach first. A tenant of null stands for the node. */
  useOf(tenant: string | null): { readonly used: number; readonly max: number } {
    const max = tenant === null ? this.#limits.keptBytesMax : this.#limits.keptTenantBytesMax;
    // Reading holds no row, because idle tenants would fill the table.
    const share = this.#shares.get(tenant) ?? { row: this.#rows.find(rowNameOf(tenant)), bytes: 0, reportedKib: 0 };
    return { used: max === 0 ? 0 : this.#totalOf(share), max: Math.floor(max * LARGE_SHARE_MAX) };
  }

  /** Takes room for a record. @returns the limit that has none, or null if the record may be kept. */
  take(tenant: string, bytes: number, isOfSmallBacklog: boolean): 'node' | 'tenant' | null {
    const { keptBytesMax, keptTenantBytesMax } = this.#limits;
    const part = isOfSmallBacklog ? 1 : LARGE_SHARE_MAX;
    const ofNode = this.#shareOf(null);
    const ofTenant = this.#shareOf(tenant);
    if (this.#totalOf(ofNode) + bytes > keptBytesMax * part) return 'node';
    if (keptTenantBytesMax > 0 && this.#totalOf(ofTenant) + bytes > keptTenantBytesMax * part) return 'tenant';
    this.#set(ofNode, ofNode.bytes + bytes);
    this.#set(ofTenant, ofTenant.bytes + bytes);
    return null;
  }

  /** Replaces the counts of this shard with what its groups have. The key null has the bytes of all tenants and of deleted streams. */
  recount(use: ReadonlyMap<string | null, number>): void {
    for (const [name, bytes] of use) this.#set(this.#shareOf(name), bytes);
    for (const [name, share] of this.#shares) {
      if (use.has(name)) continue;
      this.#set(share, 0);
      if (share.row !== NO_ROW) this.#rows.release(share.row);
      this.#shares.delete(name);
    }
  }

  #shareOf(tenant: string | null): Share {
    const known = this.#shares.get(tenant);
    if (known !== undefined) return known;
    const share = { row: this.#rows.hold(rowNameOf(tenant), NO_RATES, 0), bytes: 0, reportedKib: 0 };
    this.#shares.set(tenant, share);
    return share;
  }

  /** While the table has no room for the row, the shard counts only its own records. */
  #totalOf({ row, bytes, reportedKib }: Share): number {
    return bytes + (row === NO_ROW ? 0 : (this.#rows.sum(row, GAUGE.storage) - reportedKib) * KIB);
  }

  #set(share: Share, bytes: number): void {
    const kibibytes = Math.floor(bytes / KIB);
    if (share.row !== NO_ROW && kibibytes !== share.reportedKib) this.#rows.add(share.row, GAUGE.storage, kibibytes - share.reportedKib);
    share.bytes = bytes;
    share.reportedKib = kibibytes;
  }
}

function rowNameOf(tenant: string | null): string {
  return tenant === null ? 'kept' : `kept ${tenant}`;
}

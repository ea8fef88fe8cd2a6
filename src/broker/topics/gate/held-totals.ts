import { readU48, writeU48 } from '../../../journal/log/entry.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { NO_NUMBER } from '../tenants/tenants.js';
import type { HeldBytes } from './ports.js';

/*
  Delayed and transactional messages of all tenants wait in the same hidden partitions, whose sizes say nothing about one tenant. So each
  log group keeps a total for each tenant, and changes it in the entry that stores or releases a message. Nothing is kept in memory.

    held-bytes    number of the tenant -> bytes u48 | latest due time u48

  Messages that were stored before format 15 were never added, so a total stops at zero. A damaged message cannot be subtracted, so a total
  stops counting some time after all its messages were due.
*/

const TABLE = 'held-bytes';
const DUE_AT = 6;
const ROW_BYTES = 12;
const DUE_MS_MAX: number = 2 ** 48 - 1;
const OVERDUE_MS_MAX = 3_600_000;

type Host = Pick<ShardContext, 'leadership' | 'tenants' | 'nowMs'>;

export class HeldTotals implements HeldBytes {
  readonly #host: Host;
  readonly #logs: ReadonlyMap<GroupId, GroupLog>;

  constructor(host: Host) {
    this.#host = host;
    this.#logs = host.leadership.addLasting((log) => log, 'on-disk');
  }

  add(log: GroupLog, tenant: string | number, bytes: number, untilMs: number): void {
    this.#change(log, tenant, bytes, Math.min(DUE_MS_MAX, Math.ceil(Math.max(untilMs, this.#host.nowMs))));
  }

  remove(log: GroupLog, tenant: string | number, bytes: number): void {
    this.#change(log, tenant, -bytes, 0);
  }

  /** Adds the totals of the log groups of this shard to `use`, which is keyed by the names of the tenants. */
  addTo(use: Map<string, number>): void {
    for (const log of this.#logs.values())
      for (const [number, row] of log.table(TABLE).entries()) {
        const bytes = this.#bytesOf(row);
        const tenant = bytes === 0 ? null : this.#host.tenants.ofNumber(Number(number));
        if (tenant !== null) use.set(tenant.name, (use.get(tenant.name) ?? 0) + bytes);
      }
  }

  #change(log: GroupLog, tenant: string | number, bytes: number, untilMs: number): void {
    const number = typeof tenant === 'number' ? tenant : (this.#host.tenants.facts.get(tenant)?.number ?? NO_NUMBER);
    if (number === NO_NUMBER) return;
    const table = log.table(TABLE);
    const key = String(number);
    const before = table.get(key);
    const total = (before === undefined ? 0 : this.#bytesOf(before)) + bytes;
    if (total > 0) {
      const row = new Uint8Array(ROW_BYTES);
      writeU48(row, 0, total);
      writeU48(row, DUE_AT, Math.max(untilMs, before === undefined ? 0 : readU48(before, DUE_AT)));
      table.put(key, row);
    } else if (before !== undefined) table.delete(key);
  }

  #bytesOf(row: Uint8Array): number {
    return this.#host.nowMs > readU48(row, DUE_AT) + OVERDUE_MS_MAX ? 0 : readU48(row, 0);
  }
}

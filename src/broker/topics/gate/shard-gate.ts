import type { BanVerdict } from '../../../auth/ports.js';
import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { type GateRefusal, takesCheck } from '../../../base/entries.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ShardContext } from '../context.js';
import { tickOf } from '../flow/meter.js';
import { METER, NO_ROW } from '../quotas/ports.js';
import { sharedLimitsOf } from './connections.js';
import { HeldTotals } from './held-totals.js';
import type { Caller, Gate, GateRequest } from './ports.js';

/** Paused connections keep a busy rate slightly in debt. Requests are admitted up to this debt, so that they get a share of the rate. */
const DEBT_MS_MAX = 1000;
/** The time in which an empty bucket fills. */
const REFILL_MS = 1000;

export class ShardGate implements Gate {
  readonly held: HeldTotals;
  readonly #context: ShardContext;
  /** A quota row without a holder is freed and forgets its debt. So each row of a request is held once, until its buckets are full. */
  readonly #heldUntilMs = new Map<number, number>();
  readonly #releases = new DeadlineHeap<number>();

  constructor(context: ShardContext) {
    this.#context = context;
    this.held = new HeldTotals(context);
  }

  banOf({ tenant, clientId, user, address, loggedInAs, account = loggedInAs }: Caller): BanVerdict | null {
    const { nowMs } = this.#context;
    const { bans } = this.#context.access;
    const ban = bans.banOf(tenant, clientId, user, address, nowMs);
    if (ban !== null || account === undefined || account.tenant === tenant) return ban;
    return bans.banOf(account.tenant, clientId, account.user, address, nowMs);
  }

  refuseIfBanned(caller: Caller): BanVerdict | null {
    const ban = this.banOf(caller);
    const { tenant, clientId, user, address } = caller;
    if (ban !== null) this.#context.access.accessEvents.refused({ what: 'ban', why: ban.reason, tenant, clientId, user, address });
    return ban;
  }

  admit(request: GateRequest): GateRefusal | null {
    if (takesCheck(request.entry, 'bans') && this.refuseIfBanned(request.caller) !== null) return { check: 'bans' };
    // Only the earlier debt decides, or a request with more than one second's worth could never pass.
    const waitMs = this.#take(request, 0, 0) - DEBT_MS_MAX;
    if (waitMs > 0) return { check: 'rates', waitMs };
    this.charge(request);
    return null;
  }

  charge(request: GateRequest): void {
    this.#take(request, request.messages, request.bytes);
  }

  isStorageFull(tenant: string): boolean {
    return this.#context.tenantOf(tenant).isStorageFull;
  }

  storedBytes(): ReadonlyMap<string, number> {
    const use = new Map(this.#context.access.storageUse());
    this.held.addTo(use);
    return use;
  }

  onTick(): void {
    if (this.#heldUntilMs.size > 0) this.#releases.advance(this.#context.nowMs, (row) => this.#release(row));
  }

  close(): void {
    for (const row of this.#heldUntilMs.keys()) this.#release(row);
  }

  /** Takes from every rate of the caller. @returns the largest debt, in milliseconds. */
  #take({ entry, caller, direction }: GateRequest, messages: number, bytes: number): number {
    const context = this.#context;
    const { tenants, nowMs } = context;
    const { quotas } = context.access;
    if (!takesCheck(entry, 'rates') || !tenants.facts.has(caller.tenant)) return 0;
    const tick = tickOf(nowMs);
    const takeFrom = (row: number): number =>
      Math.max(
        quotas.rows.take(row, direction === 'in' ? METER.messagesIn : METER.messagesOut, messages, tick),
        quotas.rows.take(row, direction === 'in' ? METER.bytesIn : METER.bytesOut, bytes, tick),
      );
    const { quotaRow } = tenants.of(caller.tenant);
    let debtMs = quotaRow === NO_ROW ? 0 : takeFrom(quotaRow);
    // Operators and polling sources are not clients, so only the rates of the tenant apply to them.
    if (caller.address === '') return debtMs;
    for (const { name, limits } of sharedLimitsOf(context, caller)) {
      const row = quotas.rows.hold(name, limits.rates, tick);
      if (row === NO_ROW) {
        context.counts[COUNT.quotaRowsMissing] += 1;
        continue;
      }
      const rowDebtMs = takeFrom(row);
      this.#keep(row, nowMs + rowDebtMs + REFILL_MS);
      debtMs = Math.max(debtMs, rowDebtMs);
    }
    return debtMs;
  }

  /** Takes over one hold of the row. */
  #keep(row: number, untilMs: number): void {
    const earlierMs = this.#heldUntilMs.get(row);
    if (earlierMs !== undefined) this.#context.access.quotas.rows.release(row);
    if (untilMs <= (earlierMs ?? 0)) return;
    this.#heldUntilMs.set(row, untilMs);
    this.#releases.set(row, untilMs);
  }

  #release(row: number): void {
    if (this.#heldUntilMs.delete(row)) this.#context.access.quotas.rows.release(row);
  }
}

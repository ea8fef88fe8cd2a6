import type { Identity } from '../../../auth/ports.js';
import { finishNow, runTask, type Task } from '../../../base/task.js';
import { stepInTurns } from '../../core/turn-budget.js';
import { CAUSE } from '../cause.js';
import { eachConnection, eachSession } from '../clients/passes.js';
import type { ShardContext } from '../context.js';
import type { TenantLimits } from '../quotas/ports.js';
import { countAnew } from '../rules.js';
import { endByTenant } from '../sessions/session-end.js';
import type { TenantFacts } from './tenants.js';

/** Applies new lists of tenants to a shard. Deleted tenants lose their clients, sessions and retained messages. */
export class TenantChanges {
  readonly #context: ShardContext;
  readonly #onDeleted: (tenant: string) => void;
  /** The running deletions, by the names of their tenants. */
  readonly #deletions = new Map<ReadonlySet<string>, Task>();

  /** @param onDeleted is called when no client of a deleted tenant is left. */
  constructor(context: ShardContext, onDeleted: (tenant: string) => void) {
    this.#context = context;
    this.#onDeleted = onDeleted;
  }

  get isIdle(): boolean {
    return this.#deletions.size === 0;
  }

  take(tenants: ReadonlyMap<string, TenantFacts>): void {
    const context = this.#context;
    this.#finishReused(tenants);
    const deleted = new Set<string>();
    for (const [name, { number }] of context.tenants.facts) if (tenants.get(name)?.number !== number) deleted.add(name);
    const haveLimitsChanged = [...context.tenants.facts].some(([name, { limits }]) => !isSame(limits, tenants.get(name)?.limits ?? null));
    const isNameReused = [...tenants].some(
      ([name, { number, firstNumber }]) => firstNumber !== undefined && context.tenants.facts.get(name)?.number !== number,
    );
    const isFirst = context.tenants.facts.size === 0;
    context.tenants.update(tenants);
    context.plans.clear();
    // At the start too: a tenant may have been deleted while this shard was not running.
    if (deleted.size > 0 || (isFirst && tenants.size > 0)) {
      const deletion = this.#delete(deleted);
      this.#deletions.set(deleted, deletion);
      runTask(context, deletion);
      this.#finishReused(tenants);
    }
    if (isNameReused) context.coordinators.consumerGroups?.forgetPredecessors();
    if (haveLimitsChanged) countAnew(context);
  }

  /** Abandons the running deletions, because the rules that they have closed may outlive this shard's engine. */
  close(): void {
    for (const deletion of this.#deletions.values()) deletion.return();
  }

  /** No client of a deleted tenant may see a new tenant of that name, so in this rare case its deletion is finished at once. */
  #finishReused(tenants: ReadonlyMap<string, TenantFacts>): void {
    for (const [names, deletion] of this.#deletions) if ([...names].some((name) => tenants.has(name))) finishNow(deletion);
  }

  *#delete(deleted: ReadonlySet<string>): Task {
    const context = this.#context;
    const isGone = (tenant: string): boolean => deleted.has(tenant) || !context.tenants.facts.has(tenant);
    // The rules of a tenant are deleted with it, and a tenant without rules would allow everything to the clients that are left.
    const reopenings = [...deleted].map((tenant) => context.access.rights.close(tenant));
    try {
      yield* eachSession(context, (session) => {
        if (isGone(session.tenant)) endByTenant(context, session);
      });
      context.homes.endSleeping(isGone);
      if (deleted.size > 0) {
        yield* endConnectionsOf(context, deleted);
        yield* context.broker.retained.finishReloads();
      }
    } finally {
      for (const reopen of reopenings) reopen();
      this.#deletions.delete(deleted);
    }
    context.coordinators.consumerGroups?.forgetTenants(isGone);
    for (const tenant of deleted) context.broker.forgetTenant(tenant);
    if (deleted.size > 0) stepInTurns(context, () => context.broker.retained.purgeStep());
    for (const tenant of deleted) this.#onDeleted(tenant);
  }
}

/** Connections without a session, such as Kafka's, would otherwise belong to the next tenant of that name. */
function endConnectionsOf(context: ShardContext, tenants: ReadonlySet<string>): Task {
  const isInOne = (identity: Identity | null | undefined): boolean => tenants.has(identity?.tenant ?? '');
  return eachConnection(context, (connection) => {
    if (connection.phase !== 'closing' && (isInOne(connection.identity) || isInOne(connection.deferred?.account)))
      connection.end(CAUSE.administrative, 'the tenant was deleted');
  });
}

function isSame(before: TenantLimits | null, now: TenantLimits | null): boolean {
  return before === now || JSON.stringify(before) === JSON.stringify(now);
}

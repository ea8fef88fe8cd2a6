import type { Identity } from '../../../auth/ports.js';
import { stepInTurns } from '../../core/turn-budget.js';
import { CAUSE } from '../cause.js';
import type { ShardContext } from '../context.js';
import type { TenantLimits } from '../quotas/ports.js';
import { countAnew } from '../rules.js';
import { endByTenant } from '../sessions/entry-checks.js';
import type { TenantFacts } from './tenants.js';

/** Applies a new list of tenants. @returns the deleted ones, including those whose name a new tenant has taken. */
export function changeTenants(context: ShardContext, tenants: ReadonlyMap<string, TenantFacts>): ReadonlySet<string> {
  const deleted = new Set<string>();
  for (const [name, { number }] of context.tenants.facts) if (tenants.get(name)?.number !== number) deleted.add(name);
  const haveLimitsChanged = [...context.tenants.facts].some(([name, { limits }]) => !isSame(limits, tenants.get(name)?.limits ?? null));
  const isFirst = context.tenants.facts.size === 0;
  context.tenants.update(tenants);
  context.plans.clear();
  for (const session of [...context.sessions.values()])
    if (deleted.has(session.tenant) || !tenants.has(session.tenant)) endByTenant(context, session);
  context.homes.endSleeping((tenant) => deleted.has(tenant) || !tenants.has(tenant));
  if (deleted.size > 0) endConnectionsOf(context, deleted);
  // At the start too: a tenant may have been deleted while this shard was not running.
  if (deleted.size > 0 || (isFirst && tenants.size > 0))
    context.consumerGroups?.forgetTenants((tenant) => deleted.has(tenant) || !tenants.has(tenant));
  if (haveLimitsChanged) countAnew(context);
  for (const tenant of deleted) context.broker.forgetTenant(tenant);
  if (deleted.size > 0) stepInTurns(context, () => context.broker.retained.purgeStep());
  return deleted;
}

/** Connections without a session, such as Kafka's, would otherwise belong to the next tenant of that name. */
function endConnectionsOf(context: ShardContext, tenants: ReadonlySet<string>): void {
  const isInOne = (identity: Identity | null | undefined): boolean => tenants.has(identity?.tenant ?? '');
  for (const connection of context.connections)
    if (connection !== null && connection.phase !== 'closing' && (isInOne(connection.identity) || isInOne(connection.deferred?.account)))
      connection.end(CAUSE.administrative, 'the tenant was deleted');
}

function isSame(before: TenantLimits | null, now: TenantLimits | null): boolean {
  return before === now || JSON.stringify(before) === JSON.stringify(now);
}

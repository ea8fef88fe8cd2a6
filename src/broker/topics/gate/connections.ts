import type { Identity, Origin } from '../../../auth/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { CAUSE, type Refusal } from '../cause.js';
import type { Connection } from '../clients/connection.js';
import type { ShardContext } from '../context.js';
import { ConnectionMeter, tickOf } from '../flow/meter.js';
import { GAUGE, METER, NO_ROW, type SharedLimits } from '../quotas/ports.js';
import type { Tenant } from '../tenants/tenants.js';
import type { Caller } from './ports.js';

/*
  A connection counts where it is limited: for the node and its address before anybody asks who it is, for its user and tenant when that is known. It
  stops counting when it closes.
*/

export function enterByOrigin(context: ShardContext, connection: Connection, { address }: Origin): Refusal | null {
  const { node, address: ofAddress, client } = context.access.quotas;
  if (client.some((rate) => rate > 0)) meterOf(context, connection);
  return (
    enter(context, connection, 'node', node) ??
    (ofAddress === null || address === '' ? null : enter(context, connection, `address ${address}`, ofAddress))
  );
}

export function enterByIdentity(
  context: ShardContext,
  connection: Connection,
  tenant: Tenant,
  { user, clientId }: Identity,
): Refusal | null {
  const { user: ofUser } = context.access.quotas;
  const refusal = user === '' ? null : enter(context, connection, `user ${tenant.name} ${user}`, ofUser);
  if (refusal !== null) return refusal;
  for (const { name, limits } of context.access.clientQuotas.of(tenant.name, user, clientId)) enter(context, connection, name, limits);
  if (tenant.limits === null) return null;
  return count(context, connection, tenant.quotaRow, tenant.limits, `tenant ${tenant.name}`);
}

/** Limits are others: a client that is connected counts by them from now on. It is in, so none of them refuses it. */
export function countAgain(context: ShardContext, connection: Connection): void {
  const { client } = context.access.quotas;
  const { tenant, session } = connection;
  const identity = session?.identity ?? connection.identity;
  if (identity === null) return;
  leaveQuotas(context, connection);
  connection.meter = null;
  if (client.some((rate) => rate > 0)) meterOf(context, connection);
  for (const { name, limits } of sharedLimitsOf(context, identity)) {
    const row = hold(context, connection, name, limits);
    if (row !== NO_ROW) join(context, connection, row, limits);
  }
  if (tenant !== null && tenant.limits !== null && tenant.quotaRow !== NO_ROW) join(context, connection, tenant.quotaRow, tenant.limits);
}

/** The limits that a client shares with others, apart from those of its tenant, with the names of their quota rows. */
export function sharedLimitsOf(
  { access: { quotas, clientQuotas } }: ShardContext,
  { tenant, user, clientId, address }: Caller,
): readonly { readonly name: string; readonly limits: SharedLimits }[] {
  const ofSettings = [
    { name: 'node', limits: quotas.node },
    { name: `address ${address}`, limits: address === '' ? null : quotas.address },
    { name: `user ${tenant} ${user}`, limits: user === '' ? null : quotas.user },
  ];
  return [
    ...ofSettings.flatMap(({ name, limits }) => (limits === null ? [] : [{ name, limits }])),
    ...clientQuotas.of(tenant, user, clientId),
  ];
}

/** The connection closes. Idempotent. */
export function leaveQuotas(context: ShardContext, connection: Connection): void {
  const { rows } = context.access.quotas;
  for (const row of connection.countedRows.splice(0)) rows.add(row, GAUGE.connections, -1);
  for (const row of connection.heldRows.splice(0)) rows.release(row);
}

/** Whether one more session of the tenant may be opened. */
export function mayOpenSession(context: ShardContext, { limits, quotaRow }: Tenant): boolean {
  if (limits === null || limits.sessions === 0 || quotaRow === NO_ROW) return true;
  return context.access.quotas.rows.sum(quotaRow, GAUGE.sessions) < limits.sessions;
}

/** How many more subscriptions the tenant may have. */
export function subscriptionsLeft(context: ShardContext, { limits, quotaRow }: Tenant): number {
  if (limits === null || limits.subscriptions === 0 || quotaRow === NO_ROW) return Number.POSITIVE_INFINITY;
  return limits.subscriptions - context.access.quotas.rows.sum(quotaRow, GAUGE.subscriptions);
}

/** The tenant has that many sessions or subscriptions more on this shard, or fewer. */
export function countInTenant(context: ShardContext, tenant: string, gauge: 'sessions' | 'subscriptions', amount: number): void {
  const counted = context.tenantOf(tenant);
  counted[gauge] += amount;
  if (counted.quotaRow !== NO_ROW && amount !== 0) context.access.quotas.rows.add(counted.quotaRow, GAUGE[gauge], amount);
}

/** All that this shard has of a tenant, to or from its row. */
export function countTenant(context: ShardContext, { quotaRow, storageKiB, sessions, subscriptions }: Tenant, sign: 1 | -1): void {
  const { rows } = context.access.quotas;
  rows.add(quotaRow, GAUGE.storage, sign * storageKiB);
  rows.add(quotaRow, GAUGE.sessions, sign * sessions);
  rows.add(quotaRow, GAUGE.subscriptions, sign * subscriptions);
}

/** The shard ends. It gives back the rows of its tenants, with all that it has counted there. */
export function releaseTenants(context: ShardContext): void {
  for (const tenant of context.tenants.all()) {
    if (tenant.quotaRow === NO_ROW) continue;
    countTenant(context, tenant, -1);
    context.access.quotas.rows.release(tenant.quotaRow);
    tenant.quotaRow = NO_ROW;
  }
}

function enter(context: ShardContext, connection: Connection, name: string, limits: SharedLimits | null): Refusal | null {
  return limits === null ? null : count(context, connection, hold(context, connection, name, limits), limits, name);
}

function hold(context: ShardContext, connection: Connection, name: string, limits: SharedLimits): number {
  const row = context.access.quotas.rows.hold(name, limits.rates, tickOf(context.nowMs));
  if (row === NO_ROW) context.counts[COUNT.quotaRowsMissing] += 1;
  else connection.heldRows.push(row);
  return row;
}

function count(context: ShardContext, connection: Connection, row: number, limits: SharedLimits, name: string): Refusal | null {
  if (row === NO_ROW) return null;
  const { rows } = context.access.quotas;
  const { connections, rates } = limits;
  if (connections > 0 && rows.sum(row, GAUGE.connections) >= connections)
    return { cause: CAUSE.quotaExceeded, sentence: `too many connections: ${name}` };
  const tick = tickOf(context.nowMs);
  if (rates[METER.connects] > 0 && rows.take(row, METER.connects, 1, tick) > 0) {
    rows.take(row, METER.connects, -1, tick); // Who is refused costs nothing, or nobody would ever come in.
    return { cause: CAUSE.connectionRateExceeded, sentence: `too many connections at once: ${name}` };
  }
  join(context, connection, row, limits);
  return null;
}

function join(context: ShardContext, connection: Connection, row: number, limits: SharedLimits): void {
  context.access.quotas.rows.add(row, GAUGE.connections, 1);
  connection.countedRows.push(row);
  meterOf(context, connection).share(row, limits.rates);
}

function meterOf(context: ShardContext, connection: Connection): ConnectionMeter {
  connection.meter ??= new ConnectionMeter(context.access.quotas.rows, context.access.quotas.client, context.nowMs);
  return connection.meter;
}

import { DROP, type DropName } from '../../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import { dropsOf } from '../observe/session-drops.js';
import type { StoredRefusals, SubscribeRefusal } from '../observe/session-refusals.js';

/** The counters that operators see for a session. They move with it, and its progress row may store them (format 19). */
export type StoredCounters = readonly [
  acknowledged: number,
  gap: number,
  drops: readonly (readonly [name: DropName, count: number, lastAtMs: number])[],
  refusals: readonly [publishes: StoredRefusals<DropName>, filters: StoredRefusals<SubscribeRefusal>] | null,
];

export function countersOf(session: Session): StoredCounters {
  const { acknowledged, durable, refusals } = session;
  const drops = dropsOf(session).map(({ name, count, lastAtMs }) => [name, count, lastAtMs] as const);
  return [acknowledged, durable?.gap ?? 0, drops, refusals && [refusals.publishes.toStored(), refusals.filters.toStored()]];
}

export function restoreCounters(session: Session, [acknowledged, gap, drops, refusals]: StoredCounters): void {
  session.acknowledged = acknowledged;
  if (session.durable !== null) session.durable.gap = gap;
  for (const [name, count, lastAtMs] of drops) if (name in DROP) session.openDrops().add(DROP[name], count, lastAtMs);
  if (refusals === null) return;
  const { publishes, filters } = session.openRefusals();
  publishes.restore(refusals[0]);
  filters.restore(refusals[1]);
}

import { GAUGE, NO_ROW } from '../../../broker/topics/quotas/ports.js';
import type { Settings } from '../../../settings/schema.js';
import { totalsOf } from '../../core/threads/stream-allowance.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import type { LimitReport, LimitUse } from './orders.js';
import type { ShardParts } from './parts.js';

/** Uses are reported from this many per cent below the threshold on, which covers the range in which a raised alarm stays. */
const MARGIN_PERCENT = 10;
/** Keeps the turn short. With more tenants, a round through all of them takes several looks. */
const TENANTS_PER_LOOK = 500;
/** All alarms share one limit of subjects, so these must not crowd out the others. */
const USES_MAX = 100;
const KIB = 1024;

/** Compares the limits of the node and of tenants with the totals that the shard checks against them. Rates are not watched. */
export class LimitWatch {
  report: LimitReport = { atMs: 0, uses: [] };
  readonly #catalogue: ThreadCatalogue;
  /** The tenants that the current round has yet to look at. */
  #tenantsLeft: string[] = [];
  #usesOfRound: LimitUse[] = [];
  #usesOfLastRound: LimitUse[] = [];

  constructor(catalogue: ThreadCatalogue) {
    this.#catalogue = catalogue;
  }

  look(parts: ShardParts, settings: Settings): void {
    this.report = { atMs: parts.clock.nowMs(), uses: settings.alarms.enabled ? this.#nearUses(parts, settings) : [] };
  }

  #nearUses(parts: ShardParts, settings: Settings): LimitUse[] {
    const highPercent = settings.alarms.limit_high;
    if (this.#tenantsLeft.length === 0) this.#tenantsLeft = [...parts.engine.context.tenants.facts.keys()];
    const uses = this.#tenantsLeft.splice(-TENANTS_PER_LOOK).flatMap((name) => [...this.#usesOfTenant(parts, settings, name)]);
    this.#usesOfRound = fullestUses([...this.#usesOfRound, ...uses], highPercent);
    if (this.#tenantsLeft.length === 0) this.#usesOfLastRound = this.#usesOfRound.splice(0);
    return fullestUses([...this.#usesOfNode(parts, settings), ...this.#usesOfLastRound], highPercent);
  }

  *#usesOfNode(parts: ShardParts, { mqtt, journal }: Settings): Iterable<LimitUse> {
    const { streams } = this.#catalogue;
    const retained = parts.broker.retained.counted(null);
    yield { subject: 'mqtt.retained_messages_max', used: retained.messages, max: mqtt.retained_messages_max };
    yield { subject: 'mqtt.retained_bytes_max', used: retained.bytes, max: mqtt.retained_bytes_max };
    yield { subject: 'mqtt.delayed_messages_max', used: parts.delayed.counted, max: mqtt.delayed_messages_max };
    yield { subject: 'journal.streams_max', used: streams.length, max: journal.streams_max };
    yield { subject: 'journal.partitions_max', used: totalsOf(streams).partitions, max: journal.partitions_max };
    yield { subject: 'the share of long backlogs in mqtt.kept_bytes_max', ...parts.engine.keptBudget.useOf(null) };
  }

  *#usesOfTenant({ broker, engine }: ShardParts, { mqtt }: Settings, name: string): Iterable<LimitUse> {
    const { context, keptBudget } = engine;
    if (!context.tenants.facts.has(name)) return;
    if (mqtt.kept_tenant_bytes_max > 0)
      yield { subject: `the share of long backlogs in mqtt.kept_tenant_bytes_max of tenant "${name}"`, ...keptBudget.useOf(name) };
    const quotas = this.#catalogue.reader.get('tenant', { name })?.quotas;
    if (quotas === undefined) return;
    const use = (quota: string, used: number, max: number): LimitUse => ({ subject: `quota ${quota} of tenant "${name}"`, used, max });
    yield use('streams', totalsOf(this.#catalogue.streams).streamsByTenant.get(name) ?? 0, quotas.streams);
    const limits = broker.retained.limitsOf(name);
    if (limits !== null) {
      const { messages, bytes } = broker.retained.counted(name);
      yield use('retained', messages, limits.messagesMax);
      yield use('retained bytes', bytes, limits.bytesMax);
    }
    const quotaRow = context.tenants.findQuotaRow(name);
    if (quotaRow === NO_ROW) return;
    // Every shard holds the row of a tenant with a storage quota anyway, in order to measure it.
    if (quotas.storageBytes > 0) yield use('storage', context.tenants.of(name).allStorageKiB * KIB, quotas.storageBytes);
    for (const quota of ['connections', 'sessions', 'subscriptions'] as const)
      yield use(quota, context.access.quotas.rows.sum(quotaRow, GAUGE[quota]), quotas[quota]);
  }
}

/** Selects the uses that are nearest to their limits, the fullest first. */
export function fullestUses(uses: readonly LimitUse[], highPercent: number): LimitUse[] {
  return uses
    .filter(({ used, max }) => max > 0 && used * 100 > max * (highPercent - MARGIN_PERCENT))
    .sort((left, right) => right.used / right.max - left.used / left.max)
    .slice(0, USES_MAX);
}

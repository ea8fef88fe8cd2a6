import { GAUGE, NO_ROW } from '../../broker/topics/quotas/ports.js';
import { RECORDS_MAX } from '../../metadata/catalogue/limits.js';
import type { ResourceRecord } from '../../metadata/catalogue/resources.js';
import type { Settings } from '../../settings/schema.js';
import { totalsOf } from '../threads/stream-allowance.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';
import type { LimitReport, LimitUse } from './orders.js';
import type { ShardParts } from './parts.js';

/** Uses are reported from this many per cent below the threshold on, which covers the range in which a raised alarm stays. */
const MARGIN_PERCENT = 10;
const KIB = 1024;

/** Compares the limits of the node and of tenants with the totals that the shard checks against them. Rates are not watched. */
export class LimitWatch {
  report: LimitReport = { atMs: 0, uses: [] };
  readonly #catalogue: ThreadCatalogue;
  /** The tenants that have a quota or limits of retained messages. Null after a change of the catalogue. */
  #limited: readonly ResourceRecord<'tenant'>[] | null = null;

  constructor(catalogue: ThreadCatalogue) {
    this.#catalogue = catalogue;
    for (const kind of ['tenant', 'retained-settings'] as const)
      catalogue.follow(kind, () => {
        this.#limited = null;
      });
  }

  look(parts: ShardParts, settings: Settings): void {
    const { enabled, limit_high: highPercent } = settings.alarms;
    const isNear = ({ used, max }: LimitUse): boolean => max > 0 && used * 100 > max * (highPercent - MARGIN_PERCENT);
    this.report = { atMs: parts.clock.nowMs(), uses: enabled ? [...this.#uses(parts, settings)].filter(isNear) : [] };
  }

  *#uses(parts: ShardParts, { mqtt, journal }: Settings): Iterable<LimitUse> {
    const { reader, streams } = this.#catalogue;
    const retained = parts.broker.retained.counted(null);
    yield { subject: 'mqtt.retained_messages_max', used: retained.messages, max: mqtt.retained_messages_max };
    yield { subject: 'mqtt.retained_bytes_max', used: retained.bytes, max: mqtt.retained_bytes_max };
    yield { subject: 'mqtt.delayed_messages_max', used: parts.delayed.counted, max: mqtt.delayed_messages_max };
    yield { subject: 'journal.streams_max', used: streams.length, max: journal.streams_max };
    yield { subject: 'journal.partitions_max', used: totalsOf(streams).partitions, max: journal.partitions_max };
    const kept = parts.engine.keptBudget;
    yield { subject: 'the share of long backlogs in mqtt.kept_bytes_max', ...kept.useOf(null) };
    for (const tenant of mqtt.kept_tenant_bytes_max === 0 ? [] : totalsOf(streams).streamsByTenant.keys())
      yield { subject: `the share of long backlogs in mqtt.kept_tenant_bytes_max of tenant "${tenant}"`, ...kept.useOf(tenant) };
    this.#limited ??= reader
      .list('tenant', { limit: RECORDS_MAX.tenant })
      .filter(({ name, quotas }) => Object.values(quotas).some((quota) => quota > 0) || parts.broker.retained.limitsOf(name) !== null);
    for (const tenant of this.#limited) yield* this.#usesOfTenant(parts, tenant);
  }

  *#usesOfTenant({ broker, engine }: ShardParts, { name, quotas }: ResourceRecord<'tenant'>): Iterable<LimitUse> {
    const { context } = engine;
    if (!context.tenants.facts.has(name)) return;
    const use = (quota: string, used: number, max: number): LimitUse => ({ subject: `quota ${quota} of tenant "${name}"`, used, max });
    yield use('streams', totalsOf(this.#catalogue.streams).streamsByTenant.get(name) ?? 0, quotas.streams);
    const limits = broker.retained.limitsOf(name);
    if (limits !== null) {
      const { messages, bytes } = broker.retained.counted(name);
      yield use('retained', messages, limits.messagesMax);
      yield use('retained bytes', bytes, limits.bytesMax);
    }
    const { quotaRow, allStorageKiB } = context.tenants.of(name);
    if (quotaRow === NO_ROW) return;
    yield use('storage', allStorageKiB * KIB, quotas.storageBytes);
    for (const quota of ['connections', 'sessions', 'subscriptions'] as const)
      yield use(quota, context.quotas.rows.sum(quotaRow, GAUGE[quota]), quotas[quota]);
  }
}

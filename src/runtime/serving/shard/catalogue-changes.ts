import { ANONYMOUS } from '../../../auth/ports.js';
import { METER, METERS_COUNT, type TenantLimits } from '../../../broker/topics/quotas/ports.js';
import { ResolvedStreams } from '../../../broker/topics/streams/stream-index.js';
import type { TenantFacts } from '../../../broker/topics/tenants/tenants.js';
import { NO_QUOTAS, type TenantQuotas } from '../../../metadata/catalogue/resources.js';
import { firstTenantNumber } from '../../../metadata/ports.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { applySettings } from './journal-parts.js';
import type { ShardParts } from './parts.js';
import type { Turns } from './turns.js';

/**
 * Has the parts of a shard do as the catalogue says: now, and with each change of it.
 * @param whenStarted delays a change of tenants or streams while the shard is loading its stored data. A later change of the same
 * kind replaces it.
 * @returns a function that ends that.
 */
export function followCatalogue(
  parts: ShardParts,
  catalogue: ThreadCatalogue,
  turns: Turns,
  whenStarted: (kind: 'tenants' | 'streams', apply: () => void) => void = (_kind, apply) => apply(),
): () => void {
  const { broker, journal, engine, engines, resolver, access, auth } = parts;
  const takeTopicRules = (): void => {
    engine.onRewritesChanged(catalogue.topicRewrites);
    engines.mqtt.onAutoSubscriptionsChanged(catalogue.autoSubscriptions);
  };
  let hasNewAnonymousPermission = false;
  const stopPermissions = catalogue.follow('permission', (change) => {
    hasNewAnonymousPermission ||= change === 'reset' || change.key.user === ANONYMOUS;
  });
  const stopSinks = (['connector', 'rule'] as const).map((kind) =>
    catalogue.follow(kind, (change) => resolver.onSinksChanged(change === 'reset' ? null : change.key.tenant)),
  );
  const takeAccess = (): void => {
    access.commit();
    if (auth.takeCatalogue() || hasNewAnonymousPermission) engine.onLoginRulesChanged();
    hasNewAnonymousPermission = false;
  };
  const takeClientQuotas = (): void => engine.onClientQuotasChanged(catalogue.clientQuotas);
  access.rules.takeStreams(new ResolvedStreams(resolver));
  engine.onTenantsChanged(tenantFacts(catalogue));
  auth.takeCatalogue();
  takeTopicRules();
  takeClientQuotas();
  let hasDeletedStreams = false;
  const stopFollowing = catalogue.addFollower({
    onTenants: () => {
      const tenants = tenantFacts(catalogue);
      whenStarted('tenants', () => engine.onTenantsChanged(tenants));
    },
    onMqttRules: takeTopicRules,
    onClientQuotas: () => turns.run(takeClientQuotas),
    onAccess: () => turns.run(takeAccess),
    onStreams: (streams, wereSomeDeleted) => {
      const revision = catalogue.streamsRevision;
      const tenants = tenantFacts(catalogue);
      hasDeletedStreams ||= wereSomeDeleted;
      const takeStreams = (): void => {
        resolver.update(streams);
        access.rules.takeStreams(new ResolvedStreams(resolver));
        applySettings(journal, streams);
        broker.onStreamsChanged(revision);
        engine.onTenantsChanged(tenants);
        engine.onStreamsChanged();
        access.commit();
        if (hasDeletedStreams) journal.onStreamsDeleted();
        hasDeletedStreams = false;
      };
      whenStarted('streams', () => turns.run(takeStreams));
    },
  });
  return () => {
    stopPermissions();
    for (const stop of stopSinks) stop();
    stopFollowing();
  };
}

/** The tenants whose clients are let in: those that have a catch-all stream. */
function tenantFacts(catalogue: ThreadCatalogue): ReadonlyMap<string, TenantFacts> {
  const facts = new Map<string, TenantFacts>();
  for (const [tenant, number] of catalogue.tenantNumbers) {
    const limits = limitsOf(catalogue.reader.get('tenant', { name: tenant })?.quotas ?? NO_QUOTAS);
    const firstNumber = firstTenantNumber(catalogue.reader, tenant) ?? number;
    facts.set(tenant, firstNumber === number ? { number, limits } : { number, firstNumber, limits });
  }
  return facts;
}

function limitsOf(quotas: TenantQuotas): TenantLimits | null {
  const { connections, messagesPerSecond, bytesPerSecond, sessions, subscriptions, storageBytes } = quotas;
  if ([connections, messagesPerSecond, bytesPerSecond, sessions, subscriptions, storageBytes].every((limit) => limit === 0)) return null;
  const rates = new Array<number>(METERS_COUNT).fill(0);
  rates[METER.messagesIn] = messagesPerSecond;
  rates[METER.bytesIn] = bytesPerSecond;
  return { connections, rates, sessions, subscriptions, storageBytes };
}

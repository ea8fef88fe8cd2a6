import type { Identity, Rights } from '../../auth/ports.js';
import type { ShardContext } from '../topics/context.js';
import type { QueueImpact } from './ports.js';

/* Predicts which queues a change of access rules cuts off from MQTT topics. Their declarers need not be connected, or even exist. */

const STEP_MS = 1;
const REACH = { deny: 0, partly: 1, allow: 2 } as const;

type Compile = (identity: Identity) => Rights;

/** Every shard with a feed knows all bindings, so its result is complete. */
export async function predictQueueImpact(context: ShardContext, tenant: string, changed: Compile, limit: number): Promise<QueueImpact> {
  const { clock } = context;
  const { feed } = context.publishes;
  const { rights } = context.access;
  const affected = new Set<string>();
  const items: QueueImpact['items'][number][] = [];
  let untilMs = clock.monotonicMs() + STEP_MS;
  for (const { queue, filter, identities } of feed?.subscriptions(tenant) ?? []) {
    if (clock.monotonicMs() > untilMs) {
      await new Promise<void>((resolve) => context.later(resolve));
      untilMs = clock.monotonicMs() + STEP_MS;
    }
    const reachBy = (compile: Compile): number =>
      Math.max(...identities.map((identity) => REACH[compile(identity).decide('subscribe', filter, 1, false).verdict]));
    if (affected.has(queue) || reachBy(changed) >= reachBy((identity) => rights.compile(identity))) continue;
    affected.add(queue);
    if (items.length < limit) items.push({ queue, filter, users: identities.map(({ user }) => user) });
  }
  return { affected: affected.size, items };
}

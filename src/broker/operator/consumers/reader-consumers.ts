import type { ShardContext } from '../../topics/context.js';
import type { ClientActivity } from '../../topics/observe/client-activity.js';
import { ANY_CLIENT, forEachConnection } from '../matching-connections.js';
import type { ConsumerFacts, ConsumerSearch, ConsumerSource } from './ports.js';

/** A client that has not asked for records for this long has stopped reading. */
const IDLE_MS_MAX = 60_000;
const REPORTS_MAX = 20_000;

/**
 * Clients that read streams outside a consumer group. The broker knows the offsets of those that it pushes to. A client that fetches
 * keeps its offsets to itself, so it has no known lag, and appears only among the readers of a stream.
 */
export const READER_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'reader',
  knowsWholeLag: false,
  async visit(context: ShardContext, { match, tenant, wanted }: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    let reports = 0;
    await forEachConnection(context, { ...ANY_CLIENT, match, tenant }, ({ connection: { activity, protocol }, identity, clientId }) => {
      if (activity === null || reports >= REPORTS_MAX) return;
      const positions = [...activity.consumers].flatMap((consumer) => consumer.positions());
      const fetched = wanted === null ? [] : fetchedBy(activity, context.nowMs).filter((name) => wanted.has(identity.tenant, name));
      const isInGroup = wanted !== null && activity.usesOf('use-group').size > 0;
      if (positions.length === 0 && fetched.length === 0 && !isInGroup) return;
      reports += 1;
      visit({
        kind: 'reader',
        protocol,
        tenant: identity.tenant,
        name: clientId,
        filter: '',
        state: 'Online',
        members: 1,
        backlog: 0,
        oldestAtMs: null,
        isLowerBound: fetched.length > 0,
        positions,
        streams: fetched,
        isInGroup,
      });
    });
    return reports < REPORTS_MAX;
  },
};

function fetchedBy(activity: ClientActivity, nowMs: number): string[] {
  if (activity.usesOf('read-queue').size > 0) return []; // Its open consumers say exactly what it reads.
  return [...activity.usesOf('read-stream')].filter(([, { traffic }]) => nowMs - traffic.lastAtMs < IDLE_MS_MAX).map(([name]) => name);
}

import { plainFilter } from '../../../base/tenant-names.js';
import type { Session } from '../../topics/clients/session.js';
import type { ShardContext } from '../../topics/context.js';
import { behindOf } from '../inspection.js';
import { forEachSession } from '../matching-sessions.js';
import type { ConsumerFacts, ConsumerSearch, ConsumerSource } from './ports.js';

/** Filters of one session that are compared with each other. Beyond that, all are taken to overlap. */
const COMPARED_FILTERS_MAX = 100;

/** Persistent sessions with a subscription of their own, and others with queued messages. A stream's readers include all subscribers. */
export const SESSION_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'session',
  knowsWholeLag: true,
  async visit(context: ShardContext, { wanted, ...patterns }: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    await context.survey.known(context);
    await forEachSession(context, patterns, (session) => {
      if (wanted !== null) {
        const filters = context.broker.subscriptionsOf(session).map(({ filter }) => plainFilter(filter));
        const streams = wanted.readBy(
          session.tenant,
          filters.filter((filter) => !filter.startsWith('$share/')),
        );
        if (streams.length > 0) visit({ ...factsOf(context, session), streams });
      } else if ((session.durable?.filters.size ?? 0) > 0 || (session.queue?.length ?? 0) > 0) visit(factsOf(context, session));
    });
    return true;
  },
};

function factsOf(context: ShardContext, session: Session): ConsumerFacts {
  const { durable, queue, outbound } = session;
  const inLogs = durable === null || durable.isLive ? 0 : durable.waitingInLogs;
  // The survey counts a message once for each filter that matches it.
  const countedAtMost = durable === null || inLogs === 0 ? 1 : matchesAtMost([...durable.filters.keys()]);
  const inFlight = (outbound?.inFlight ?? 0) + (durable?.restored?.flights.length ?? 0);
  const behindMs = behindOf(context, session);
  return {
    kind: 'session',
    protocol: session.protocol.name,
    tenant: session.tenant,
    name: session.clientId,
    filter: '',
    state: session.connection === null ? 'Offline' : 'Online',
    members: session.connection === null ? 0 : 1,
    backlog: (queue?.length ?? 0) + inFlight + Math.ceil(inLogs / countedAtMost),
    oldestAtMs: behindMs === null ? null : context.nowMs - behindMs,
    isLowerBound: countedAtMost > 1,
    positions: [],
  };
}

/** An upper bound for the number of these filters that one topic can match. */
export function matchesAtMost(filters: readonly string[]): number {
  if (filters.length === 1 || filters.length > COMPARED_FILTERS_MAX) return filters.length;
  if (!filters.some((filter) => /[+#]/.test(filter))) return 1;
  const all = filters.map((filter) => filter.split('/'));
  // If n filters match one topic, each of them overlaps at least n filters, itself included.
  const overlaps = all.map((levels) => all.filter((other) => overlap(levels, other)).length).sort((left, right) => right - left);
  return overlaps.filter((count, at) => count > at).length;
}

function overlap(left: readonly string[], right: readonly string[]): boolean {
  for (let level = 0; level < Math.max(left.length, right.length); level += 1) {
    if (left[level] === '#' || right[level] === '#') return true;
    if (level >= left.length || level >= right.length) return false;
    if (left[level] !== right[level] && left[level] !== '+' && right[level] !== '+') return false;
  }
  return true;
}

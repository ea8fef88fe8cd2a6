import { plainFilter, splitSessionKey } from '../../../base/tenant-names.js';
import { DEFAULT_PROTOCOL } from '../../topics/clients/protocol.js';
import type { Session } from '../../topics/clients/session.js';
import type { ShardContext } from '../../topics/context.js';
import { matchesAtMost } from '../../topics/cursors/filter-overlap.js';
import { behindOf } from '../inspection.js';
import { forEachSession, subscriptionsOf } from '../matching-sessions.js';
import type { ConsumerFacts, ConsumerSearch, ConsumerSource } from './ports.js';

/** Persistent sessions with a subscription of their own, and others with queued messages. A stream's readers include all subscribers. */
export const SESSION_CONSUMERS: ConsumerSource<ShardContext> = {
  kind: 'session',
  knowsWholeLag: true,
  async visit(context: ShardContext, { wanted, ...patterns }: ConsumerSearch, visit: (facts: ConsumerFacts) => void): Promise<boolean> {
    await context.cursors.survey.known(context);
    const streamsOf = (key: string): NonNullable<ConsumerFacts['streams']> => {
      const filters = subscriptionsOf(context, key).map(({ filter }) => plainFilter(filter));
      const own = filters.filter((filter) => !filter.startsWith('$share/'));
      return wanted?.readBy(splitSessionKey(key).tenant, own) ?? [];
    };
    const visitAny = (key: string, isConsumer: boolean, describe: () => ConsumerFacts): void => {
      const streams = wanted === null ? null : streamsOf(key);
      if (streams === null && isConsumer) visit(describe());
      else if (streams !== null && streams.length > 0) visit({ ...describe(), streams });
    };
    await forEachSession(
      context,
      patterns,
      (session) =>
        visitAny(session.key, (session.durable?.filters.size ?? 0) + (session.queue?.length ?? 0) > 0, () => factsOf(context, session)),
      (key) => visitAny(key, (context.homes.sleeping.sleepOf(key)?.keptFilters ?? 0) > 0, () => factsOfSleeping(context, key)),
    );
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

function factsOfSleeping({ cursors: { survey }, nowMs }: ShardContext, key: string): ConsumerFacts {
  const { tenant, clientId } = splitSessionKey(key);
  const backlog = survey.ofSleeping(key);
  return {
    kind: 'session',
    protocol: DEFAULT_PROTOCOL,
    tenant,
    name: clientId,
    filter: '',
    state: 'Offline',
    members: 0,
    backlog: backlog === undefined ? 0 : Math.ceil(backlog.waiting / backlog.countedAtMost),
    oldestAtMs: backlog === undefined ? null : Math.min(nowMs, backlog.oldestMs),
    isLowerBound: (backlog?.countedAtMost ?? 1) > 1,
    positions: [],
  };
}

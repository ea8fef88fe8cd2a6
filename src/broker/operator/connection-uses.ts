import type { Rights } from '../../auth/ports.js';
import type { NamedAction, TopicAction } from '../../base/access-actions.js';
import { plainFilter } from '../../base/tenant-names.js';
import type { Connection } from '../topics/clients/connection.js';
import type { UsedStream } from '../topics/clients/ports.js';
import type { ShardContext } from '../topics/context.js';
import { topicToAsk } from '../topics/delayed/delayed-topic.js';
import { filterToMatch } from '../topics/names/topic-syntax.js';
import type { ActivityKind } from '../topics/observe/client-activity.js';
import type { RateCounter } from '../topics/observe/rate-counter.js';
import { may } from '../topics/streams/rights.js';
import type { ClientConnection } from './matching-connections.js';

/* What a connection does, in the terms of access rules. */

const ACTIVITY_KINDS = ['write-stream', 'read-stream', 'use-group', 'use-transaction', 'write-exchange', 'read-queue'] as const;

export type ConnectionUse =
  | { readonly action: TopicAction; readonly name: string; readonly qos: 0 | 1 | 2; readonly isRetained: boolean }
  | { readonly action: ActivityKind & NamedAction; readonly name: string; readonly target: UsedStream; readonly traffic: RateCounter };

export function usesOf(context: ShardContext, { session, published, activity }: Connection): ConnectionUse[] {
  const uses: ConnectionUse[] = [];
  for (const { topic, qos, isRetained } of published?.list() ?? []) uses.push({ action: 'publish', name: topic, qos, isRetained });
  for (const { filter, options } of session === null ? [] : context.broker.subscriptionsOf(session))
    uses.push({ action: 'subscribe', name: plainFilter(filter), qos: options.qos, isRetained: false });
  if (activity === null) return uses;
  for (const name of activity.usesOf('publish').keys()) uses.push({ action: 'publish', name, qos: activity.publishQos, isRetained: false });
  for (const action of ACTIVITY_KINDS)
    for (const [name, { target, traffic }] of activity.usesOf(action)) uses.push({ action, name, target, traffic });
  return uses;
}

/** Says whether the rights allow the use. Only a subscription can be allowed in part. */
export function verdictOn(
  context: ShardContext,
  { identity }: ClientConnection,
  rights: Rights,
  use: ConnectionUse,
): 'allow' | 'partly' | 'deny' {
  if ('target' in use) return may(context, { identity, rightsBy: () => rights }, use.action, use.target) ? 'allow' : 'deny';
  const name = use.action === 'publish' ? topicToAsk(use.name) : filterToMatch(use.name);
  return rights.decide(use.action, name, use.qos, use.isRetained).verdict;
}

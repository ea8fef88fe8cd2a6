import type { Decision, Identity } from '../../auth/ports.js';
import { type AccessAction, isTopicAction, type TopicAction } from '../../base/access-actions.js';
import { sessionKey } from '../../base/tenant-names.js';
import type { ShardContext } from '../topics/context.js';
import { topicToAsk } from '../topics/delayed/delayed-topic.js';
import { filterToMatch, fullFilter, withoutLatest } from '../topics/names/topic-syntax.js';
import { targetFor } from '../topics/rewrite/rewrite-rule.js';
import type { HeldTopics } from '../topics/streams/held-topics.js';
import { decideOnName } from './named-access.js';

/* What the rules come to, as this shard has them: for somebody who is not there, or for a client that is. */

export interface AccessAsk {
  /** Asked about unless the client of `clientId` is to be, and is connected here. */
  readonly identity: Identity;
  readonly prefersSession: boolean;
  readonly action: AccessAction;
  /** A filter may be of a shared subscription: the rules are asked about what is shared. Or the name of what the action is about. */
  readonly topic: string;
  /** Of a stream: what is in it. */
  readonly held: HeldTopics;
  readonly qos: 0 | 1 | 2;
  readonly isRetained: boolean;
}

export interface AccessAnswer extends Decision {
  readonly sentence: string;
  /** As rewrite makes it; empty: rewrite refuses it, whatever the rules say. */
  readonly topic: string;
  readonly isOfSession: boolean;
  readonly roles: readonly string[];
}

function testAccess(
  context: ShardContext,
  { identity: given, prefersSession, action, topic, held, qos, isRetained }: AccessAsk,
): AccessAnswer {
  const session = prefersSession ? context.sessions.get(sessionKey(given.tenant, given.clientId)) : undefined;
  const ofSession = session !== undefined && session.connection !== null ? session.identity : null;
  const there = ofSession ?? (prefersSession ? identityWithoutSession(context, given) : null);
  const identity = there ?? given;
  const isOfSession = there !== null;
  const roles = context.access.rights.rolesOf(identity);
  const ban = context.gate.banOf(identity);
  if (ban !== null) {
    const sentence = `the client cannot connect, because of the ${ban.kind} ban "${ban.value}"`;
    return { verdict: 'deny', rules: [], sentence, topic, isOfSession, roles };
  }
  if (!isTopicAction(action)) return { ...decideOnName(context, identity, action, held), topic, isOfSession, roles };
  const asked = action === 'subscribe' ? filterToMatch(fullFilter(withoutLatest(topic))) : topic;
  const renamed = rewritten(context, identity, action, asked);
  const inside = action === 'publish' ? topicToAsk(renamed) : renamed;
  if (inside === '')
    return { verdict: 'deny', rules: [], sentence: `a topic rewrite refuses ${asked} to this client`, topic: '', isOfSession, roles };
  const rights = context.access.rights.compile(identity);
  return {
    ...rights.decide(action, inside, qos, isRetained),
    sentence: rights.explain(action, inside, qos, isRetained),
    topic: inside,
    isOfSession,
    roles,
  };
}

/** The identity of a connected client that has no session, such as a Kafka client. */
function identityWithoutSession({ connections }: ShardContext, { tenant, clientId }: Identity): Identity | null {
  const found = connections.find(
    (one) => one?.phase === 'connected' && one.identity?.clientId === clientId && one.identity.tenant === tenant,
  );
  return found?.identity ?? null;
}

function rewritten(context: ShardContext, { tenant, clientId, user, address }: Identity, action: TopicAction, name: string): string {
  const rules = context.tenants.rewritesOf(tenant);
  if (rules === null) return name;
  const outcome = action === 'publish' ? rules.ofPublish(name) : rules.ofSubscribe(name);
  if (outcome.kind === 'unchanged') return name;
  return outcome.kind === 'refused' ? '' : (targetFor(outcome.parts, { clientId, user, host: address }) ?? '');
}

export const ACCESS_QUERIES = [{ name: 'access', on: 'all', isRepeatable: true, run: testAccess }] as const;

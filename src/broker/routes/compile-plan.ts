import { hashOfBytes } from '../../base/fnv.js';
import { hasDisallowedCodePoint } from '../../wire/utf8.js';
import type { FanOut, Protocol } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import type { Receiver } from '../model.js';
import type { Route } from '../ports.js';
import { isKeptFrom } from '../sessions/rights.js';
import { isReservedTopic } from '../topics/topic-syntax.js';
import { type Plan, releasePlan } from './plan.js';

/** The plan of a route, made anew when sessions came or went. */
export function planOf(context: ShardContext, route: Route<Session>): Plan {
  const plan = route.plan as Plan | null;
  if (plan !== null && plan.epoch === context.sessionEpoch) return plan;
  releasePlan(route);
  const made = compilePlan(context, route);
  route.plan = made;
  return made;
}

function compilePlan(context: ShardContext, route: Route<Session>): Plan {
  const allowed = new Map<Protocol, Receiver<Session>[]>();
  const apart: FanOut[] = [];
  let denied = 0;
  let own: Map<Session, boolean> | null = null;
  for (const receiver of route.receivers) {
    const session = receiver.subscriber;
    if (receiver.noLocal || receiver.own !== null) {
      own ??= new Map();
      own.set(session, receiver.own !== null && receiver.own.qos > 0);
    }
    if (session.slot >= 0 && isKeptFrom(context, session, route)) {
      denied += 1;
      continue;
    }
    if (session.retainedDelivery !== null) {
      apart.push(session.retainedDelivery.fanOut(receiver, route.routing));
      continue;
    }
    const receivers = allowed.get(session.protocol);
    if (receivers === undefined) allowed.set(session.protocol, [receiver]);
    else receivers.push(receiver);
  }
  return {
    epoch: context.sessionEpoch,
    topic: route.topic,
    tenantNumber: context.tenantOf(route.tenant).number,
    fanOuts: [...allowed].map(([protocol, receivers]) => protocol.fanOut(receivers)).concat(apart),
    own,
    taps: context.live?.tapsOf(route.tenant, route.topic) ?? null,
    topicHash: route.shared.length === 0 ? 0 : topicHashOf(route.topic),
    denied,
    isUnheard: route.receivers.length === 0 && route.shards.length === 0 && route.shared.length === 0,
    isSetApart: isReservedTopic(route.topic) || isDelayedTopic(route.topic) || hasDisallowedCodePoint(route.topic),
    shared: route.shared.map((group) => ({
      group,
      queue: context.broker.queues.find(group.key),
      members: group.members.map((member) => member.subscriber.protocol.fanOutToOne(member)),
    })),
    queues: route.durable.flatMap((filter) => context.broker.queues.ofFilter(filter)),
  };
}

function topicHashOf(topic: string): number {
  const bytes = Buffer.from(topic);
  return hashOfBytes(bytes, 0, bytes.length);
}

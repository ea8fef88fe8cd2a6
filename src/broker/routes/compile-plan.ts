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

/** Makes the fan-outs of some receivers of a route. `denied` counts those whom the rules keep the topic from. */
export function compileFanOuts(
  context: ShardContext,
  route: Route<Session>,
  receivers: readonly Receiver<Session>[],
): Pick<Plan, 'fanOuts' | 'denied'> {
  const allowed = new Map<Protocol, Receiver<Session>[]>();
  const apart: FanOut[] = [];
  let denied = 0;
  for (const receiver of receivers) {
    const session = receiver.subscriber;
    if (session.slot >= 0 && isKeptFrom(context, session, route)) {
      denied += 1;
      continue;
    }
    if (session.retainedDelivery !== null) {
      apart.push(session.retainedDelivery.fanOut(receiver, route.routing));
      continue;
    }
    const ofProtocol = allowed.get(session.protocol);
    if (ofProtocol === undefined) allowed.set(session.protocol, [receiver]);
    else ofProtocol.push(receiver);
  }
  return { fanOuts: [...allowed].map(([protocol, some]) => protocol.fanOut(some)).concat(apart), denied };
}

function compilePlan(context: ShardContext, route: Route<Session>): Plan {
  const { fanOuts, denied } = compileFanOuts(context, route, route.receivers);
  let own: Map<Session, boolean> | null = null;
  for (const receiver of route.receivers) {
    if (!receiver.noLocal && receiver.own === null) continue;
    own ??= new Map();
    own.set(receiver.subscriber, receiver.own !== null && receiver.own.qos > 0);
  }
  return {
    epoch: context.sessionEpoch,
    topic: route.topic,
    tenantNumber: context.tenantOf(route.tenant).number,
    fanOuts,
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
    split: null,
  };
}

function topicHashOf(topic: string): number {
  const bytes = Buffer.from(topic);
  return hashOfBytes(bytes, 0, bytes.length);
}

import { isRoutingName, routingFilter } from '../../base/tenant-names.js';
import type { SubscribeRequest, SubscribeResult } from '../../broker/core/model.js';
import { subscriptionsLeft } from '../../broker/topics/gate/connections.js';
import { checkFilter, filterToMatch, hasSpecialPrefix, isLatest, withoutLatest } from '../../broker/topics/names/topic-syntax.js';
import { noteSubscribeAnswer } from '../../broker/topics/observe/note-refusals.js';
import type { SubscribeRefusal } from '../../broker/topics/observe/session-refusals.js';
import { endReplay, startReplay } from '../../broker/topics/replay/replay.js';
import { isReplay, parseReplay } from '../../broker/topics/replay/replay-filter.js';
import { replayRetained } from '../../broker/topics/retained/retained-replay.js';
import { rewriteSubscriptions, rewriteUnsubscribed } from '../../broker/topics/rewrite/rewrite-names.js';
import { isExclusive, withoutExclusive } from '../../broker/topics/sessions/exclusive.js';
import { noteDenied, rightsOf } from '../../broker/topics/sessions/rights.js';
import { subscribeSession, unsubscribeSession } from '../../broker/topics/sessions/subscribe.js';
import { COUNT } from '../../telemetry/metrics/slots.js';
import { tellSubscribed, tellUnsubscribed } from './client-events.js';
import { endConnection } from './close.js';
import type { MqttConnection } from './connection.js';
import { REASON } from './constants.js';
import type { MqttContext } from './context.js';
import { encodeSuback, encodeUnsuback } from './encode.js';
import type { SubscribePacket, SubscriptionFields, UnsubscribePacket } from './packets.js';
import { say } from './say.js';
import type { MqttSession } from './session.js';

/** Only those are counted: of others a session has no more than `mqtt.subscriptions_max`. */
const LONG_FILTER = 1024;
const FILTERS_LENGTH_MAX = 16 * 2 ** 20;
/** The `$latest/` subscriptions of one connection. */
const LATEST_MAX = 100;
const EVERY_QOS = [0, 1, 2] as const;

/** SUBSCRIBE, MQTT 5.0 §3.8. SUBACK says that every shard routes by it; retained messages follow. */
export function onSubscribe(context: MqttContext, connection: MqttConnection, packet: SubscribePacket): void {
  const session = connection.session;
  if (session === null) return;
  const codes: number[] = new Array<number>(packet.subscriptions.length).fill(REASON.unspecifiedError);
  const accepted: number[] = [];
  const requests: SubscribeRequest[] = [];
  const replays: SubscriptionFields[] = [];
  const latest: SubscribeRequest[] = [];
  let left = subscriptionsLeft(context.shard, context.shard.tenantOf(session.tenant));
  const asked = rewriteSubscriptions(context.shard, session, packet.subscriptions);
  for (const [index, fields] of asked.entries()) {
    const refusal = refusalOf(context, session, fields, context.limits.offer.grantsDeniedSubscriptions);
    if (refusal !== 0) {
      codes[index] = refusal;
      continue;
    }
    if (isReplay(fields.filter)) {
      const hasRoom = (session.replays?.all.length ?? 0) + replays.length < context.limits.replaysMax;
      codes[index] = hasRoom ? Math.min(fields.qos, context.limits.offer.qosMax) : REASON.quotaExceeded;
      if (hasRoom) replays.push(fields);
      continue;
    }
    if (isLatest(fields.filter)) {
      // Values replace each other, so none needs QoS 2.
      const inner = { ...fields, filter: withoutLatest(fields.filter), qos: Math.min(fields.qos, 1) as 0 | 1 };
      const request = requestOf(context, session, inner, packet.identifier);
      const known = [...context.shard.latest.subscriptionsOf(session), ...latest];
      const isNew = known.every(({ filter }) => filter !== request.filter);
      const hasRoom = !isNew || (left > 0 && known.length < LATEST_MAX);
      codes[index] = hasRoom ? request.options.qos : REASON.quotaExceeded;
      if (hasRoom) latest.push(request);
      if (hasRoom && isNew) left -= 1;
      continue;
    }
    const request = requestOf(context, session, fields, packet.identifier);
    if (left <= 0 && context.shard.broker.subscriptionOf(session, request.filter) === undefined) {
      codes[index] = REASON.quotaExceeded;
      continue;
    }
    left -= 1;
    accepted.push(index);
    requests.push(request);
  }
  const answer = (results: readonly SubscribeResult[]): void => {
    if (session.connection !== connection || connection.phase !== 'connected') return;
    for (const [i, { status }] of results.entries())
      codes[accepted[i]] = status === 'granted' ? requests[i].options.qos : REASON.quotaExceeded;
    for (const [index, { filter }] of asked.entries()) noteSubscribeAnswer(context.shard, session, filter, refusalWord(codes[index]));
    const { version, packetBytesMax } = connection;
    say(context, connection, encodeSuback({ version, packetId: packet.packetId, codes, reasonString: null, maxBytes: packetBytesMax }));
    for (const [i, result] of results.entries()) {
      if (result.status !== 'granted') continue;
      tellSubscribed(context, session, requests[i], result.isNew);
      replayRetained(context.shard, session, requests[i], result);
    }
    for (const fields of replays) startReplay(context.shard, session, fields, packet.identifier);
    if (latest.length > 0) context.shard.latest.start(session, latest);
  };
  subscribeSession(
    context.shard,
    session,
    requests,
    answer,
    latest.length > 0 ? context.shard.latest.subscribe(session, latest) : undefined,
  );
}

/** Null: it was granted. */
function refusalWord(code: number): SubscribeRefusal | null {
  if (code < REASON.unspecifiedError) return null;
  return code === REASON.quotaExceeded ? 'limit' : code === REASON.topicFilterInvalid ? 'invalid' : 'denied';
}

/** All filters of a session are one row of a table, which has no room for thousands of 64 KiB each. */
function hasRoomFor(context: MqttContext, session: MqttSession): boolean {
  return context.shard.broker.filterCharactersOf(session) < FILTERS_LENGTH_MAX;
}

/**
 * @param grantsDenied see `MqttOffer.grantsDeniedSubscriptions`.
 * @returns the reason code of a filter we do not take; 0 if we do.
 */
export function refusalOf(
  context: MqttContext,
  session: MqttSession,
  { filter: given, qos }: SubscriptionFields,
  grantsDenied = false,
): number {
  const replay = isReplay(given) ? parseReplay(given, context.shard.nowMs) : null;
  if (isReplay(given) && (replay === null || context.limits.replaysMax === 0)) return REASON.topicFilterInvalid;
  if (isLatest(given) && (hasSpecialPrefix(withoutLatest(given)) || context.limits.replaysMax === 0)) return REASON.topicFilterInvalid;
  const filter = replay?.filter ?? withoutLatest(withoutExclusive(given));
  if (isExclusive(given) && (!context.limits.allowsExclusive || isExclusive(filter) || isLatest(withoutExclusive(given))))
    return REASON.topicFilterInvalid;
  const check = checkFilter(filter, context.limits.topicLevelsMax);
  if (check === 'malformed' || (check === 'shared' && filter !== given)) return REASON.topicFilterInvalid;
  if (check === 'deep' || (filter.length > LONG_FILTER && !hasRoomFor(context, session))) return REASON.quotaExceeded;
  if (isRoutingName(filterToMatch(filter))) return context.limits.offer.denialCode;
  const rights = rightsOf(context.shard, session);
  const answer = rights.maySubscribe(filterToMatch(filter), qos);
  if (answer === 'guarded') session.guard();
  if (answer !== 'no') return 0;
  context.counts[COUNT.deniedSubscriptions] += 1;
  noteDenied(context.shard, session, 'subscribe', filter);
  // An exclusive filter would lock others out, a shared one discard their backlog, and a replay read the log for nothing. The check of each
  // message does not know the QoS, so it would not keep to a rule that allows only another one.
  const isPlain = filter === given && check !== 'shared';
  const isSilent = grantsDenied && isPlain && EVERY_QOS.every((any) => rights.maySubscribe(filterToMatch(filter), any) === 'no');
  if (!isSilent) return context.limits.offer.denialCode;
  session.guard();
  return 0;
}

export function requestOf(context: MqttContext, session: MqttSession, fields: SubscriptionFields, identifier: number): SubscribeRequest {
  const { noLocal, retainAsPublished, retainHandling } = fields;
  const qos = Math.min(fields.qos, context.limits.offer.qosMax) as 0 | 1 | 2; // MQTT-3.2.2-10
  const filter = routingFilter(session.tenant, withoutExclusive(fields.filter));
  const options = { qos, noLocal, retainAsPublished, retainHandling, identifier };
  return { filter, options: isExclusive(fields.filter) ? { ...options, isExclusive: true } : options };
}

/** UNSUBSCRIBE, MQTT 5.0 §3.10. What was queued before is still delivered (§3.10.4). */
export function onUnsubscribe(context: MqttContext, connection: MqttConnection, packet: UnsubscribePacket): void {
  const session = connection.session;
  if (session === null) return;
  if (packet.filters.length === 0) {
    endConnection(context, connection, REASON.protocolError, 'an UNSUBSCRIBE without filters');
    return;
  }
  const isSubscribed = (filter: string): boolean => {
    const routing = routingFilter(session.tenant, withoutLatest(withoutExclusive(filter)));
    if (isLatest(filter)) return context.shard.latest.subscriptionsOf(session).some((known) => known.filter === routing);
    return context.shard.broker.subscriptionOf(session, routing) !== undefined;
  };
  const named = rewriteUnsubscribed(context.shard, session, packet.filters, isSubscribed);
  const filters = named.map((filter) => routingFilter(session.tenant, withoutExclusive(filter)));
  const existed = unsubscribeSession(context.shard, session, filters);
  for (const [i, did] of existed.entries()) if (did) tellUnsubscribed(context, session, named[i]);
  const endLatest = (filter: string): boolean =>
    isLatest(filter) && context.shard.latest.unsubscribe(session, routingFilter(session.tenant, withoutLatest(filter)));
  const isKnown = existed.map((did, i) => endLatest(named[i]) || did || endReplay(context.shard, session, named[i]));
  const codes = isKnown.map((did) => (did ? REASON.success : REASON.noSubscriptionExisted));
  const { version, packetBytesMax } = connection;
  say(context, connection, encodeUnsuback({ version, packetId: packet.packetId, codes, reasonString: null, maxBytes: packetBytesMax }));
}

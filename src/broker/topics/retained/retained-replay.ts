import { plainName } from '../../../base/tenant-names.js';
import { isPlainFrame, qosOf } from '../../../wire/frame/frame.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { RetainedPlace, StoredMessage, SubscribeRequest, SubscribeResult } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRecord } from '../cursors/turn.js';
import { describeRun } from '../messages/run-view.js';
import type { Delivery } from '../messages/stored-run.js';
import { offerCurrentValues } from '../observe/current-values.js';
import { enqueue } from '../sessions/enqueue.js';
import { mayReceive } from '../sessions/rights.js';
import { RetainedDelivery } from './retained-delivery.js';
import { readRetainedPage } from './retained-pages.js';
import type { RetainedReplay } from './retained-rest.js';

/*
  Retained messages of a new subscription, with RETAIN set and its identifier (MQTT-3.3.1-8). The first page comes with the answers to SUBSCRIBE; the
  others are asked for when little waits in the session's queue, one at a time. So a client gets them as fast as it takes them, and all of them.
*/

/** The next page is asked for when fewer messages and bytes than this wait. */
const QUEUE_LOW = 256;
const QUEUE_LOW_BYTES = 1024 * 1024;

/**
 * Subscribes, and keeps the retained messages of the results in order with the live ones from now on.
 * @param done calls `end` once, when it has passed the results to `replayRetained` or given them up.
 */
export function subscribeInOrder(
  context: ShardContext,
  session: Session,
  requests: readonly SubscribeRequest[],
  done: (results: readonly SubscribeResult[], end: () => void) => void,
): void {
  const delivery = openDelivery(context, session);
  delivery.subscribing += 1;
  for (const { filter } of requests) delivery.onSubscribe(filter);
  context.broker.subscribe(session, requests, (results) => {
    for (const [i, { retained, more }] of results.entries()) {
      const { filter, options } = requests[i];
      if (session.durable === null || options.qos === 0 || retained.length + more.length === 0) continue;
      // A repeated subscription is owed all retained messages again, and replaces the reading that a restart began.
      if (delivery.unfinished.has(filter)) {
        session.durable.forgetSentRetained();
        delivery.dropUnread(({ request }) => request.filter === filter && isRestarted(request));
      }
      delivery.unfinished.add(filter);
    }
    // The session must stay apart from other receivers until the runs that are older than its subscriptions have left.
    const end = (): void =>
      context.gathering.afterGathered(() => {
        delivery.subscribing -= 1;
        goOnWithRetained(context, session);
      });
    afterOlder(
      context,
      results.some(({ retained }) => retained.length > 0),
      () => done(results, end),
    );
  });
}

/** A retained message must not overtake the older live messages of its topic, which this shard may still be gathering. */
function afterOlder({ gathering }: ShardContext, hasRetained: boolean, done: () => void): void {
  if (hasRetained) gathering.afterGathered(done);
  else done();
}

/** A session from an earlier process reads the retained messages of these subscriptions again when its client is back. */
export function restartRetained(context: ShardContext, session: Session, requests: readonly SubscribeRequest[]): void {
  if (requests.length === 0 || !context.limits.retainsMessages) return;
  const { journal } = context;
  const groups = journal.allGroups.filter((group) => !journal.isVolatile(group));
  const delivery = openDelivery(context, session);
  delivery.unread = requests.map((request) => ({ request, places: groups.map((group) => ({ group, epoch: 0, node: 0 })) }));
  for (const { filter } of requests) delivery.unfinished.add(filter);
}

/** Restored subscriptions have Retain Handling 2, with which a client's own SUBSCRIBE reads no retained messages. */
function isRestarted({ options }: SubscribeRequest): boolean {
  return options.retainHandling === 2;
}

/** A session from another shard goes on with its retained messages. @param deliveries all that it has queued or in flight. */
export function resumeRetained(
  context: ShardContext,
  session: Session,
  unfinished: readonly string[],
  unread: readonly RetainedReplay[],
  deliveries: readonly Delivery[],
): void {
  const delivery = openDelivery(context, session);
  delivery.unread = [...unread];
  for (const filter of unfinished) delivery.unfinished.add(filter);
  for (const { run, retain, log } of deliveries) if (retain === 1 && log === null) delivery.onQueued(run);
}

function openDelivery(context: ShardContext, session: Session): RetainedDelivery {
  const delivery = deliveryOf(session) ?? new RetainedDelivery(context, session);
  session.useRetainedDelivery(delivery);
  return delivery;
}

function deliveryOf({ retainedDelivery }: Session): RetainedDelivery | null {
  return retainedDelivery instanceof RetainedDelivery ? retainedDelivery : null;
}

function maybeEndDelivery(context: ShardContext, session: Session): void {
  const delivery = deliveryOf(session);
  if (delivery === null || !delivery.isDelivered) return;
  if (delivery.unfinished.size > 0) noteRecord(context, session);
  delivery.unfinished.clear();
  session.durable?.forgetSentRetained();
  // Live messages of QoS 0 may wait in the queue, and later ones must stay behind them.
  if (delivery.isInPlan && session.queue?.isEmpty === false) return;
  session.useRetainedDelivery(null);
  if (delivery.isInPlan) context.plans.onSessionChanged(session);
}

export function replayRetained(context: ShardContext, session: Session, request: SubscribeRequest, result: SubscribeResult): void {
  if (!context.limits.retainsMessages) return;
  if (result.more.length > 0) openDelivery(context, session).unread.push({ request, places: [...result.more] });
  const isOfServer = request.filter.startsWith('$SYS/') && offerCurrentValues(context, session, request, result.isNew);
  if (!isOfServer && result.retained.length === 0 && (session.retainedDelivery?.unread.length ?? 0) === 0) return;
  enqueueRetained(context, session, request, result.retained);
  session.drain();
}

/** Asks for the next page, if it is time. Called when the queue got shorter, or the client has acknowledged something. */
export function goOnWithRetained(context: ShardContext, session: Session): void {
  maybeEndDelivery(context, session);
  const delivery = deliveryOf(session);
  if (delivery === null || delivery.unread.length === 0 || delivery.isAsking || session.slot < 0 || session.isCongested) return;
  if (session.queue !== null && (session.queue.length >= QUEUE_LOW || session.queue.bytes >= QUEUE_LOW_BYTES)) return;
  delivery.isAsking = true;
  context.later(() => askNext(context, session, delivery));
}

/** The filter was unsubscribed. */
export function dropRetainedReplay(session: Session, filter: string): void {
  if (session.retainedDelivery?.unfinished.has(filter) === true) session.durable?.forgetSentRetained();
  deliveryOf(session)?.onUnsubscribe(filter);
}

function askNext(context: ShardContext, session: Session, delivery: RetainedDelivery): void {
  delivery.isAsking = false;
  // The pages of a lane that is down follow when it is back.
  const isReadable = ({ group }: RetainedPlace): boolean => !context.peers.isDown(group);
  const replay = delivery.unread.find(({ places }) => places.some(isReadable));
  if (replay === undefined || session.hasEnded || session.slot < 0 || session.isCongested) return; // When it is back, or relieved, it goes on.
  delivery.isAsking = true;
  const at = replay.places.findIndex(isReadable);
  const onPage = (messages: readonly StoredMessage[], next: RetainedPlace | null): void => {
    delivery.isAsking = false;
    // It was unsubscribed; or the session is on another shard, which asks for the same page: its place was kept until now.
    if (session.hasEnded) return;
    if (!delivery.unread.includes(replay)) {
      goOnWithRetained(context, session);
      return;
    }
    replay.places.splice(at, 1);
    if (next !== null) replay.places.push(next);
    if (replay.places.length === 0) delivery.dropUnread((other) => other === replay);
    enqueueRetained(context, session, replay.request, messages);
    session.drain();
  };
  readRetainedPage(context, replay.request.filter, replay.places[at], ({ messages, next }) =>
    afterOlder(context, messages.length > 0, () => onPage(messages, next)),
  );
}

/** Plain ones of one QoS go as one run: a page is one copy and one block, not hundreds. */
function enqueueRetained(context: ShardContext, session: Session, request: SubscribeRequest, messages: readonly StoredMessage[]): void {
  let line: StoredMessage[] = [];
  const delivery = openDelivery(context, session);
  const sent = isRestarted(request) ? session.durable?.sentRetained : null;
  for (const read of messages) {
    const message = delivery.latestOf(request.filter, read);
    if (message === null || !mayReceive(context, session, plainName(message.topic))) continue;
    if (sent?.takeSkip(message.frame, Math.min(request.options.qos, qosOf(message.frame[0]))) === true) continue;
    if (message.frame.length >= LARGE_BYTES || (message.version === 5 && !isPlainFrame(message.frame, 0)))
      enqueueRun(context, session, request, [message]);
    else {
      if (line.length > 0 && (line[0].frame[0] !== message.frame[0] || line[0].version !== message.version)) {
        enqueueRun(context, session, request, line);
        line = [];
      }
      line.push(message);
    }
  }
  if (line.length > 0) enqueueRun(context, session, request, line);
}

function enqueueRun(context: ShardContext, session: Session, request: SubscribeRequest, messages: readonly StoredMessage[]): void {
  const { qos, identifier } = request.options;
  const [{ frame, version, receivedAtMs }] = messages;
  const bytes = messages.length === 1 ? frame : Buffer.concat(messages.map((message) => message.frame));
  const run = describeRun(bytes, messages.length, version, receivedAtMs);
  const sentQos = Math.min(qos, (frame[0] >> 1) & 3) as 0 | 1 | 2;
  const identifiers = identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]);
  enqueue(context, session, { run, qos: sentQos, retain: 1, identifiers, log: null });
  deliveryOf(session)?.onQueued(run);
}

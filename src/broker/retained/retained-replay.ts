import { plainName } from '../../base/tenant-names.js';
import { isPlainFrame } from '../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { describeRun } from '../messages/run-view.js';
import type { StoredMessage, SubscribeRequest, SubscribeResult } from '../model.js';
import { offerCurrentValues } from '../observe/current-values.js';
import { enqueue } from '../sessions/enqueue.js';
import { mayReceive } from '../sessions/rights.js';
import { readRetainedPage } from './retain.js';
import type { RetainedReplay } from './retained-rest.js';

/*
  Retained messages of a new subscription, with RETAIN set and its identifier (MQTT-3.3.1-8). The first page comes with the answers to SUBSCRIBE; the
  others are asked for when little waits in the session's queue, one at a time. So a client gets them as fast as it takes them, and all of them.
*/

/** The next page is asked for when fewer messages than this wait. */
const QUEUE_LOW = 256;

export function replayRetained(context: ShardContext, session: Session, request: SubscribeRequest, result: SubscribeResult): void {
  if (!context.limits.retainsMessages) return;
  if (result.more.length > 0) {
    session.retainedReplays ??= [];
    session.retainedReplays.push({ request, places: [...result.more] });
  }
  const isOfServer = request.filter.startsWith('$SYS/') && offerCurrentValues(context, session, request, result.isNew);
  if (!isOfServer && result.retained.length === 0 && session.retainedReplays === null) return;
  enqueueRetained(context, session, request, result.retained);
  session.drain();
}

/** Asks for the next page, if it is time. Called when the queue got shorter. */
export function goOnWithRetained(context: ShardContext, session: Session): void {
  if (session.retainedReplays === null || session.isAskingRetained || session.slot < 0 || session.isCongested) return;
  if (session.queue !== null && session.queue.length >= QUEUE_LOW) return;
  session.isAskingRetained = true;
  context.later(() => askNext(context, session));
}

/** The filter was unsubscribed. */
export function dropRetainedReplay(session: Session, filter: string): void {
  keepReplays(session, ({ request }) => request.filter !== filter);
}

function keepReplays(session: Session, isKept: (replay: RetainedReplay) => boolean): void {
  if (session.retainedReplays === null) return;
  const left = session.retainedReplays.filter(isKept);
  session.retainedReplays = left.length === 0 ? null : left;
}

function askNext(context: ShardContext, session: Session): void {
  session.isAskingRetained = false;
  const replay = session.retainedReplays?.[0];
  if (replay === undefined || session.hasEnded || session.slot < 0 || session.isCongested) return; // When it is back, or relieved, it goes on.
  session.isAskingRetained = true;
  readRetainedPage(context, replay.request.filter, replay.places[0], ({ messages, next }) => {
    session.isAskingRetained = false;
    // It was unsubscribed; or the session is on another shard, which asks for the same page: its place was kept until now.
    if (session.hasEnded || !session.retainedReplays?.includes(replay)) return;
    replay.places.shift();
    if (next !== null) replay.places.push(next);
    if (replay.places.length === 0) keepReplays(session, (other) => other !== replay);
    enqueueRetained(context, session, replay.request, messages);
    session.drain();
  });
}

/** Plain ones of one QoS go as one run: a page is one copy and one block, not hundreds. */
function enqueueRetained(context: ShardContext, session: Session, request: SubscribeRequest, messages: readonly StoredMessage[]): void {
  let line: StoredMessage[] = [];
  for (const message of messages) {
    if (!mayReceive(context, session, plainName(message.topic))) continue;
    if (message.version === 5 && !isPlainFrame(message.frame, 0)) enqueueRun(context, session, request, [message]);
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
}

import { DROP } from '../../../telemetry/metrics/drops.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { storeRun } from '../messages/run-view.js';
import { enqueue } from '../sessions/enqueue.js';
import { rightsOf } from '../sessions/rights.js';
import { closeReading, divideReading, goOnReading, openReading } from './read-logs.js';
import { parseReplay } from './replay-filter.js';
import type { ReadMessage, Replay } from './replay-state.js';

/*
  Subscriptions that begin in the past, and go on with what comes: they read the log, and nothing but the log. The next piece is asked for
  when little waits in the session's queue. A replay ends with its connection.
*/

const QUEUE_LOW = 256;

/** A replay that was granted: begins when SUBACK has been said. One of the same filter is replaced. */
export function startReplay(
  context: ShardContext,
  session: Session,
  fields: { readonly filter: string; readonly qos: 0 | 1 | 2 },
  identifier: number,
): void {
  const parsed = parseReplay(fields.filter, context.nowMs);
  if (parsed === null) return;
  endReplay(context, session, fields.filter);
  context.cursors.replaying.add(session);
  const { filter, fromMs, isLast } = parsed;
  const replay: Replay = {
    text: fields.filter,
    qos: fields.qos,
    identifiers: identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]),
    reading: openReading(context, { tenant: session.tenant, filter, fromMs, scope: isLast ? 'last-and-new' : 'all' }, (messages) => {
      if (session.slot < 0) return;
      for (const message of messages) take(context, session, replay, message);
      session.drain();
    }),
  };
  session.openReplays().add(replay);
  goOnWithReplays(context, session);
}

/** @returns whether there was one. */
export function endReplay(context: ShardContext, session: Session, text: string): boolean {
  const ended = session.replays?.take(text);
  if (ended === undefined) return false;
  if (session.replays?.all.length === 0) {
    session.closeReplays();
    context.cursors.replaying.delete(session);
  }
  closeReading(context, ended.reading);
  return true;
}

/** The lanes have split. */
export function divideReplays(context: ShardContext): void {
  for (const session of context.cursors.replaying) {
    for (const { reading } of session.replays?.all ?? []) divideReading(context, reading);
    goOnWithReplays(context, session);
  }
}

/** The connection is gone. */
export function endReplays(context: ShardContext, session: Session): void {
  for (const { text } of session.replays?.all ?? []) endReplay(context, session, text);
}

/** Asks for more where nothing is under way, if little waits for the session. */
export function goOnWithReplays(context: ShardContext, session: Session): void {
  if (session.replays === null || session.slot < 0 || session.isCongested) return;
  if (session.queue !== null && session.queue.length >= QUEUE_LOW) return;
  for (const { reading } of session.replays.all) goOnReading(context, reading);
}

function take(context: ShardContext, session: Session, replay: Replay, { frame, streamId }: ReadMessage): void {
  const rights = rightsOf(context, session); // As they are now, topic by topic.
  if (!rights.isUnlimited && !rights.mayReplay(streamId, topicOfFrame(frame, 0))) {
    context.counts[DROP.receiverDenied] += 1;
    return;
  }
  const run = storeRun(frame, 0, frame.length, 1, 5, context.nowMs);
  const qos = Math.min(replay.qos, (frame[0] >> 1) & 3) as 0 | 1 | 2;
  enqueue(context, session, { run, qos, retain: (frame[0] & 1) as 0 | 1, identifiers: replay.identifiers, log: null });
}

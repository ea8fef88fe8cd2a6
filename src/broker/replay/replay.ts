import { DROP } from '../../telemetry/metrics/drops.js';
import { frameLength, topicOfFrame } from '../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { storeRun } from '../messages/run-view.js';
import type { ShardId } from '../model.js';
import { enqueue } from '../sessions/enqueue.js';
import { rightsOf } from '../sessions/rights.js';
import type { ReplayMessage } from './ports.js';
import { parseReplay } from './replay-filter.js';
import type { OwnerSide, Replay } from './replay-state.js';

/*
  Subscriptions that begin in the past, and go on with what comes: they read the log, and nothing but the log. Each owner of logs is asked for a piece
  when little waits in the session's queue; at the end of its logs it answers when there is more.

    session ------- replay ------->  owner        piece by piece, from the places that the answer before ended with
            <------ replayed ------

  A replay ends with its connection.
*/

const QUEUE_LOW = 256;
/** Records that are asked for one by one. */
const CHOSEN_MAX = 256;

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
  session.replays ??= [];
  session.replays.push({
    text: fields.filter,
    filter: parsed.filter,
    qos: fields.qos,
    identifiers: identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]),
    fromMs: parsed.fromMs,
    sinceMs: context.nowMs,
    owners: context.shards.map((owner) => ({ owner, places: [], ticket: 0, wantsLatest: parsed.isLast, chosen: [] })),
  });
  goOnWithReplays(context, session);
}

/** @returns whether there was one. */
export function endReplay(context: ShardContext, session: Session, text: string): boolean {
  const ended = session.replays?.find((replay) => replay.text === text);
  if (ended === undefined) return false;
  const left = (session.replays ?? []).filter((replay) => replay !== ended);
  session.replays = left.length === 0 ? null : left;
  for (const side of ended.owners) {
    if (side.ticket === 0) continue;
    context.replays.delete(side.ticket);
    context.broker.sendQueueMessage(side.owner, { kind: 'replay-end', ticket: side.ticket });
  }
  return true;
}

/** The connection is gone. */
export function endReplays(context: ShardContext, session: Session): void {
  for (const { text } of session.replays ?? []) endReplay(context, session, text);
}

/** Asks for more where nothing is under way, if little waits for the session. */
export function goOnWithReplays(context: ShardContext, session: Session): void {
  if (session.replays === null || session.slot < 0 || session.isCongested) return;
  if (session.queue !== null && session.queue.length >= QUEUE_LOW) return;
  for (const replay of session.replays) for (const side of replay.owners) if (side.ticket === 0) ask(context, session, replay, side);
}

function ask(context: ShardContext, session: Session, replay: Replay, side: OwnerSide): void {
  side.ticket = context.takeTicket();
  context.replays.set(side.ticket, { session, replay });
  const { filter, fromMs, sinceMs } = replay;
  const { tenant } = session;
  const wants = side.wantsLatest ? 'latest' : side.chosen.length > 0 ? 'chosen' : 'all';
  const places = wants === 'chosen' ? side.chosen.slice(0, CHOSEN_MAX) : side.places;
  const question = { kind: 'replay', ticket: side.ticket, tenant, filter, fromMs, sinceMs, places, wants } as const;
  context.broker.sendQueueMessage(side.owner, question);
}

export function onReplayed(
  context: ShardContext,
  { ticket, places, frames, streamIds, latest }: Extract<ReplayMessage, { kind: 'replayed' }>,
): void {
  const asked = context.replays.get(ticket);
  if (asked === undefined) return;
  context.replays.delete(ticket);
  const { session, replay } = asked;
  const side = replay.owners.find((it) => it.ticket === ticket);
  if (side === undefined || session.slot < 0) return;
  side.ticket = 0;
  if (side.wantsLatest) {
    side.wantsLatest = false;
    side.chosen = latest;
    side.places = places;
  } else if (side.chosen.length > 0) side.chosen = side.chosen.slice(CHOSEN_MAX);
  else side.places = places;
  for (let offset = 0, index = 0; offset < frames.length; index += 1) {
    const length = frameLength(frames, offset);
    take(context, session, replay, streamIds[index], frames, offset, length);
    offset += length;
  }
  session.drain();
}

function take(
  context: ShardContext,
  session: Session,
  replay: Replay,
  streamId: number,
  frames: Uint8Array,
  offset: number,
  length: number,
): void {
  const topic = topicOfFrame(frames, offset);
  const rights = rightsOf(context, session); // As they are now, topic by topic.
  if (!rights.isUnlimited && !rights.mayReplay(streamId, topic)) {
    context.counts[DROP.receiverDenied] += 1;
    return;
  }
  const run = storeRun(frames, offset, length, 1, 5, context.nowMs);
  const qos = Math.min(replay.qos, (frames[offset] >> 1) & 3) as 0 | 1 | 2;
  enqueue(context, session, { run, qos, retain: (frames[offset] & 1) as 0 | 1, identifiers: replay.identifiers, log: null });
}

/** Its successor is asked again. */
export function onReplayOwnerReplaced(context: ShardContext, owner: ShardId): void {
  for (const { session, replay } of new Set(context.replays.values()))
    for (const side of replay.owners) {
      if (side.owner !== owner || side.ticket === 0) continue;
      context.replays.delete(side.ticket);
      ask(context, session, replay, side);
    }
}

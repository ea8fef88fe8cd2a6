import { partitionOf, streamOf } from '../../../journal/partition-key.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, topicOfFrame } from '../../../wire/frame/frame.js';
import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { storeRun } from '../messages/run-view.js';
import { enqueue } from '../sessions/enqueue.js';
import { rightsOf } from '../sessions/rights.js';
import { END_REPLAY, READ_REPLAY, type Replayed, type ReplayPlaces, type ReplayRequest } from './ports.js';
import { parseReplay } from './replay-filter.js';
import type { ChosenRecord, Replay, ReplayPart } from './replay-state.js';

/*
  Subscriptions that begin in the past, and go on with what comes: they read the log, and nothing but the log. The leader of each log group is asked for a piece
  when little waits in the session's queue; at the end of its logs it answers when there is more.

    session ------- read-replay -->  leader       piece by piece, from the places that the answer before ended with
            <------ answer --------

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
  context.cursors.replaying.add(session);
  session.openReplays().add({
    text: fields.filter,
    filter: parsed.filter,
    qos: fields.qos,
    identifiers: identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]),
    fromMs: parsed.fromMs,
    sinceMs: context.nowMs,
    newest: new Map(),
    parts: context.peers
      .byLeader(context.journal.allGroups, (group) => group)
      .map((groups) => ({ groups, places: [], asked: null, wantsLatest: parsed.isLast, chosen: [] })),
  });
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
  for (const { groups, asked } of ended.parts) {
    if (asked === null) continue;
    context.peers.forget(asked.ticket);
    context.peers.tell(END_REPLAY, groups[0], asked.id);
  }
  return true;
}

/** The lanes have split, so each part of a replay is divided among the new leaders of its groups. */
export function divideReplays(context: ShardContext): void {
  for (const session of context.cursors.replaying) {
    for (const replay of session.replays?.all ?? []) replay.parts = replay.parts.flatMap((part) => divide(context, part));
    goOnWithReplays(context, session);
  }
}

function divide({ peers, journal }: ShardContext, part: ReplayPart): ReplayPart[] {
  if (part.asked !== null) peers.forget(part.asked.ticket);
  return peers
    .byLeader(part.groups, (group) => group)
    .map((groups) => {
      const isOwn = ([key]: ReplayPlaces[number]): boolean => groups.includes(journal.groupOf(streamOf(key), partitionOf(key)));
      return { ...part, groups, asked: null, places: part.places.filter(isOwn), chosen: part.chosen.filter(({ place }) => isOwn(place)) };
    });
}

/** The connection is gone. */
export function endReplays(context: ShardContext, session: Session): void {
  for (const { text } of session.replays?.all ?? []) endReplay(context, session, text);
}

/** Asks for more where nothing is under way, if little waits for the session. */
export function goOnWithReplays(context: ShardContext, session: Session): void {
  if (session.replays === null || session.slot < 0 || session.isCongested) return;
  if (session.queue !== null && session.queue.length >= QUEUE_LOW) return;
  for (const replay of session.replays.all) {
    // A topic may have records with several leaders, so no last value is sent before all have named theirs.
    const isChoosing = replay.parts.some(({ wantsLatest, groups }) => wantsLatest && !context.peers.isDown(groups[0]));
    for (const part of replay.parts) if (part.asked === null && (part.wantsLatest || !isChoosing)) ask(context, session, replay, part);
  }
}

function ask(context: ShardContext, session: Session, replay: Replay, part: ReplayPart): void {
  const { filter, fromMs, sinceMs } = replay;
  const { groups } = part;
  const chosen = part.chosen.slice(0, CHOSEN_MAX).flatMap(({ place, isOutdated }) => (isOutdated ? [] : [place]));
  const wants = part.wantsLatest ? 'latest' : part.chosen.length > 0 ? 'chosen' : 'all';
  const places = wants === 'chosen' ? chosen : part.places;
  const request: ReplayRequest = { id: context.takeTicket(), groups, tenant: session.tenant, filter, fromMs, sinceMs, places, wants };
  // The leader reads in a later turn, so the answer never comes within this call.
  const ticket = context.peers.ask(READ_REPLAY, groups[0], request, (answer) => {
    part.asked = null;
    if (answer !== null && session.slot >= 0) onReplayed(context, session, replay, part, answer);
  });
  part.asked = { id: request.id, ticket };
}

function onReplayed(context: ShardContext, session: Session, replay: Replay, part: ReplayPart, answer: Replayed): void {
  const { places, frames, streamIds } = answer;
  if (part.wantsLatest) {
    part.wantsLatest = false;
    part.chosen = choose(replay, answer);
    part.places = places;
  } else if (part.chosen.length > 0) part.chosen = part.chosen.slice(CHOSEN_MAX);
  else part.places = places;
  for (let offset = 0, index = 0; offset < frames.length; index += 1) {
    const length = frameLength(frames, offset);
    take(context, session, replay, streamIds[index], frames, offset, length);
    offset += length;
  }
  session.drain();
}

/** Compares the last records of one leader with those of the others. */
function choose({ newest, parts }: Replay, { latest, latestTopics = [] }: Replayed): ChosenRecord[] {
  const chosen = latest.map((place, at): ChosenRecord => ({ place, timestampMs: latestTopics.at(at)?.[1] ?? 0, isOutdated: false }));
  for (const [at, [topic]] of latestTopics.entries()) {
    const known = newest.get(topic);
    if (known !== undefined) (known.timestampMs < chosen[at].timestampMs ? known : chosen[at]).isOutdated = true;
    if (!chosen[at].isOutdated) newest.set(topic, chosen[at]);
  }
  if (parts.every(({ wantsLatest }) => !wantsLatest)) newest.clear();
  return chosen;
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

import { partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { GroupId } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { ShardContext } from '../context.js';
import { END_REPLAY, READ_REPLAY, type Replayed, type ReplayPlaces, type ReplayRequest } from './ports.js';
import type { ChosenRecord, LogRange, LogReading, ReadMessage, ReplayPart } from './replay-state.js';

/*
  A front reads the messages of a filter from the logs. It asks the leader of each log group for one piece at a time. At the end of its logs
  a leader answers when there is more.

    front ------- read-replay -->  leader       piece by piece, from the places that the answer before ended with
          <------ answer --------
*/

/** Records that are asked for one by one. */
const CHOSEN_MAX = 256;

type Host = Pick<ShardContext, 'peers' | 'journal' | 'nowMs' | 'takeTicket'>;

/** Nothing is asked before `goOnReading`, which the caller calls again after each piece. */
export function openReading(host: Host, range: LogRange, onPiece: LogReading['onPiece']): LogReading {
  const parts = host.peers
    .byLeader(host.journal.allGroups, (group) => group)
    .map((groups) => ({ groups, places: [], asked: null, wantsLatest: range.scope !== 'all', chosen: [] }));
  return { ...range, sinceMs: host.nowMs, newest: new Map(), parts, onPiece };
}

export function closeReading({ peers }: Host, { parts }: LogReading): void {
  for (const { groups, asked } of parts) {
    if (asked === null) continue;
    peers.forget(asked.ticket);
    peers.tell(END_REPLAY, groups[0], asked.id);
  }
}

/** The lanes have split, so each part is divided among the new leaders of its groups. */
export function divideReading({ peers, journal }: Host, reading: LogReading): void {
  reading.parts = reading.parts.flatMap((part) => {
    if (part.asked !== null) peers.forget(part.asked.ticket);
    return peers
      .byLeader(part.groups, (group) => group)
      .map((groups) => {
        const isOwn = ([key]: ReplayPlaces[number]): boolean => groups.includes(journal.groupOf(streamOf(key), partitionOf(key)));
        return { ...part, groups, asked: null, places: part.places.filter(isOwn), chosen: part.chosen.filter(({ place }) => isOwn(place)) };
      });
  });
}

/** Whether last values are still to come from the leaders of the log groups that are meant. */
export function lacksLastValues({ parts }: LogReading, isMeant: (group: GroupId) => boolean): boolean {
  return parts.some((part) => isMeant(part.groups[0]) && isAtLastValues(part));
}

function isAtLastValues({ wantsLatest, chosen }: ReplayPart): boolean {
  return wantsLatest || chosen.length > 0;
}

/** Asks for more wherever no request is open. */
export function goOnReading(host: Host, reading: LogReading): void {
  // A topic may have records with several leaders, so no last value is sent before all have named theirs.
  const isChoosing = reading.parts.some(({ wantsLatest, groups }) => wantsLatest && !host.peers.isDown(groups[0]));
  for (const part of reading.parts) {
    const isWanted = reading.scope !== 'last' || isAtLastValues(part);
    if (isWanted && part.asked === null && (part.wantsLatest || !isChoosing)) ask(host, reading, part);
  }
}

function ask(host: Host, reading: LogReading, part: ReplayPart): void {
  const { tenant, filter, fromMs, sinceMs } = reading;
  const { groups } = part;
  const chosen = part.chosen.slice(0, CHOSEN_MAX).flatMap(({ place, isOutdated }) => (isOutdated ? [] : [place]));
  const wants = part.wantsLatest ? 'latest' : part.chosen.length > 0 ? 'chosen' : 'all';
  const places = wants === 'chosen' ? chosen : part.places;
  const isPlain = reading.scope === 'last';
  const request: ReplayRequest = { id: host.takeTicket(), groups, tenant, filter, fromMs, sinceMs, places, wants, isPlain };
  // The leader reads in a later turn, so the answer never comes within this call.
  const ticket = host.peers.ask(READ_REPLAY, groups[0], request, (answer) => {
    part.asked = null;
    if (answer !== null) onAnswer(reading, part, answer);
  });
  part.asked = { id: request.id, ticket };
}

function onAnswer(reading: LogReading, part: ReplayPart, answer: Replayed): void {
  const { places, frames, streamIds, timesMs = [] } = answer;
  if (part.wantsLatest) {
    part.wantsLatest = false;
    part.chosen = choose(reading, answer);
    part.places = places;
  } else if (part.chosen.length > 0) part.chosen = part.chosen.slice(CHOSEN_MAX);
  else part.places = places;
  let offset = 0;
  reading.onPiece(
    streamIds.map((streamId, at): ReadMessage => {
      const frame = frames.subarray(offset, offset + frameLength(frames, offset));
      offset += frame.length;
      return { frame, streamId, timeMs: timesMs.at(at) ?? 0 };
    }),
  );
}

/** Compares the last records of one leader with those of the others. */
function choose({ newest, parts }: LogReading, { latest, latestTopics = [] }: Replayed): ChosenRecord[] {
  const chosen = latest.map((place, at): ChosenRecord => ({ place, timestampMs: latestTopics.at(at)?.[1] ?? 0, isOutdated: false }));
  for (const [at, [topic]] of latestTopics.entries()) {
    const known = newest.get(topic);
    if (known !== undefined) (known.timestampMs < chosen[at].timestampMs ? known : chosen[at]).isOutdated = true;
    if (!chosen[at].isOutdated) newest.set(topic, chosen[at]);
  }
  if (parts.every(({ wantsLatest }) => !wantsLatest)) newest.clear();
  return chosen;
}

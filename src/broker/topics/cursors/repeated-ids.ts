import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { answerRepetition, isReceived } from './received-ids.js';

type MessageId = readonly [session: number, packetId: number];

/** The answer lists the places in the request of the messages that the group has committed. */
const FIND_RECEIVED: RequestKind<readonly MessageId[], readonly number[]> = {
  name: 'find-received',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
const IDS_PER_REQUEST_MAX = 4096;

/** @param down the groups that could not be asked, because their lanes were down. */
type OnFound = (isStored: boolean, down: readonly GroupId[]) => void;

interface Search {
  readonly id: MessageId;
  readonly done: OnFound;
}

/** The searches of each shard that have not been sent yet. */
const unasked = new WeakMap<ShardContext, Search[]>();

export function serveRepeated(context: ShardContext): void {
  context.peers.serve(FIND_RECEIVED, (ids, call) => {
    const found: number[] = [];
    let open = 1;
    // After a lost commit this call is closed, and the request comes again.
    const settle = (): void => {
      open -= 1;
      if (open === 0) call.answer(found);
    };
    for (const [at, [session, packetId]] of ids.entries()) {
      const id = { log: call.log, session, packetId };
      open += 1;
      // An earlier try may be waiting for its upload to a direct stream, and be stored after that.
      context.direct.whenMessagePassed(session, packetId, () => {
        if (!isReceived(id)) settle();
        else {
          found.push(at);
          answerRepetition(context, id, settle);
        }
      });
    }
    context.whenLeadConfirmed(call.log, settle);
  });
}

/**
 * Finds out whether a QoS 2 message that a client sends again was stored the first time. The group of the record knows it (received-ids.ts),
 * but the topic may have moved to another group since, so all groups are asked. The messages of one turn are asked for together.
 * `done` is never called within this call.
 */
export function findRepeated(context: ShardContext, session: number, packetId: number, done: OnFound): void {
  const searches = unasked.get(context) ?? [];
  if (searches.push({ id: [session, packetId], done }) > 1) return;
  unasked.set(context, searches);
  context.later(() => {
    unasked.delete(context);
    for (let at = 0; at < searches.length; at += IDS_PER_REQUEST_MAX) ask(context, searches.slice(at, at + IDS_PER_REQUEST_MAX));
  });
}

/**
 * `findRepeated` for a message that may wait after the answer. A lane that was down may have it and return meanwhile, and then its topic can move.
 * @returns a function that tells whether the message is stored, or null until the next call of `onAnswer`.
 */
export function watchRepeated(context: ShardContext, session: number, packetId: number, onAnswer: () => void): () => boolean | null {
  let isStored: boolean | null = null;
  let skipped: readonly GroupId[] = [];
  const search = (): void => {
    isStored = null;
    findRepeated(context, session, packetId, (isFound, down) => {
      isStored = isFound;
      skipped = down;
      onAnswer();
    });
  };
  search();
  return () => {
    if (isStored === false && skipped.some((group) => !context.peers.isDown(group))) search();
    return isStored;
  };
}

function ask({ peers, journal }: ShardContext, searches: readonly Search[]): void {
  const ids = searches.map(({ id }) => id);
  const found = new Set<number>();
  const down: GroupId[] = [];
  let open = journal.allGroups.length;
  for (const group of journal.allGroups)
    peers.ask(FIND_RECEIVED, group, ids, (places) => {
      for (const at of places ?? []) found.add(at);
      if (places === null && peers.isDown(group)) down.push(group);
      open -= 1;
      if (open === 0) for (const [at, { done }] of searches.entries()) done(found.has(at), down);
    });
}

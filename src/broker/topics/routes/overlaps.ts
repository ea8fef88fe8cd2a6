import type { Receiver } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import { ReceiverList } from './receiver-list.js';
import type { MergedReceiver, Subscription } from './subscription.js';

/** The rest of a list is copied if it has at most this many receivers for each one that is taken out. */
const COPIED_PER_TAKEN_MAX = 4;

export interface JoinedLists {
  /** Each session is in one of them. */
  readonly lists: readonly ReceiverList[];
  /** The only list that was made for this join, which the caller must release. */
  readonly own: ReceiverList | null;
}

/** Whether some session of the added list is in one of the others. */
export function overlaps(base: readonly ReceiverList[], added: ReceiverList): boolean {
  for (const list of base) for (const { subscriber } of added.receivers) if (list.positionOf(subscriber) >= 0) return true;
  return false;
}

/**
 * Joins the receivers of further filters to some lists, so that a session with overlapping subscriptions gets each message once. Lists
 * without such a session are used as they are. The work follows the number of added receivers, and the memory that of the overlaps.
 *
 * @param added is merged in place.
 * @param addedList has the same sessions in the same order; null if `added` comes from several filters.
 * @param subscriptionsOf returns the subscriptions by which a session is in `base`.
 */
export function joinLists(
  base: readonly ReceiverList[],
  added: readonly MergedReceiver<Session>[],
  addedList: ReceiverList | null,
  subscriptionsOf: (session: Session) => readonly Subscription<Session>[],
): JoinedLists {
  const own: Receiver<Session>[] = [];
  const takenFromBase = base.map((): number[] => []);
  const takenFromAdded: number[] = [];
  for (const [at, receiver] of added.entries()) {
    const session = receiver.subscriber;
    const index = base.findIndex((list) => list.positionOf(session) >= 0);
    if (index < 0) {
      if (addedList === null) own.push(receiver);
      continue;
    }
    takenFromAdded.push(at);
    for (const subscription of subscriptionsOf(session)) receiver.merge(subscription);
    const position = base[index].positionOf(session);
    if (servesAlike(base[index].receivers[position], receiver)) continue;
    takenFromBase[index].push(position);
    own.push(receiver);
  }

  const restOf = (list: ReceiverList, taken: readonly number[]): readonly ReceiverList[] => {
    if (taken.length === 0) return [list];
    const positions = taken.toSorted((left, right) => left - right);
    if (list.receivers.length - taken.length > COPIED_PER_TAKEN_MAX * taken.length) return list.listsWithout(positions);
    for (const receiver of list.receiversWithout(positions)) own.push(receiver);
    return [];
  };
  const shared = base.flatMap((list, index) => restOf(list, takenFromBase[index]));
  if (addedList !== null) shared.push(...restOf(addedList, takenFromAdded));
  const ownList = own.length === 0 ? null : new ReceiverList(own);
  return { lists: shared.concat(ownList ?? []), own: ownList };
}

/** Whether the fan-out of a known receiver also serves the merged one, as it does when all subscriptions have the same options. */
function servesAlike(known: Receiver<Session>, merged: Receiver<Session>): boolean {
  const { retainedDelivery, hasDowngraded } = known.subscriber;
  // A SUBSCRIBE begins these states, and does not outdate the fan-outs of the session's other filters.
  if (retainedDelivery !== null || hasDowngraded) return false;
  return (
    merged.byIdentifier === null &&
    merged.own === null &&
    known.qos === merged.qos &&
    known.noLocal === merged.noLocal &&
    known.retainAsPublished === merged.retainAsPublished
  );
}

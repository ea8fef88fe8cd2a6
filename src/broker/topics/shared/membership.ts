import { assert } from '../../../base/assert.js';
import type { GroupId } from '../../../journal/ports.js';
import type { SubscribeRequest } from '../../core/model.js';
import { askAllLeaders } from '../../core/peers/all-leaders.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { LogPlaces } from '../messages/stored-run.js';
import { publisherHashOf } from './member-choice.js';
import { refillSeat, seatOf } from './member-seats.js';
import { evenWindowOf } from './member-windows.js';
import { groupOfPlace, isShared, shareOf } from './places.js';
import type { SharedQueueOrder } from './ports.js';
import { ORDER } from './requests.js';
import type { Share, Shares } from './shares.js';
import { tellOwners } from './tell-owners.js';

/*
  The life of a member of a shared subscription, as the owners of queues hear of it (broker/topics/shared/ports.ts):

    SUBSCRIBE      join            the client is back    window
    UNSUBSCRIBE    leave           it is away            what it has in hand goes back; window 0
    session ends   leave           the session moves     leave here, join there

  A message of QoS 2 that has a packet id is the session's for good (MQTT-4.8.2-4, taking.ts): nobody else gets it, even if the
  session ends (MQTT-4.8.2-5). A message of QoS 1 goes back when the connection is lost: another member may have it.
*/

/** `done` when every owner keeps what is published from now on, or knows that nothing is to be kept. */
export function joinShared(context: ShardContext, session: Session, requests: readonly SubscribeRequest[], done: () => void): void {
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  for (const { filter: key, options } of requests) {
    if (!key.startsWith('$share/')) continue;
    const shares = session.openShares(context.doneLines);
    const known = shares.find(key);
    const isDurable = session.durable !== null;
    if (known !== undefined && known.options.qos === options.qos && known.isDurable === isDurable) {
      known.options = options;
      continue;
    }
    if (known !== undefined) leave(context, session, known);
    context.memberLast += 1;
    const share = shares.add(context.memberLast, key, isDurable, options, (index) => isIndexUsed(session, index));
    if (share === null) continue;
    share.seat = seatOf(context, session, key);
    context.members.set(share.member, { session, share });
    open += 1;
    askAllLeaders(context.peers, (leader, onJoined) => join(context, session, share, leader, onJoined), settle);
  }
  settle();
}

function join(context: ShardContext, session: Session, share: Share, leader: GroupId, done: () => void): void {
  // A member that has left meanwhile must not come back at a new leader.
  if (!context.members.has(share.member)) done();
  else
    context.peers.ask(ORDER, leader, joinOf(context, session, share), (isJoined) => {
      if (isJoined !== null) done();
      // The member joins that lane when it is back (`rejoinShared`).
      else if (context.peers.isDown(leader)) context.peers.fences.raise(leader, done);
      else join(context, session, share, leader, done);
    });
}

function joinOf(context: ShardContext, session: Session, share: Share): SharedQueueOrder {
  const { member, key, options, seat } = share;
  const name = session.durable === null ? null : ([session.key, session.durable.uid] as const);
  const window = evenWindowOf(context, session, share);
  return { kind: 'shared-join', member, key, session: name, qos: options.qos, window, hash: publisherHashOf(session), seat };
}

/** UNSUBSCRIBE. What the client has in hand it may finish; what waits for it goes back. */
export function leaveShared(context: ShardContext, session: Session, key: string): void {
  const share = session.shares?.find(key);
  if (share !== undefined) leave(context, session, share);
}

function leave(context: ShardContext, session: Session, share: Share): void {
  const { shares } = session;
  assert(shares !== null, 'who leaves was there');
  releaseQueued(session, (place) => shareOf(place) === share.index);
  shares.leave(share);
  context.members.delete(share.member);
  tellOwners(context, { kind: 'shared-leave', member: share.member });
  refillSeat(context, share);
}

/** The client is back. */
export function onSharedOnline(context: ShardContext, session: Session): void {
  if (session.shares === null) return;
  for (const share of session.shares.current) {
    share.windows = null;
    tellOwners(context, { kind: 'shared-window', member: share.member, window: evenWindowOf(context, session, share) });
  }
}

/** The client is away: what it has of QoS 1, and what it was not sent, goes back to the queues. */
export function onSharedOffline(context: ShardContext, session: Session): void {
  const { shares } = session;
  if (shares === null) return;
  giveBack(session, shares);
  for (const { member } of shares.current) tellOwners(context, { kind: 'shared-window', member, window: 0 });
}

/** The session has ended here: it is over, or on its way to another shard. */
export function endShared(context: ShardContext, session: Session): void {
  const { shares } = session;
  if (shares === null) return;
  giveBack(session, shares);
  // What is left has QoS 2, and stays the session's wherever that goes.
  session.outbound?.forEachPlace((_id, _state, place) => {
    if (isShared(place)) shares.finish(place);
  });
  for (const share of [...shares.current]) leave(context, session, share);
}

function giveBack(session: Session, shares: Shares): void {
  releaseQueued(session, () => true);
  session.outbound?.takeBack(
    (place) => isShared(place),
    (place, sequence) => shares.release(place, sequence),
  );
}

function releaseQueued(session: Session, isMeant: (place: number) => boolean): void {
  const { shares } = session;
  session.queue?.dropLogged(
    ({ group }) => isShared(group) && isMeant(group),
    ({ group, sequences }: LogPlaces, from: number, count: number) => {
      for (let i = from + count - 1; i >= from; i -= 1) shares?.release(group, sequences[i]);
    },
  );
  session.updateReady();
}

/** The new leader of these groups knows of no members. It gives again what its predecessor had given and nobody has sent. */
export function rejoinShared(context: ShardContext, groups: readonly GroupId[]): void {
  if (groups.length === 0) return;
  for (const { session, share } of context.members.values()) {
    dropUnsent(session, groups);
    share.windows?.owners.delete(context.peers.leaderOf(groups[0]));
    context.peers.tell(ORDER, groups[0], joinOf(context, session, share));
  }
}

/** A queue recalls its offers: the session gives back what it has from the group and has not sent. */
export function releaseUnsent(context: ShardContext, session: Session, group: GroupId): void {
  releaseQueued(session, (place) => groupOfPlace(place) === group);
  context.doneLines.flush();
}

function dropUnsent(session: Session, groups: readonly GroupId[]): void {
  const isMeant = ({ group }: LogPlaces): boolean => isShared(group) && groups.includes(groupOfPlace(group));
  // The new leader takes a clean session's messages of QoS 2 for delivered, so they become the session's own.
  if (session.durable === null) session.queue?.detach(({ qos, log }) => qos === 2 && log !== null && isMeant(log));
  session.queue?.dropLogged(isMeant, () => {});
  session.updateReady();
}

function isIndexUsed(session: Session, index: number): boolean {
  let isUsed = false;
  session.outbound?.forEachPlace((_id, _state, place) => {
    if (isShared(place) && shareOf(place) === index) isUsed = true;
  });
  return isUsed;
}

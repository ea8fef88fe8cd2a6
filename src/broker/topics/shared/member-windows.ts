import type { GroupId } from '../../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { BASE_WINDOW } from './queue-member.js';
import { ORDER } from './requests.js';
import type { OwnerWindow, Share } from './shares.js';

/*
  Each owner of a queue starts with an even part of a member's Receive Maximum. The topics of a subscription may be on few of the owners.
  So once a member has used up a part, the owners that give it messages divide its window, and the idle ones keep a window of one.
*/

/** An owner that has given nothing for this long is idle. */
const IDLE_MS = 1000;
/** A burst reaches the owners at different times, so none of them counts as idle at once. */
const BURST_MS = 200;
const MEMBERS_PER_TICK = 1024;

/** The member's initial window at each owner: an even part of its Receive Maximum. */
export function evenWindowOf(context: ShardContext, session: Session, share: Share): number {
  return partOf(context, session, share, context.peers.leaders.length);
}

/** The owner of this log group has given messages, and the client has been sent what it can take. */
export function noteGiven(context: ShardContext, session: Session, share: Share, group: GroupId): void {
  const { peers, nowMs } = context;
  if (share.windows === null) {
    const even = evenWindowOf(context, session, share);
    // Most members never use up the part of an owner.
    if ((session.outbound?.inFlight ?? 0) < even || even === partOf(context, session, share, 1)) return;
    share.windows = { owners: new Map(), fitsFromMs: nowMs + BURST_MS };
  }
  windowAt(context, session, share, peers.leaderOf(group)).givenAtMs = nowMs;
  context.shared.busyMembers.add(share.member);
}

/** Divides the windows of the members that have lately used up a part. It is called in every tick. */
export function fitWindows(context: ShardContext): void {
  const { busyMembers, members } = context.shared;
  let left = Math.min(busyMembers.size, MEMBERS_PER_TICK);
  for (const member of busyMembers) {
    if (left === 0) return;
    left -= 1;
    // A member that stays busy moves to the end of the set, so the next tick begins with the others.
    busyMembers.delete(member);
    const known = members.get(member);
    if (known !== undefined && fit(context, known.session, known.share)) busyMembers.add(member);
  }
}

/** @returns whether an owner is still giving. */
function fit(context: ShardContext, session: Session, share: Share): boolean {
  const { peers, nowMs } = context;
  const { outbound } = session;
  if (share.windows === null || outbound === null || session.slot < 0) return false;
  if (nowMs < share.windows.fitsFromMs) return true;
  const owners = peers.leaders.map((leader) => windowAt(context, session, share, leader));
  const isGiving = ({ givenAtMs }: OwnerWindow): boolean => nowMs - givenAtMs < IDLE_MS;
  const giving = owners.filter(isGiving).length;
  // Even parts would let the other owners add to what a slow client holds already.
  if (giving === 0 && outbound.inFlight > 0) return false;
  const part = partOf(context, session, share, giving || owners.length);
  const room = Math.ceil(outbound.windowLeft / Math.max(1, giving));
  for (const [at, owner] of owners.entries()) {
    let window = part;
    if (giving > 0) window = isGiving(owner) ? Math.min(part, owner.window + room) : 1;
    if (window !== owner.window) peers.tell(ORDER, peers.leaders[at], { kind: 'shared-window', member: share.member, window });
    owner.window = window;
  }
  if (giving === 0) share.windows = null;
  return giving > 0;
}

function windowAt(context: ShardContext, session: Session, share: Share, leader: GroupId): OwnerWindow {
  const known = share.windows?.owners.get(leader);
  if (known !== undefined) return known;
  const owner = { window: evenWindowOf(context, session, share), givenAtMs: Number.NEGATIVE_INFINITY };
  share.windows?.owners.set(leader, owner);
  return owner;
}

function partOf({ limits }: ShardContext, { connection, slot }: Session, { options }: Share, owners: number): number {
  if (connection === null || slot < 0) return 0;
  if (options.qos === 0) return BASE_WINDOW;
  return Math.ceil(Math.min(limits.inflightMax, connection.receiveMaximum) / owners);
}

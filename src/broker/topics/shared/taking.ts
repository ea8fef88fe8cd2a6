import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { FrontKind, RequestKind } from '../../core/peers/ports.js';
import { afterLinksFlushed, afterRoundTrip } from '../../core/peers/round-trip.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { nextPacketIdAfter } from '../sessions/outbound.js';
import { sessionRowOf } from '../sessions/rows.js';
import { rejoinShared, releaseUnsent } from './membership.js';
import type { SessionName } from './offers.js';
import { onGiven } from './on-given.js';
import { groupOfPlace, shareOf } from './places.js';
import { GIVEN, ORDER } from './requests.js';

/*
  How a persistent session takes a QoS 2 message of a queue:

    queue's group                  session's front                      session's home
      offer committed -- given -->   packet id, into the next save -->    rows and `taken` in one entry
      settled, offer deleted  <----------------------- outbox ---------

  And how a queue gets back an offer whose member it no longer knows (recalls.ts):

      recall ------------------------------------------------------->     is there such a session?
                                     gives back what it has not sent  <-
                                     into the next save -------------->   `recalled`, behind every `taken`
      given again, unless taken  <-------------------- outbox ---------
*/

const TAKEN: OutboxKind<readonly [key: string, group: GroupId, uid: number, sequences: readonly Sequence[]]> = { name: 'shared-taken' };
const RECALLED: OutboxKind<readonly [ticket: number, uid: number]> = { name: 'shared-recalled' };

interface Recall {
  readonly session: SessionName;
  readonly group: GroupId;
  readonly ticket: number;
}

const RECALL_AT_HOME: RequestKind<Recall, never> = { name: 'shared-recall', whenLeadEnds: 'unknown' };
const RECALL_AT_FRONT: FrontKind<Recall, never> = { name: 'shared-recall-from-front' };

/** Opens the queues of each group when its lead begins, drops them when it ends, and answers their requests. Once, before the shard starts. */
export function leadQueues(context: ShardContext): void {
  const { broker, peers, outbox, leadership } = context;
  const { queues } = broker;
  leadership.add((log) => {
    queues.beginLead(log);
    return { end: () => queues.endLead(log) };
  });
  peers.serve(ORDER, (order, call) => queues.onOrder(call.from, order, () => call.answer(true)));
  peers.serveFront(GIVEN, (given) => onGiven(context, given));
  peers.onNewLeader({ after: (groups) => rejoinShared(context, groups) });
  outbox.handle(TAKEN, ([key, group, uid, sequences]) => {
    queues.onTaken(key, group, uid, sequences);
    return true;
  });
  outbox.handle(RECALLED, ([ticket, uid]) => {
    queues.onRecalled(ticket, uid);
    return true;
  });
  peers.serve(RECALL_AT_HOME, (recall, { log }) => {
    const [key, uid] = recall.session;
    const rows = context.homes.rowsOf(log, key);
    if (context.homes.sleeping.sleepOf(key) !== null) context.homes.whenAwake(key, () => {});
    const front = context.homes.frontOf(log, key);
    const hasEnded = rows === null || sessionRowOf(rows.session)?.uid !== uid;
    if (hasEnded) outbox.send(log, durableSiblingOf(recall.group), RECALLED, [recall.ticket, uid]);
    else if (front !== undefined) peers.askFront(RECALL_AT_FRONT, front, recall);
  });
  // In a cluster this front may not have noticed yet that its link to the queue has ended, and may still get an offer over it.
  peers.serveFront(RECALL_AT_FRONT, (recall) =>
    afterLinksFlushed(peers, peers.isClustered ? [recall.group] : [], () => giveUpOffers(context, recall)),
  );
}

function giveUpOffers(context: ShardContext, { session: [key, uid], group, ticket }: Recall): void {
  const session = context.sessions.get(key);
  if (session?.durable?.uid !== uid) return; // It is on its way elsewhere, or has ended. The queue asks again.
  releaseUnsent(context, session, group);
  context.holder.send(session, durableSiblingOf(group), RECALLED, [ticket, uid]);
}

/** These packet ids have just been opened for QoS 2 messages of one queue. They are the session's with the rows that name them. */
export function takeShared(context: ShardContext, session: Session, place: number, firstPacketId: number, count: number): void {
  const { durable, outbound, shares } = session;
  const key = shares?.at(shareOf(place))?.key;
  if (durable === null || outbound === null || key === undefined) return;
  const sequences: Sequence[] = [];
  for (let at = 0, packetId = firstPacketId; at < count; at += 1, packetId = nextPacketIdAfter(packetId)) {
    const taken = outbound.handOver(packetId);
    if (taken !== null) sequences.push(taken.sequence);
  }
  const group = groupOfPlace(place);
  context.holder.send(session, durableSiblingOf(group), TAKEN, [key, group, durable.uid, sequences]);
}

export function recallOffers({ peers, journal }: ShardContext, session: SessionName, group: GroupId, ticket: number): void {
  peers.tell(RECALL_AT_HOME, homeOf(journal, session[0]), { session, group, ticket });
}

/** `done` when every home has a leader that serves, so that its sessions have joined their queues or soon will. */
export function whenHomesServe({ peers, journal }: ShardContext, done: () => void): void {
  const homes = journal.allGroups.filter((group) => !journal.isVolatile(group));
  afterRoundTrip(peers, homes, done);
}

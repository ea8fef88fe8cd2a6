import type { GroupId } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteProgress, whenSaved } from '../cursors/turn.js';
import type { ShardId } from '../model.js';
import { AWAITS_PUBACK } from '../sessions/outbound.js';
import { groupOfPlace, isHandedOver, isShared, shareOf } from './places.js';
import type { Claim, Shares } from './shares.js';

/*
  QoS 2 messages of shared subscriptions that are a session's (MQTT-4.8.2-4). The session has them in its rows before its client sees them, and tells
  their queues; a crash between the two leaves them in both. So sessions tell again, and queues give nothing before all have told. A claim
  stays in the rows until it is durable where the queue is, also when the client has finished with the message long before.
*/

/** What it takes to claim. */
export type Claimant = Pick<ShardContext, 'ownerOfGroup' | 'takeTicket' | 'keptTickets'> & {
  readonly journal: Pick<ShardContext['journal'], 'isVolatile'>;
  readonly broker: Pick<ShardContext['broker'], 'sendQueueMessage'>;
};

/**
 * Tells owners what a session has.
 * @param isNewOwner records in memory went with the one before.
 * @param isSaved whether the session's rows have its deliveries from a group. Others are told when they are saved.
 */
export function claimShared(
  context: ShardContext,
  session: Session,
  owners: readonly ShardId[],
  isNewOwner: boolean,
  isSaved: (group: GroupId) => boolean = () => true,
): void {
  const { shares } = session;
  if (shares === null) return;
  session.outbound?.forEachPlace((_id, state, place, sequence) => {
    const key = state === AWAITS_PUBACK || !isShared(place) ? undefined : shares.at(shareOf(place))?.key;
    if (key !== undefined && isSaved(groupOfPlace(place))) shares.claim([key, groupOfPlace(place), sequence]);
  });
  for (const { group, sequence, shared } of session.durable?.restored?.flights ?? [])
    if (shared !== undefined) shares.claim([shared, group, sequence]);
  for (const owner of owners)
    sendClaims(context, owner, shares.claims.values(), isNewOwner, (claims) => {
      for (const claim of claims) shares.onKept(claim);
    });
}

/** Those that are about queues of one owner. `onKept` with each part of them that is durable there. */
function sendClaims(
  context: Claimant,
  owner: ShardId,
  all: Iterable<Claim>,
  isNewOwner: boolean,
  onKept: (claims: readonly Claim[]) => void,
): void {
  const byKey = new Map<string, Claim[]>();
  for (const claim of all) {
    const [key, group] = claim;
    if (context.ownerOfGroup(group) !== owner || (isNewOwner && context.journal.isVolatile(group))) continue;
    byKey.set(key, [...(byKey.get(key) ?? []), claim]);
  }
  for (const [key, claims] of byKey) {
    const ticket = context.takeTicket();
    context.keptTickets.set(ticket, () => onKept(claims));
    const places = claims.flatMap(([, group, sequence]) => [group, sequence]);
    context.broker.sendQueueMessage(owner, { kind: 'shared-claim', ticket, key, places });
  }
}

/** The session has ended. What it had in hand it has told its queues in this turn. */
export function outliveSession(context: ShardContext, shares: Shares): void {
  for (const owner of context.shards) sendClaims(context, owner, shares.claims.values(), false, () => {});
}

/** After the start: what restored sessions have, and what others had that ended. Then the queues of all shards may begin. */
export function tellReady(context: ShardContext): void {
  for (const session of context.sessions.values()) claimShared(context, session, context.shards, true);
  for (const owner of context.shards) context.broker.sendQueueMessage(owner, { kind: 'shared-ready' });
}

/**
 * Tells an owner whose queues were opened again all that the sessions of this shard have of them, or had when they ended or left.
 * A claim settles its message for good, so it waits until the session's rows have the message.
 * @param isOpened whether the queues of a group were opened again. They give nothing before `done`.
 */
export function claimAgain(
  context: ShardContext,
  owner: ShardId,
  isNewOwner: boolean,
  isOpened: (group: GroupId) => boolean,
  done: () => void,
): void {
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open > 0) return;
    for (const session of context.sessions.values()) claimShared(context, session, [owner], isNewOwner, isOpened);
    context.doneLines.flush();
    done();
  };
  for (const session of context.sessions.values()) {
    if (session.durable === null || session.shares === null) continue;
    let isUnsaved = false;
    session.outbound?.forEachPlace((_id, state, place) => {
      isUnsaved ||= state !== AWAITS_PUBACK && isShared(place) && !isHandedOver(place) && isOpened(groupOfPlace(place));
    });
    if (!isUnsaved) continue;
    open += 1;
    noteProgress(context, session);
    whenSaved(context, session, settle);
  }
  settle();
}

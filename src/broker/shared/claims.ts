import { pack, unpack } from 'msgpackr';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteProgress, whenSaved } from '../cursors/turn.js';
import type { ShardId } from '../model.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { AWAITS_PUBACK } from '../sessions/outbound.js';
import { readProgress, readSession } from '../sessions/rows.js';
import { takeUp } from '../sessions/set-aside.js';
import { groupOfPlace, isHandedOver, isShared, shareOf } from './places.js';
import type { Claim, Shares } from './shares.js';

/*
  QoS 2 messages of shared subscriptions that are a session's (MQTT-4.8.2-4). The session has them in its rows before its client sees them, and tells
  their queues; a crash between the two leaves them in both. So sessions tell again, and queues give nothing before all have told. A claim
  stays in the rows until it is durable where the queue is, also when the client has finished with the message long before.
*/

/** What it takes to claim. */
export type Claimant = Pick<ShardContext, 'ownerOfGroup' | 'takeTicket' | 'keptTickets' | 'moving'> & {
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

/**
 * Sessions on their way to other shards, whose rows are still here: where they go they may be known too late for an owner that is new. Claims are
 * true for good, so it does no harm if both shards tell.
 */
export function claimForMoving(context: Claimant, owner: ShardId): void {
  for (const [uid, { clientId, home }] of context.moving) {
    const progress = readSession(home, clientId)?.uid === uid ? readProgress(home, clientId) : null;
    if (progress === null) continue;
    const inFlight = progress.flights.flatMap(({ group, sequence, shared }): Claim[] =>
      shared === undefined ? [] : [[shared, group, sequence]],
    );
    sendClaims(context, owner, [...(progress.claims ?? []), ...inFlight], true, () => {}); // The rows go when the session has others.
  }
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

/*
  A session that ends may have claims: what it was sent nobody else gets (MQTT-4.8.2-5), also after a crash.

    table `shared-claims` of the group of its shard: the session's number -> its claims, until they are durable where the queues are
*/
const CLAIMS_TABLE = 'shared-claims';

/** The session has ended. What it had in hand it has told its queues in this turn. */
export function outliveSession(context: ShardContext, { uid, home }: DurableSession, shares: Shares): void {
  if (shares.claims.size === 0) return;
  keepClaims(context, home, String(uid), [...shares.claims.values()]);
}

/** Tells the owners, and keeps a row until all have it. */
function keepClaims(context: ShardContext, home: GroupLog, name: string, claims: readonly Claim[]): void {
  const table = home.table(CLAIMS_TABLE);
  table.put(name, pack(claims));
  let open = claims.length;
  for (const [key, group, sequence] of claims) {
    const ticket = context.takeTicket();
    context.keptTickets.set(ticket, () => {
      open -= 1;
      if (open === 0) table.delete(name);
    });
    context.broker.sendQueueMessage(context.ownerOfGroup(group), { kind: 'shared-claim', ticket, key, places: [group, sequence] });
  }
}

/** After the start: what restored sessions have, and what others had that ended. Then the queues of all shards may begin. */
export function tellReady(context: ShardContext): void {
  claimForEnded(context, true);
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
    claimForEnded(context, isNewOwner);
    for (const session of context.sessions.values()) claimShared(context, session, [owner], isNewOwner, isOpened);
    claimForMoving(context, owner);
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
    whenSaved(context, session.durable, settle);
  }
  settle();
}

function claimForEnded(context: ShardContext, isNewOwner: boolean): void {
  for (const home of context.journal.sessionGroups)
    for (const [name, value] of [...home.table(CLAIMS_TABLE).entries()])
      takeUp(context, 'claims of a shared subscription', name, () => {
        const stored = unpack(value) as Claim[]; // Our own words: `keepClaims` wrote them.
        const claims = stored.filter(([, group]) => !isNewOwner || !context.journal.isVolatile(group));
        if (claims.length === 0) home.table(CLAIMS_TABLE).delete(name);
        else keepClaims(context, home, name, claims);
      });
}

import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import { afterHomeHasAnswered } from '../../core/peers/round-trip.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { FORGET_RECEIVED } from './ended-sessions.js';

/*
  QoS 2 publishes of sessions that outlive their connection (MQTT 5 §4.3.3): the owner of the log knows what it has.

    table `received` of the record's group: "<session>.<packet id>" -> nothing. Written in the commit of the record; gone before PUBCOMP.
*/
const RECEIVED_TABLE = 'received';
const NOTHING: Uint8Array = new Uint8Array(0);

/** A message, and the log that it goes to. */
export interface ReceivedId {
  readonly log: GroupLog;
  readonly session: number;
  readonly packetId: number;
}

export const RELEASE_RECEIVED: RequestKind<Omit<ReceivedId, 'log'>, true> = {
  name: 'release-received',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** Whether the log has it, durable or not. */
export function isReceived(id: ReceivedId): boolean {
  return id.log.table(RECEIVED_TABLE).get(keyOf(id)) !== undefined;
}

/** Its record is appended in the open commit. */
export function receive(id: ReceivedId): void {
  id.log.table(RECEIVED_TABLE).put(keyOf(id), NOTHING);
}

/**
 * After a failed flush nobody knows what the disk has. A refused client would use the packet identifier again, and the next process might take
 * that message for a repetition. So it hears nothing until the node ends, and then sends the message again.
 * @param session 0 unless the message has QoS 2 and its session is persistent.
 */
export function mayRefuse({ journal }: Pick<ShardContext, 'journal'>, session: number): boolean {
  return session === 0 || journal.state !== 'failed';
}

/** It is received, and has come again. `done` when the first try is durable or lost. */
export function answerRepetition(context: ShardContext, id: ReceivedId, done: (isStored: boolean) => void): void {
  // A later leader may have released the packet identifier, so that this is a new message.
  if (id.log.isSaved(RECEIVED_TABLE, keyOf(id))) context.whenLeadConfirmed(id.log, () => done(true));
  else
    context.leadership.whenCommitted(
      id.log,
      () => done(true),
      () => done(false),
    );
}

function keyOf({ session, packetId }: Omit<ReceivedId, 'log'>): string {
  return `${session}.${packetId}`;
}

/** PUBREL of a client. `done` when its packet id is free for good. */
export function releaseReceived(
  { peers, journal }: ShardContext,
  session: Session,
  durable: DurableSession,
  packetId: number,
  done: () => void,
): void {
  const { connection } = session;
  const known = durable.receivedGroups.get(packetId);
  durable.receivedGroups.delete(packetId);
  const groups = known === undefined ? journal.allGroups : [known];
  let open = groups.length;
  const release = (group: GroupId): void => {
    const onReleased = (isReleased: true | null): void => {
      if (isReleased === null && peers.isDown(group)) {
        if (session.connection === connection) durable.postponedReleases = (durable.postponedReleases ?? new Set<number>()).add(packetId);
        return;
      }
      // In a cluster the client may have gone on through another node, and a late repetition would release its next message.
      if (isReleased === null)
        afterHomeHasAnswered(peers, session.holding?.home, () => session.connection === connection && release(group));
      else open -= 1;
      if (open === 0) done();
    };
    peers.ask(RELEASE_RECEIVED, group, { session: durable.uid, packetId }, onReleased, () => !peers.isClustered);
  };
  for (const group of groups) release(group);
}

export function serveReleases(context: ShardContext): void {
  const { peers, leadership, journal } = context;
  peers.serve(FORGET_RECEIVED, (ended, call) => {
    const sessions = new Set([ended].flat());
    for (const group of journal.allGroups) forgetSessions(call.logOf(group), sessions);
  });
  peers.serve(RELEASE_RECEIVED, (id, call) => {
    const key = keyOf(id);
    const answer = (): void => call.answer(true);
    call.log.table(RECEIVED_TABLE).delete(key);
    // The row may be gone without being saved, because the client has asked before. After a loss the request is served again.
    if (call.log.isSaved(RECEIVED_TABLE, key)) context.whenLeadConfirmed(call.log, answer);
    else leadership.whenCommitted(call.log, answer, answer);
  });
}

/** The session has ended, so the groups may forget its packet identifiers. */
export function forgetReceivedOf({ peers, routes, endedSessions }: ShardContext, durable: DurableSession): void {
  if (!routes.isEnabled) for (const leader of peers.leaders) peers.tell(FORGET_RECEIVED, leader, durable.uid);
  else if (durable.mayHaveReceived) endedSessions.add(durable.uid);
}

function forgetSessions(log: GroupLog | undefined, sessions: ReadonlySet<number>): void {
  const table = log?.table(RECEIVED_TABLE);
  if (table === undefined || table.size === 0) return;
  for (const [key] of [...table.entries()]) if (sessions.has(Number.parseInt(key, 10))) table.delete(key);
}

/** PUBREL of a session that outlives its connection: PUBCOMP when the owner of the log has forgotten the packet id. */
export function onDurablePubrel(context: ShardContext, session: Session, durable: DurableSession, packetId: number): void {
  const { connection } = session;
  releaseReceived(context, session, durable, packetId, () => {
    session.received?.remove(packetId);
    // A later connection sends PUBREL again, and gets its own answer.
    if (session.connection === connection) session.onReceivedReleased(packetId);
  });
}

/** A lane is back, so the PUBRELs that waited for it are served again. */
export function resumeReleases(context: ShardContext, session: Session): void {
  const { durable, connection } = session;
  const packetIds = durable?.postponedReleases ?? null;
  if (durable === null || packetIds === null) return;
  durable.postponedReleases = null;
  afterHomeHasAnswered(context.peers, session.holding?.home, () => {
    if (session.connection === connection) for (const packetId of packetIds) onDurablePubrel(context, session, durable, packetId);
  });
}

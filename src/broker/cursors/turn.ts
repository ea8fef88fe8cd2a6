import { assert } from '../../base/assert.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { writeProgress, writeSession } from '../sessions/rows.js';
import { handOverHeld } from '../shared/hand-over.js';

/** The session's row changed: it is written at the end of the turn. */
export function noteRecord(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || session.hasEnded) return;
  durable.isRecordDirty = true;
  context.dirtySessions.add(session);
}

/** How far the session is: written at the end of the turn. */
export function noteProgress(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || session.hasEnded) return;
  durable.isProgressDirty = true;
  context.dirtySessions.add(session);
}

/** Packet ids of QoS 2, and of what follows it: the client hears of them when the row that names them is durable. */
export function holdPublishes(context: ShardContext, session: Session, firstPacketId: number, count: number): void {
  const { durable } = session;
  if (durable === null) return;
  for (let i = 0; i < count; i += 1) durable.heldPublishes.push(((firstPacketId - 1 + i) % 65535) + 1);
  durable.isProgressDirty = true;
  context.dirtySessions.add(session);
}

export function holdRelease(context: ShardContext, session: Session, packetId: number): void {
  const { durable } = session;
  if (durable === null) return;
  durable.heldReleases.push(packetId);
  durable.isProgressDirty = true;
  context.dirtySessions.add(session);
}

/** Calls `done` when the rows that this turn gives the session are durable. A lane group has no records, so it never loses rows. */
export function whenSaved({ leadership }: ShardContext, { home }: Pick<DurableSession, 'home'>, done: () => void): void {
  leadership.whenCommitted(home, done, () => assert(false, 'the lead of a lane group ends only with its shard'));
}

/** End of a turn: rows of sessions that somebody waits for ride in the commit of the turn. */
export function writeRows(context: ShardContext): void {
  if (context.dirtySessions.size === 0) return;
  for (const session of context.dirtySessions) {
    const { durable } = session;
    if (durable === null || session.hasEnded) continue;
    if (durable.isRecordDirty) writeSession(context, session, durable);
    if (durable.isProgressDirty) writeProgress(session, durable);
    durable.isRecordDirty = false;
    durable.isProgressDirty = false;
    context.lateProgress.delete(session);
    if (durable.heldPublishes.length === 0 && durable.heldReleases.length === 0) continue;
    const { heldPublishes: publishes, heldReleases: releases } = durable;
    const connection = session.slot;
    whenSaved(context, durable, () => sendHeld(session, connection, publishes, releases));
    durable.heldCommits += 1;
    durable.heldPublishes = [];
    durable.heldReleases = [];
  }
  context.dirtySessions.clear();
}

/** Progress that nobody waits for: written now and then, so that a thousand acknowledgements cost one row. */
export function writeLateProgress(context: ShardContext): void {
  for (const session of context.lateProgress) {
    const { durable } = session;
    if (durable === null || session.hasEnded || !durable.isProgressDirty) continue;
    context.dirtySessions.add(session);
  }
  context.lateProgress.clear();
  writeRows(context);
}

/** @param connection the session's connection when the packets were held. */
function sendHeld(session: Session, connection: number, publishes: readonly number[], releases: readonly number[]): void {
  if (session.durable !== null) session.durable.heldCommits -= 1;
  handOverHeld(session, publishes);
  // The client came back meanwhile: all of it was sent again.
  if (session.slot < 0 || session.slot !== connection) return;
  session.sendHeld(publishes, releases);
}

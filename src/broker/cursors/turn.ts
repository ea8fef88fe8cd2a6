import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { writeProgress, writeSession } from '../sessions/rows.js';
import { handOverHeld } from '../shared/hand-over.js';
import type { HeldSends } from '../waiting.js';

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

/** What it takes to wait for the disk. */
export type Committer = Pick<ShardContext, 'afterCommit'> & { readonly journal: Pick<ShardContext['journal'], 'openCommit'> };

/**
 * Runs `done` when everything that was written up to now is durable. Rows of tables always will be; for records that a commit loses there is `lost`.
 */
export function whenDurable(context: Committer, done: () => void, lost: (() => void) | null = null): void {
  context.afterCommit.push({ commit: context.journal.openCommit, done, lost });
}

/** End of a turn: rows of sessions that somebody waits for ride in the commit of the turn. */
export function writeRows(context: ShardContext): void {
  if (context.dirtySessions.size === 0) return;
  const commit = context.journal.openCommit;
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
    context.heldSends.push({ commit, session, connection: session.slot, publishes, releases });
    durable.heldCommits += 1;
    durable.heldPublishes = [];
    durable.heldReleases = [];
  }
  context.dirtySessions.clear();
}

/** End of a turn, behind `writeRows`. Who waits for what is durable already, such as the deletion of what was not there, waits for no commit. */
export function settleDurable({ afterCommit, journal }: ShardContext): boolean {
  if (afterCommit.length === 0 || !journal.isDurable) return false;
  for (const { done } of afterCommit.splice(0)) done();
  return true;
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

/** A commit is over. If it was lost, its rows are in one that follows: what waits for them waits on. */
export function onRowsCommitted(context: ShardContext, commit: number, isLost: boolean): void {
  const { heldSends, afterCommit } = context;
  if (isLost) {
    onLost(context, commit);
    return;
  }
  let count = 0;
  while (count < heldSends.length && heldSends[count].commit <= commit) count += 1;
  for (const held of heldSends.splice(0, count)) sendHeld(held);
  count = 0;
  while (count < afterCommit.length && afterCommit[count].commit <= commit) count += 1;
  for (const { done } of afterCommit.splice(0, count)) done();
}

/** Several in a row may be lost: those who wait on stand before those of the next. */
function onLost({ heldSends, afterCommit, journal }: ShardContext, commit: number): void {
  const next = journal.openCommit;
  for (const [i, held] of heldSends.entries()) if (held.commit <= commit) heldSends[i] = { ...held, commit: next };
  const lost: (() => void)[] = [];
  for (const waiting of afterCommit.splice(0)) {
    if (waiting.commit > commit) afterCommit.push(waiting);
    else if (waiting.commit === commit && waiting.lost !== null) lost.push(waiting.lost);
    else afterCommit.push({ commit: next, done: waiting.done, lost: null });
  }
  for (const tell of lost) tell();
}

function sendHeld({ session, connection, publishes, releases }: HeldSends): void {
  if (session.durable !== null) session.durable.heldCommits -= 1;
  handOverHeld(session, publishes);
  // The client came back meanwhile: all of it was sent again.
  if (session.slot < 0 || session.slot !== connection) return;
  session.sendHeld(publishes, releases);
}

import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { DurableSession } from '../sessions/durable-session.js';

/** The session's row changed: it is written at the end of the turn. */
export function noteRecord(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || session.hasEnded) return;
  durable.noteRecord();
  context.holder.saves.noteChanged(session);
}

/** How far the session is: written at the end of the turn. */
export function noteProgress(context: ShardContext, session: Session): void {
  const { durable } = session;
  if (durable === null || session.hasEnded) return;
  durable.noteProgress();
  context.holder.saves.noteChanged(session);
}

/** Both rows are written at the end of the turn. */
export function noteRows(context: ShardContext, session: Session): void {
  noteRecord(context, session);
  noteProgress(context, session);
}

/**
 * The client has come or gone, so the progress must list other deliveries (sessions/stored-flights.ts). The caller has it saved.
 * @returns false if it lists none either way.
 */
export function noteFlights({ durable, outbound }: Session): boolean {
  if (durable === null || !(durable.hasStoredFlights || durable.sentRetained !== null || (outbound?.inFlight ?? 0) > 0)) return false;
  durable.noteProgress();
  return true;
}

/** The subscription of a filter has changed, or whether its messages are kept. The caller notes the record. */
export function noteFilter({ durable, holding }: Session, filter: string): void {
  durable?.noteFilters();
  holding?.amendedFilters?.add(filter);
}

/** Packet ids of QoS 2, and of what follows it: the client hears of them when the row that names them is durable. */
export function holdPublishes(context: ShardContext, session: Session, firstPacketId: number, count: number): void {
  const { durable } = session;
  if (durable === null) return;
  for (let i = 0; i < count; i += 1) durable.heldPublishes.push(((firstPacketId - 1 + i) % 65535) + 1);
  durable.noteProgress();
  context.holder.saves.noteChanged(session);
}

export function holdRelease(context: ShardContext, session: Session, packetId: number): void {
  const { durable } = session;
  if (durable === null) return;
  durable.heldReleases.push(packetId);
  durable.noteProgress();
  context.holder.saves.noteChanged(session);
}

/** Calls `done` when the home has committed the session's next change. It is never called if this front loses the session before that. */
export function whenSaved({ holder }: ShardContext, session: Session, done: () => void): void {
  holder.unsavedOf(session)?.waiters.push(done);
}

/** Whether the home has committed the session's row as it is now. */
export function isRowStored({ durable, holding }: Session): boolean {
  return durable?.isRecordDirty === false && holding?.saving === 0;
}

/** The session's progress is being saved. @returns what sends the packets that waited for it, or null if there are none. */
export function takeHeld(session: Session, durable: DurableSession): (() => void) | null {
  const { heldPublishes: publishes, heldReleases: releases } = durable;
  if (publishes.length === 0 && releases.length === 0) return null;
  const connection = session.slot;
  durable.beginHeldCommit();
  durable.clearHeld();
  return () => sendHeld(session, connection, publishes, releases);
}

/** @param connection the session's connection when the packets were held. */
function sendHeld(session: Session, connection: number, publishes: readonly number[], releases: readonly number[]): void {
  session.durable?.endHeldCommit();
  // The client came back meanwhile: all of it was sent again.
  if (session.slot < 0 || session.slot !== connection) return;
  session.sendHeld(publishes, releases);
}

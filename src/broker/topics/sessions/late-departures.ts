import type { Session } from '../clients/session.js';
import type { RowTerms } from './holding.js';
import type { SessionSaves } from './ports.js';

const DELAY_MS = 1000;
/** A crash within the delay restarts the expiry, as for a client that was connected. A shorter expiry is therefore stored at once. */
const EXPIRY_SECONDS_MIN = 1000;

/** @returns null if the row has further fields that depend on the connection. */
export function rowTermsOf(session: Session): RowTerms | null {
  const { owner, isOwnerStored, isSuperuser, version, expirySeconds } = session;
  return hasOnlyTerms(session) ? { owner, isOwnerStored, isSuperuser, version, expirySeconds } : null;
}

function hasOnlyTerms({ connection, pendingWill, sourceRoles, identity }: Session): boolean {
  return (connection?.will ?? pendingWill) === null && sourceRoles === undefined && identity?.queueLimits === undefined;
}

/** Whether the session's row says that its client is connected, and is right about all else. */
export function hasConnectedRow(session: Session): boolean {
  const terms = session.holding?.connectedTerms ?? null;
  return (
    terms !== null &&
    session.durable?.isRecordDirty === false &&
    hasOnlyTerms(session) &&
    terms.owner === session.owner &&
    terms.isOwnerStored === session.isOwnerStored &&
    terms.isSuperuser === session.isSuperuser &&
    terms.version === session.version &&
    terms.expirySeconds === session.expirySeconds
  );
}

/**
 * Sessions whose rows do not say yet that their clients have left. A client on a poor link is back within a second, and then neither its
 * leaving nor its return costs a commit.
 */
export class LateDepartures {
  readonly #saves: Pick<SessionSaves, 'noteChanged'>;
  /** The monotonic times at which the sessions are saved, earliest first. */
  readonly #dueMs = new Map<Session, number>();
  #isStopping = false;

  constructor(saves: Pick<SessionSaves, 'noteChanged'>) {
    this.#saves = saves;
  }

  /** @returns false if the session's row must be written now. */
  maybeAdd(session: Session, nowMs: number): boolean {
    if (this.#isStopping || session.expirySeconds < EXPIRY_SECONDS_MIN || !hasConnectedRow(session)) return false;
    this.#dueMs.set(session, nowMs + DELAY_MS);
    return true;
  }

  /** The client is back, or the session has left this front. */
  delete(session: Session): void {
    this.#dueMs.delete(session);
  }

  beginStop(): void {
    this.#isStopping = true;
    this.saveDue(Number.POSITIVE_INFINITY);
  }

  saveDue(nowMs: number): void {
    for (const [session, dueMs] of this.#dueMs) {
      if (dueMs > nowMs) return;
      this.#dueMs.delete(session);
      session.durable?.noteRecord();
      this.#saves.noteChanged(session);
    }
  }
}

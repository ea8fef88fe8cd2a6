import type { Session } from '../clients/session.js';

/** Each tick saves at least this many sessions, and enough to reach every waiting one within `TICKS_MAX`. */
const SESSIONS_PER_TICK_MIN = 100;
const TICKS_MAX = 30;

/**
 * Sessions whose progress has changed without anybody waiting for it. It is saved later, so that many acknowledgements cost one row, also
 * in a fleet where each device gets only a few messages a second. A crash before that repeats QoS 1 messages, and loses none.
 */
export class LateProgress {
  /** Oldest first. */
  readonly #sessions = new Set<Session>();
  #perTick: number = SESSIONS_PER_TICK_MIN;

  add(session: Session): void {
    this.#sessions.add(session);
  }

  delete(session: Session): void {
    this.#sessions.delete(session);
  }

  onTick(saves: { noteChanged(session: Session): void }): void {
    this.#perTick = Math.max(this.#perTick, Math.ceil(this.#sessions.size / TICKS_MAX));
    let left = this.#perTick;
    for (const session of this.#sessions) {
      if (left === 0) return;
      left -= 1;
      this.#sessions.delete(session);
      if (session.durable?.isProgressDirty === true) saves.noteChanged(session);
    }
    this.#perTick = SESSIONS_PER_TICK_MIN;
  }
}

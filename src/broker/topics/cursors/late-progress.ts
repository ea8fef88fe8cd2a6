import type { GroupId } from '../../../journal/ports.js';
import type { Session } from '../clients/session.js';

/** Each tick saves enough sessions to reach every waiting one within `TICKS_MAX`. While few are waiting, it saves at least this many. */
const SESSIONS_PER_TICK_MIN = 100;
const FEW_SESSIONS_MAX = 1000;
const TICKS_MAX = 30;

interface WaitingHome {
  readonly sessions: Set<Session>;
  /** The tick at which all its sessions are saved at the latest. */
  readonly dueTick: number;
}

/**
 * Sessions whose progress has changed without anybody waiting for it. It is saved later, so that many acknowledgements cost one row, also
 * in a fleet where each device gets only a few messages a second. A crash before that repeats QoS 1 messages, and loses none.
 *
 * The sessions of one home are saved together, because each home costs a request and an entry in its log.
 */
export class LateProgress {
  /** The home that has waited longest is first. */
  readonly #homes = new Map<GroupId, WaitingHome>();
  /** The home whose sessions are being saved. Those that change again meanwhile wait for its next round. */
  #current: WaitingHome | null = null;
  #count = 0;
  #perTick = 0;
  #tick = 0;

  add(session: Session): void {
    const { holding } = session;
    if (holding === null || this.#current?.sessions.has(session) === true) return;
    let waiting = this.#homes.get(holding.home);
    if (waiting === undefined) {
      waiting = { sessions: new Set(), dueTick: this.#tick + TICKS_MAX };
      this.#homes.set(holding.home, waiting);
    }
    const { sessions } = waiting;
    const { size } = sessions;
    this.#count += sessions.add(session).size - size;
  }

  delete(session: Session, home: GroupId): void {
    if (this.#current?.sessions.delete(session) === true || this.#homes.get(home)?.sessions.delete(session) === true) this.#count -= 1;
  }

  onTick(saves: { noteChanged(session: Session): void }): void {
    this.#tick += 1;
    this.#perTick = Math.max(this.#perTick, Math.ceil(this.#count / TICKS_MAX));
    let left = Math.max(this.#perTick, this.#count <= FEW_SESSIONS_MAX ? SESSIONS_PER_TICK_MIN : 0);
    for (this.#current ??= this.#takeOldest(); this.#current !== null; this.#current = this.#takeOldest()) {
      const { sessions, dueTick } = this.#current;
      for (const session of sessions) {
        if (left <= 0 && this.#tick < dueTick) return;
        left -= 1;
        this.#count -= 1;
        sessions.delete(session);
        if (session.durable?.isProgressDirty === true) saves.noteChanged(session);
      }
    }
    this.#perTick = 0;
  }

  #takeOldest(): WaitingHome | null {
    for (const [home, waiting] of this.#homes) {
      this.#homes.delete(home);
      return waiting;
    }
    return null;
  }
}

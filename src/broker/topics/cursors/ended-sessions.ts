import type { GroupRequests, RequestKind } from '../../core/peers/ports.js';

/** Lets a leader forget the QoS 2 packet identifiers of a session that has ended. It may name several. */
export const FORGET_RECEIVED: RequestKind<number | readonly number[], never> = { name: 'forget-received', whenLeadEnds: 'unknown' };

const SESSIONS_MAX = 4096;
const WAIT_TICKS = 10;

/** Collects ended sessions for up to a second, because every lane must hear of them. */
export class EndedSessions {
  readonly #peers: GroupRequests;
  readonly #sessions: number[] = [];
  #ticks = 0;

  constructor(peers: GroupRequests) {
    this.#peers = peers;
  }

  add(session: number): void {
    if (this.#sessions.push(session) >= SESSIONS_MAX) this.#send();
  }

  onTick(): void {
    if (this.#sessions.length > 0) this.#ticks += 1;
    if (this.#ticks >= WAIT_TICKS) this.#send();
  }

  #send(): void {
    const sessions = this.#sessions.splice(0);
    this.#ticks = 0;
    for (const leader of this.#peers.leaders) this.#peers.tell(FORGET_RECEIVED, leader, sessions);
  }
}

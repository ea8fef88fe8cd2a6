import type { ClientCredential, ConnectionId, CredentialFault } from '../../../transport/ports.js';

/** Each connection is checked once a second, which is this many ticks. */
const ROUND_TICKS = 10;
/** The most connections that one tick ends, because the end of a CA affects a whole fleet at once. */
const ENDED_PER_TICK_MAX = 1000;

/** Finds the open connections of a shard whose certificate or pre-shared key is no longer valid, however their clients logged in. */
export class CredentialWatch {
  readonly #credentials: Map<ConnectionId, ClientCredential> = new Map();
  /** The position of the current round. */
  #round: Iterator<[ConnectionId, ClientCredential]> = this.#credentials.entries();
  /** A round has a fixed length. Its iterator also yields later entries, so it would never end while clients come and go. */
  #roundLength = 0;
  #leftInRound = 0;

  add(connection: ConnectionId, credential: ClientCredential): void {
    this.#credentials.set(connection, credential);
  }

  delete(connection: ConnectionId): void {
    this.#credentials.delete(connection);
  }

  /** Checks a tenth of the connections. Returns those that must end, and forgets them. */
  takeEnded(nowMs: number): [ConnectionId, CredentialFault][] {
    const ended: [ConnectionId, CredentialFault][] = [];
    if (this.#leftInRound === 0) this.#beginRound();
    const share = Math.min(this.#leftInRound, Math.ceil(this.#roundLength / ROUND_TICKS));
    for (let checked = 0; checked < share && ended.length < ENDED_PER_TICK_MAX; checked += 1) {
      const next = this.#round.next();
      this.#leftInRound = next.done === true ? 0 : this.#leftInRound - 1;
      if (next.done === true) break;
      const [connection, credential] = next.value;
      const fault = credential.faultAt(nowMs);
      if (fault === null) continue;
      this.#credentials.delete(connection);
      ended.push([connection, fault]);
    }
    return ended;
  }

  #beginRound(): void {
    this.#round = this.#credentials.entries();
    this.#roundLength = this.#credentials.size;
    this.#leftInRound = this.#roundLength;
  }
}

import type { Identity } from '../../../auth/ports.js';
import { isSessionKey, sessionKey } from '../../../base/tenant-names.js';
import { cut, shortKey } from './short-text.js';

/** Of a shard. Those that were turned away longest ago are forgotten. */
const CLIENTS_MAX = 2000;
/** Refusals that are further apart have nothing to do with each other. */
export const APART_MS = 600_000;

/** What the earlier connection of a session hears. */
export const TAKEN_OVER = 'another connection took the session over';

/** What is known of a client that is not let in. */
export type Stranger = Pick<Identity, 'tenant' | 'clientId' | 'user' | 'address'>;

export interface TurnedAway {
  /** refused: at CONNECT. ended: it was connected, and the broker disconnected it. */
  readonly how: 'refused' | 'ended';
  /** In words. */
  readonly why: string;
  readonly user: string;
  readonly address: string;
  /** How often lately, and since when. */
  readonly count: number;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
}

/** Clients that this shard refused or disconnected lately: most of them have no session that could tell it. */
export class TurnedAwayClients {
  /** By key of the session, the latest last. */
  readonly #clients: Map<string, TurnedAway> = new Map();

  note(how: TurnedAway['how'], { tenant, clientId, user, address }: Stranger, why: string, nowMs: number): void {
    if (isSessionKey(clientId)) return; // Such a Kafka client id would stand for a client of another tenant.
    const key = shortKey(sessionKey(tenant, clientId));
    const known = this.#clients.get(key);
    const isOfRow = known !== undefined && known.how === how && known.why === cut(why) && nowMs - known.lastAtMs < APART_MS;
    this.#clients.delete(key);
    if (this.#clients.size >= CLIENTS_MAX) this.#forgetOldest();
    this.#clients.set(key, {
      how,
      why: cut(why),
      user: cut(user),
      address,
      count: isOfRow ? known.count + 1 : 1,
      firstAtMs: isOfRow ? known.firstAtMs : nowMs,
      lastAtMs: nowMs,
    });
  }

  /** @param key of the session. */
  of(key: string): TurnedAway | null {
    return this.#clients.get(shortKey(key)) ?? null;
  }

  #forgetOldest(): void {
    for (const oldest of this.#clients.keys()) {
      this.#clients.delete(oldest);
      return;
    }
  }
}

import { createHash, randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { Clock } from '../../base/clock.js';

/*
  Who is signed in at this node. A session ends 12 h after it began, or 30 min after its last request; `callers.ts` ends it when the password changed, or
  what it stands on is gone. Only hashes of the identifiers are kept, so that sessions outlive a restart and the file opens nothing.
*/

export const SESSION_MS_MAX: number = 12 * 3600 * 1000;
export const IDLE_MS_MAX: number = 30 * 60 * 1000;
/** The one that is idle for longest makes room. */
const SESSIONS_MAX = 10_000;
/** A request writes the file if the last write is older. */
const WRITE_MS = 60_000;
/** Longer than the cluster takes to change a password, and a node that follows to hear of it. */
const CHANGE_MS_MAX = 30_000;
const ID_BYTES = 24;

/** What somebody signed in with. */
export interface SignedIn {
  readonly by: 'operator' | 'token' | 'link';
  /** Of the operator or the token; empty: the token of the settings, or a link. */
  readonly name: string;
  /** Of the password or token that was given: with another one the session ends. */
  readonly proof: string;
}

export interface Session extends SignedIn {
  readonly hash: string;
  readonly beganAtMs: number;
  readonly seenAtMs: number;
}

const STORED: z.ZodType<readonly Session[]> = z.array(
  z.strictObject({
    ...{ hash: z.string(), by: z.enum(['operator', 'token', 'link']), name: z.string(), proof: z.string() },
    ...{ beganAtMs: z.number(), seenAtMs: z.number() },
  }),
);

/** Where sessions outlive the process. */
export interface SessionStore {
  /** What was written last, as it was read; null: nothing. */
  read(): unknown;
  write(sessions: readonly Session[]): void;
}

export class Sessions {
  readonly #clock: Clock;
  readonly #store: SessionStore;
  readonly #sessions = new Map<string, Session>();
  /** Until when the next password does not end a session, by its hash: its operator is changing it. */
  readonly #changing = new Map<string, number>();
  #writtenAtMs = 0;

  constructor(clock: Clock, store: SessionStore) {
    this.#clock = clock;
    this.#store = store;
    for (const session of STORED.safeParse(store.read()).data ?? []) if (this.#isOpen(session)) this.#sessions.set(session.hash, session);
  }

  /** @returns the identifier: who has it is signed in. */
  begin(who: SignedIn): { readonly id: string; readonly session: Session } {
    const id = randomBytes(ID_BYTES).toString('base64url');
    const now = this.#clock.nowMs();
    const session = { ...who, hash: hashOf(id), beganAtMs: now, seenAtMs: now };
    this.#makeRoom();
    this.#sessions.set(session.hash, session);
    this.#write();
    return { id, session };
  }

  /** Counts as a request of it. @returns null if there is none, or it has ended. */
  find(id: string): Session | null {
    const known = this.#sessions.get(hashOf(id));
    if (known === undefined) return null;
    if (!this.#isOpen(known)) {
      this.end(known);
      return null;
    }
    const session = { ...known, seenAtMs: this.#clock.nowMs() };
    this.#sessions.delete(known.hash); // Last in the order: the first one is idle for longest.
    this.#sessions.set(session.hash, session);
    if (session.seenAtMs - this.#writtenAtMs >= WRITE_MS) this.#write();
    return session;
  }

  /** As it is now; to ask is no request of it. @returns null if it has ended. */
  latest({ hash }: Session): Session | null {
    const known = this.#sessions.get(hash);
    return known !== undefined && this.#isOpen(known) ? known : null;
  }

  /** @param change gives the operator another password, which ends all other sessions of his. */
  async outlive<R>({ hash, proof }: Session, change: () => Promise<R>): Promise<R> {
    this.#changing.set(hash, this.#clock.nowMs() + CHANGE_MS_MAX);
    try {
      return await change();
    } catch (error) {
      this.#changing.delete(hash);
      this.#stand(hash, proof); // Should somebody else have changed it meanwhile, it ends.
      throw error;
    }
  }

  /** Whether it goes on with another password: this node may hear of that later than the one that wrote it. */
  mayTakeOver({ hash }: Session, proof: string): boolean {
    const untilMs = this.#changing.get(hash) ?? 0;
    this.#changing.delete(hash);
    if (untilMs <= this.#clock.nowMs()) return false;
    this.#stand(hash, proof);
    return true;
  }

  end({ hash }: Session): void {
    this.#changing.delete(hash);
    if (this.#sessions.delete(hash)) this.#write();
  }

  #stand(hash: string, proof: string): void {
    const known = this.#sessions.get(hash);
    if (known === undefined) return;
    this.#sessions.set(hash, { ...known, proof });
    this.#write();
  }

  #isOpen({ beganAtMs, seenAtMs }: Session): boolean {
    const now = this.#clock.nowMs();
    return now < beganAtMs + SESSION_MS_MAX && now < seenAtMs + IDLE_MS_MAX;
  }

  #makeRoom(): void {
    for (const session of this.#sessions.values()) {
      if (this.#sessions.size < SESSIONS_MAX && this.#isOpen(session)) return;
      this.#sessions.delete(session.hash);
    }
  }

  #write(): void {
    this.#writtenAtMs = this.#clock.nowMs();
    this.#store.write([...this.#sessions.values()]);
  }
}

function hashOf(id: string): string {
  return createHash('sha256').update(id).digest('base64url');
}

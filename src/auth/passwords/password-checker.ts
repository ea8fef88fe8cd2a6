import { createHmac } from 'node:crypto';
import type { StoredPassword } from '../../base/stored-password.js';
import type { Asker } from '../chain/attempt.js';
import { TooBusy } from '../sources/source.js';
import { makeDecoy } from './credentials.js';
import { VERIFIED, type VerifiedHandOver, VerifiedMemory, verifiedCounts } from './verified-memory.js';
import { isCostly, verifyPassword } from './verify.js';

/** Threads that hash. Rejects with TooBusy clients that would wait too long, or have gone. Addresses take turns. */
export interface HashPool {
  verify(stored: StoredPassword, password: Uint8Array, asker: Asker): Promise<boolean>;
  readonly waiting: number;
  close(): Promise<void>;
}

/** A device that connects once a day costs one hash in its life. */
const RIGHT_MS = 24 * 60 * 60 * 1000;
const WRONG_MS = 10 * 60 * 1000;

/**
 * Verifies passwords. What costs milliseconds goes to the pool, and is remembered: the same password against the same hash has the same outcome for ever, and
 * another hash is another key. No password is kept, only its HMAC under a key that ends with this process.
 */
export class PasswordChecker {
  readonly #pool: HashPool;
  readonly #memory: VerifiedMemory;
  readonly #counts: Float64Array;
  readonly #key: Uint8Array;
  /** Being verified: devices that share an account come all at once, and need one hash together. */
  readonly #open = new Map<string, Promise<boolean>>();

  /** @param nowMs since the epoch. */
  constructor(pool: HashPool, verified: VerifiedHandOver, nowMs: () => number) {
    this.#pool = pool;
    this.#memory = new VerifiedMemory(verified, nowMs);
    this.#counts = verifiedCounts(verified);
    this.#key = verified.key;
  }

  /** Rejects with TooBusy. */
  async check(stored: StoredPassword, password: Uint8Array, asker: Asker): Promise<boolean> {
    if (!isCostly(stored)) return verifyPassword(stored, password);
    const tag = this.#tagOf(stored, password);
    const known = this.#memory.get(tag);
    if (known !== undefined) {
      this.#counts[VERIFIED.remembered] += 1;
      if (known) this.#memory.set(tag, known, RIGHT_MS);
      return known;
    }
    const { attempt } = asker;
    // A login that is not held must not wait for the turn of one that is.
    const key = `${attempt?.isHeld === true} ${tag.toString('base64')}`;
    const open = this.#open.get(key);
    if (open === undefined) return await this.#verify(tag, key, stored, password, asker);
    try {
      const outcome = await new Promise<boolean>((resolve, reject) => {
        if (attempt !== undefined) attempt.onOver = () => reject(new TooBusy('the client has disconnected'));
        open.then(resolve, reject);
      });
      this.#counts[VERIFIED.remembered] += 1;
      return outcome;
    } catch (error) {
      if (!(error instanceof TooBusy) || attempt?.isOver === true) throw error;
      return await this.check(stored, password, asker); // The other one gave up, or had no place: this one has a turn of its own.
    }
  }

  /** Takes as long as for a known user, so that time does not tell which users exist; remembered alike, too. */
  async waste(name: string, password: Uint8Array, asker: Asker): Promise<void> {
    await this.check({ kind: 'argon2', phc: makeDecoy(this.#key, name) }, password, asker);
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  async #verify(tag: Buffer, key: string, stored: StoredPassword, password: Uint8Array, asker: Asker): Promise<boolean> {
    const verifying = this.#pool.verify(stored, password, asker);
    this.#open.set(key, verifying);
    try {
      const isRight = await verifying;
      this.#counts[VERIFIED.hashed] += 1;
      this.#memory.set(tag, isRight, isRight ? RIGHT_MS : WRONG_MS);
      return isRight;
    } catch (error) {
      if (error instanceof TooBusy) this.#counts[asker.attempt?.isOver === true ? VERIFIED.gone : VERIFIED.busy] += 1;
      throw error;
    } finally {
      this.#open.delete(key);
    }
  }

  #tagOf(stored: StoredPassword, password: Uint8Array): Buffer {
    const hmac = createHmac('sha256', this.#key);
    if (stored.kind === 'argon2') hmac.update(`${stored.phc}\n`);
    else if (stored.kind === 'bcrypt') hmac.update(`${stored.text}\n`);
    else if (stored.kind === 'pbkdf2' || stored.kind === 'scram')
      hmac.update(`${stored.kind} ${stored.digest} ${stored.iterations} ${stored.salt.length}\n`).update(stored.salt).update(stored.hash);
    return hmac.update(password).digest();
  }
}

import { randomBytes } from 'node:crypto';
import type { BackOff } from '../../../auth/chain/failed-logins.js';
import { Guesses, type Login } from '../../../auth/chain/guesses.js';
import { makeDecoy } from '../../../auth/passwords/credentials.js';
import type { HashPool } from '../../../auth/passwords/password-checker.js';
import { TooBusy } from '../../../auth/sources/source.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { parseStoredPassword } from '../../../base/stored-password.js';
import { HashThreads } from '../../serving/auth/hash-pool.js';

/** Operators are few: more than that at once are guesses. */
const WAITING_MAX = 50;
const WAIT_MS_MAX = 15_000;
const DECOY_KEY_BYTES = 32;

export interface SignInTry {
  readonly name: string;
  /** Empty: there is no such operator, or no password signs him in. */
  readonly passwordHash: string;
  readonly password: string;
  readonly address: string;
}

export interface OperatorPasswordsOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly backOff: () => BackOff;
  readonly pool?: HashPool;
}

/** Verifies passwords of operators, with the delays that clients have after wrong ones. */
export class OperatorPasswords {
  readonly #log: Logger;
  readonly #guesses: Guesses;
  readonly #pool: HashPool;
  readonly #decoyKey = randomBytes(DECOY_KEY_BYTES);

  constructor({ clock, log, backOff, pool }: OperatorPasswordsOptions) {
    const nowMs = (): number => clock.monotonicMs();
    this.#log = log;
    this.#pool = pool ?? new HashThreads({ threads: 1, waitingMax: WAITING_MAX, waitMsMax: WAIT_MS_MAX, nowMs });
    const rules: BackOff = {
      get failures_max() {
        return backOff().failures_max;
      },
      get backoff() {
        return backOff().backoff;
      },
      get backoff_max() {
        return backOff().backoff_max;
      },
    };
    this.#guesses = new Guesses(rules, nowMs);
  }

  /** @throws BrokerError RMQ-1032 if it is wrong, RMQ-1033 if it is not looked at. */
  async check({ name, passwordHash, password, address }: SignInTry): Promise<void> {
    const facts = { tenant: '', user: name, address, client: '', password: Buffer.from(password), isProof: false, revision: passwordHash };
    const login = this.#guesses.begin(facts);
    this.#refuseHasty(login);
    const stored = parseStoredPassword(passwordHash);
    // An unknown name takes as long, so that time does not tell who is an operator.
    const verified = stored ?? ({ kind: 'argon2', phc: makeDecoy(this.#decoyKey, name) } as const);
    const isRight = await this.#verify(verified, password, address);
    this.#refuseHasty(login); // Guesses that came together with this one failed meanwhile.
    if (isRight && stored !== null) {
      this.#guesses.onSuccess(login);
      return;
    }
    if (this.#guesses.onFailure(login))
      this.#log.warn('http.back-off', 'too many wrong passwords for an operator from an address; attempts are delayed', { name, address });
    throw new BrokerError('RMQ-1032', '(wrong name or password)', {
      cure: 'On the server, `robust-ctl operator list` lists the accounts, and `robust-ctl dashboard` prints a sign-in link',
    });
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  async #verify(stored: Parameters<HashPool['verify']>[0], password: string, address: string): Promise<boolean> {
    try {
      return await this.#pool.verify(stored, Buffer.from(password), { address });
    } catch (error) {
      if (!(error instanceof TooBusy)) throw error;
      throw new BrokerError('RMQ-1033', '(too many concurrent sign-ins)', { cause: error, cure: 'Try again in a few seconds' });
    }
  }

  #refuseHasty(login: Login): void {
    const waitMs = Math.max(this.#guesses.ownWaitMs(login), this.#guesses.accountWaitMs(login));
    if (waitMs === 0) return;
    throw new BrokerError('RMQ-1033', '(too many wrong passwords for this name)', { cure: `Try again in ${Math.ceil(waitMs / 1000)} s` });
  }
}

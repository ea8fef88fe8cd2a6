import { createHmac, randomBytes } from 'node:crypto';
import { BoundedMemory } from './bounded-memory.js';
import { type BackOff, FailedLogins, FORGIVEN_MS } from './failed-logins.js';

/*
  Devices behind one address often share an account, so delaying every failure would let one device with an old password lock out the
  others. Only a new wrong credential is a guess, and only guesses delay the account. A client that repeats its own failure delays itself.
*/

const REMEMBERED_MAX = 50_000;
const RIGHT_MS = 24 * 60 * 60 * 1000;
/** A JSON Web Token with a signature of at least 240 bits. */
const SIGNED_TOKEN = /^eyJ[\w-]+\.[\w-]+\.[\w-]{40,}$/;

/** One attempt to log in. */
export interface LoginFacts {
  readonly tenant: string;
  readonly user: string;
  readonly address: string;
  /** Tells the clients of one account apart, as far as they say who they are. */
  readonly client: string;
  readonly password: Uint8Array | null;
  /** The client only proves that it has the password, as with SCRAM. A repeated proof cannot be told from a new guess. */
  readonly isProof: boolean;
  /** Changes when the account does, so that a password that has become right is not refused from memory. */
  readonly revision: string;
}

export interface Login {
  readonly kind: 'password' | 'token' | 'proof';
  readonly accountKey: string;
  /** The name as the client has spelled it. */
  readonly user: string;
  /** Identifies the password. For a proof it is the `clientKey`. */
  readonly credentialKey: string;
  /** The credential as this client has it. */
  readonly attemptKey: string;
  readonly clientKey: string;
  /** Null for a proof. */
  readonly digest: string | null;
  /** This client has recently logged in with this password, or with a proof, so no delay applies to it. */
  readonly isKnown: boolean;
}

interface RightPassword {
  readonly digest: string | null;
  /** The other passwords that were given in the client's name since. Each was compared with the right one, without any delay. */
  misses: number;
  lastMiss: string | null;
}

/** Keeps guessing slow, for each account and address. It remembers credentials as HMACs, in memory only. */
export class Guesses {
  readonly #rules: BackOff;
  readonly #nowMs: () => number;
  readonly #ofAccounts: FailedLogins;
  readonly #ofClients: FailedLogins;
  /** The credentials whose failures are no guesses: wrong passwords, and the clients that have sent a wrong proof. */
  readonly #met: BoundedMemory<true>;
  readonly #right: BoundedMemory<RightPassword>;
  readonly #key = randomBytes(32);

  constructor(rules: BackOff, nowMs: () => number) {
    this.#rules = rules;
    this.#nowMs = nowMs;
    this.#ofAccounts = new FailedLogins(rules);
    this.#ofClients = new FailedLogins(rules);
    this.#met = new BoundedMemory(REMEMBERED_MAX, nowMs);
    this.#right = new BoundedMemory(REMEMBERED_MAX, nowMs);
  }

  begin({ tenant, user, address, client, password, isProof, revision }: LoginFacts): Login {
    // A directory finds the same account for many spellings of its name.
    const accountKey = FailedLogins.keyOf(tenant, user.normalize('NFKC').toLowerCase().replace(/\s/g, ''), address);
    const exact = FailedLogins.keyOf(tenant, user, address);
    const digestOf = (first: string, second: string | Uint8Array): string =>
      createHmac('sha256', this.#key).update(JSON.stringify(first)).update(second).digest('base64');
    const digest = isProof || password === null ? null : digestOf(`password ${exact}`, password);
    const clientKey = digestOf(`client ${exact}`, client);
    const credentialKey = digest ?? clientKey;
    const isToken = password !== null && SIGNED_TOKEN.test(Buffer.from(password).toString('latin1'));
    const kind = digest === null ? 'proof' : isToken ? 'token' : 'password';
    const attemptKey = digestOf(revision, clientKey + credentialKey);
    return { kind, accountKey, user, credentialKey, attemptKey, clientKey, digest, isKnown: this.#isKnown(clientKey, digest) };
  }

  /** The milliseconds for which this client's credential is not checked, because it has failed too often. */
  ownWaitMs({ attemptKey, isKnown }: Login): number {
    return isKnown ? 0 : this.#ofClients.waitMs(attemptKey, this.#nowMs());
  }

  /** The milliseconds until a login that may be a guess can be checked. */
  accountWaitMs(login: Login): number {
    return this.#mayBeGuess(login) ? this.#ofAccounts.waitMs(login.accountKey, this.#nowMs()) : 0;
  }

  /** Call it when the wait is over. @returns whether the account is being delayed, so that other logins now wait for this one. */
  takeTurn(login: Login): boolean {
    return this.#mayBeGuess(login) && this.#ofAccounts.takeTurn(login.accountKey, this.#nowMs());
  }

  onSuccess(login: Login): void {
    // The regular logins of a neighbour must not give a guesser new tries.
    if (this.#mayBeGuess(login)) this.#ofAccounts.onSuccess(login.accountKey, login.user);
    const { kind, credentialKey, attemptKey, clientKey, digest } = login;
    // Others may fail under the same name of a client, so a proof forgives nothing.
    if (kind !== 'proof') {
      this.#ofClients.onSuccess(attemptKey);
      this.#met.delete(credentialKey);
    }
    if (kind !== 'token') this.#right.set(clientKey, { digest, misses: 0, lastMiss: null }, RIGHT_MS);
  }

  /** @returns whether a delay begins with this failure. */
  onFailure(login: Login): boolean {
    const { kind, accountKey, credentialKey, attemptKey, clientKey } = login;
    const nowMs = this.#nowMs();
    const isRepeated = this.#met.get(credentialKey) !== undefined;
    const delaysClient = this.#ofClients.onFailure(attemptKey, nowMs);
    if (login.isKnown) this.#right.delete(clientKey);
    if (kind === 'token') return delaysClient;
    const delaysAccount = !isRepeated && this.#ofAccounts.onFailure(accountKey, nowMs, login.user);
    // Each remembered client can go on guessing proofs at its own pace, so it is remembered only for a limited time.
    if (kind === 'password' || !isRepeated) this.#met.set(credentialKey, true, FORGIVEN_MS);
    return delaysClient || delaysAccount;
  }

  #mayBeGuess({ kind, credentialKey, isKnown }: Login): boolean {
    return kind !== 'token' && !isKnown && this.#met.get(credentialKey) === undefined;
  }

  /** Forgets the right password after a few others. Otherwise a guesser could try them at full speed, and get in with the known one. */
  #isKnown(clientKey: string, digest: string | null): boolean {
    const right = this.#right.get(clientKey);
    if (right === undefined || right.digest === digest) return right !== undefined;
    if (digest === null || digest !== right.lastMiss) right.misses += 1;
    right.lastMiss = digest;
    if (right.misses >= this.#rules.failures_max) this.#right.delete(clientKey);
    return false;
  }
}

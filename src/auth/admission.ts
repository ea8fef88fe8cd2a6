import { setTimeout as sleep } from 'node:timers/promises';
import { rolesField } from '../base/client-roles.js';
import type { Clock } from '../base/clock.js';
import type { Logger } from '../base/logger.js';
import { isScramMechanism, parseScramKeys, type ScramKeys, type ScramMechanism } from '../base/scram-keys.js';
import { parseStoredPassword } from '../base/stored-password.js';
import { Attempt } from './chain/attempt.js';
import { BoundedMemory } from './chain/bounded-memory.js';
import type { Chain, ChainOutcome } from './chain/chain.js';
import type { BackOff } from './chain/failed-logins.js';
import { Guesses, type Login } from './chain/guesses.js';
import type { ConnectFacts, ExchangeStep, Identity, RefusedVerdict } from './ports.js';
import { GUEST, USERS_SOURCE } from './ports.js';
import { ScramServer } from './scram/scram-server.js';
import { stampOf } from './sources/account-source.js';
import type { Grant } from './sources/source.js';
import type { UserBook } from './user-book.js';

/** The client that was let in, with the stamp of its credentials; or why it was refused. */
export type Admitted = { readonly kind: 'admitted'; readonly identity: Identity; readonly stamp: string };
export type Refused = RefusedVerdict;
/** An ExchangeStep of ports.ts, with the stamp. */
export type AdmissionStep = Exclude<ExchangeStep, { readonly kind: 'admitted' }> | (Admitted & { readonly data: Uint8Array });

/** An exchange under way. */
export interface OpenExchange {
  step(data: Uint8Array): AdmissionStep;
}

export interface AdmissionParts {
  readonly chainOf: (listener: string) => Chain;
  readonly users: UserBook;
  readonly backOff: BackOff;
  /** Key for the salts of unknown users: the same after a restart, and on all nodes of the cluster. */
  readonly decoyKey: () => Uint8Array;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A client that was told to try later keeps its place for this long. */
const TURNED_AWAY_MS = 60 * 1000;
const TURNED_AWAY_MAX = 50_000;
/** The first and the longest pause of a held login that found a source busy. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 8000;
const DELAY_PAUSE_MS = 1000;
/** A held login that has taken longer is checked once more. */
const STALE_MS = 8000;

/** Decides about clients on the thread of authentication: back-off, the chain of the listener, enhanced authentication. */
export class Admission {
  readonly #parts: AdmissionParts;
  readonly #guesses: Guesses;
  /** When clients that were told to try later first tried, by account and address. */
  readonly #turnedAway: BoundedMemory<number>;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#guesses = new Guesses(parts.backOff, () => parts.clock.monotonicMs());
    this.#turnedAway = new BoundedMemory(TURNED_AWAY_MAX, () => parts.clock.monotonicMs());
  }

  /** @param attempt ended by the caller when the client has gone. */
  async admit(facts: ConnectFacts, attempt: Attempt = new Attempt()): Promise<Admitted | Refused> {
    const guesses = this.#guesses;
    const login = this.#beginLogin(facts, facts.userName ?? '');
    if (guesses.ownWaitMs(login) > 0) return facts.prover === undefined ? WRONG_AGAIN : TOO_MANY;
    if (!attempt.isHeld && guesses.accountWaitMs(login) > 0) return TOO_MANY;
    attempt.sinceMs = this.#turnedAway.get(login.accountKey) ?? this.#parts.clock.monotonicMs();
    const outcome = await this.#judge(facts, login, attempt);
    if (outcome.kind === 'busy') this.#turnedAway.set(login.accountKey, attempt.sinceMs, TURNED_AWAY_MS);
    else this.#turnedAway.delete(login.accountKey);
    switch (outcome.kind) {
      case 'allowed':
        guesses.onSuccess(login);
        return admitted(facts, outcome.grant, outcome.source);
      case 'denied':
        this.#onFailure(login, facts, facts.userName ?? '');
        return { kind: 'refused', why: 'bad-credentials', sentence: `${outcome.sentence} (${outcome.source})` };
      case 'unknown':
        this.#onFailure(login, facts, facts.userName ?? '');
        return { kind: 'refused', why: 'bad-credentials', sentence: facts.namesOtherTenant === true ? UNKNOWN_IN_TENANT : UNKNOWN };
      case 'unavailable':
        return { kind: 'refused', why: 'unavailable', sentence: `authentication source ${outcome.source} does not answer` };
      case 'busy':
        return { kind: 'refused', why: 'busy', sentence: 'too many logins are pending' };
    }
  }

  /** Asks the chain. A held login asks again for as long as the outcome is `busy`, or its user has changed while it waited. */
  async #judge(facts: ConnectFacts, login: Login, attempt: Attempt): Promise<ChainOutcome> {
    const { chainOf, users, clock } = this.#parts;
    const guesses = this.#guesses;
    const takeTurn = (): void => {
      const hasTurn = guesses.takeTurn(login);
      // Any number of guesses could be queued before the first has failed, so the delay applies again when their hash is due.
      attempt.isThrottled = () =>
        !hasTurn && (guesses.accountWaitMs(login) > 0 || (login.kind === 'proof' && guesses.ownWaitMs(login) > 0));
    };
    if (!attempt.isHeld) {
      takeTurn();
      return await chainOf(facts.listener).judge(facts, attempt);
    }
    const revisionOfUser = (): number | undefined => users.find(facts.tenant, facts.userName ?? '')?.revision;
    for (let pauseMs = RETRY_MS_MIN; ; pauseMs = Math.min(RETRY_MS_MAX, 2 * pauseMs)) {
      // The pauses are short, because a right password ends the delay for all who wait.
      while (guesses.accountWaitMs(login) > 0 && !attempt.isOver) await sleep(Math.min(guesses.accountWaitMs(login), DELAY_PAUSE_MS));
      if (attempt.isOver) return { kind: 'busy' };
      takeTurn();
      const revision = revisionOfUser();
      const askedMs = clock.monotonicMs();
      let outcome = await chainOf(facts.listener).judge(facts, attempt);
      // The account was read before the wait, and may have changed or expired since. The hash is remembered by now.
      const isStale = outcome.kind === 'allowed' && clock.monotonicMs() - askedMs > STALE_MS && !attempt.isOver;
      if (isStale) outcome = await chainOf(facts.listener).judge(facts, attempt);
      if (attempt.isOver || (outcome.kind !== 'busy' && revisionOfUser() === revision)) return outcome;
      if (outcome.kind === 'busy') await sleep(pauseMs);
      if (attempt.isOver) return outcome;
    }
  }

  /** @returns null: there is no such method. */
  begin(method: string, facts: ConnectFacts): OpenExchange | null {
    return isScramMechanism(method) ? { step: this.#scram(method, facts) } : null;
  }

  #scram(mechanism: ScramMechanism, facts: ConnectFacts): (data: Uint8Array) => AdmissionStep {
    // The stamps are those of the passwords whose keys the exchange uses, even if the user changes before it ends.
    const hashes = { current: '', old: '' };
    const keysOf = (name: string): ScramKeys | null => {
      const user = this.#parts.users.find(facts.tenant, name);
      hashes.current = user?.passwordHash ?? '';
      return keysIn(user?.scram ?? [], mechanism);
    };
    const oldKeysOf = (name: string): ScramKeys | null => {
      const old = this.#parts.users.find(facts.tenant, name)?.oldPassword;
      hashes.old = old?.passwordHash ?? '';
      return old === undefined || old.untilMs <= this.#parts.clock.nowMs() ? null : keysIn(old.scram, mechanism);
    };
    const server = new ScramServer({ mechanism, decoyKey: this.#parts.decoyKey(), keysOf, oldKeysOf });
    return (data) => {
      const step = server.step(data);
      const login = this.#beginLogin({ ...facts, password: null }, server.userName);
      // A right proof and a wrong one get the same refusal, also in an exchange that began before the delay.
      if (this.#guesses.ownWaitMs(login) > 0 || this.#guesses.accountWaitMs(login) > 0) return TOO_MANY;
      if (step.kind === 'failed') {
        if (step.why === 'wrong') this.#onFailure(login, facts, server.userName);
        return { kind: 'refused', why: 'bad-credentials', sentence: SCRAM_FAULTS[step.why] };
      }
      if (step.kind === 'continue') return step;
      this.#guesses.onSuccess(login);
      return this.#proven(facts, server.userName, server.hasProvenOld ? hashes.old : hashes.current, step.data);
    };
  }

  #proven(facts: ConnectFacts, name: string, passwordHash: string, data: Uint8Array): AdmissionStep {
    const user = this.#parts.users.find(facts.tenant, name);
    if (user === null) return { kind: 'refused', why: 'bad-credentials', sentence: 'the user was deleted during the login' };
    const stamp = stampOf(parseStoredPassword(passwordHash));
    const grant: Grant = { user: name, isSuperuser: user.isSuperuser, rules: null, expiresAtMs: 0, stamp };
    return { ...admitted(facts, grant, USERS_SOURCE), data };
  }

  #beginLogin({ tenant, address, listener, clientId, certificate, pskIdentity, password, prover }: ConnectFacts, user: string): Login {
    const client = JSON.stringify([listener, prover ?? clientId, certificate?.fingerprint, pskIdentity]);
    const revision = String(this.#parts.users.find(tenant, user)?.revision);
    return this.#guesses.begin({ tenant, user, address, client, password, isProof: prover !== undefined, revision });
  }

  #onFailure(login: Login, { tenant, address, clientId: client, listener }: ConnectFacts, user: string): void {
    if (!this.#guesses.onFailure(login)) return;
    const fields = { tenant, user, address, client, listener };
    this.#parts.log.warn('auth.back-off', 'too many failed logins for an account from an address; attempts are delayed', fields);
  }
}

const UNKNOWN = 'no authentication source knows this client';
const UNKNOWN_IN_TENANT = `${UNKNOWN} in the requested tenant; check the settings tenants of the source and tenant_from of the listener`;

const TOO_MANY: Refused = {
  kind: 'refused',
  why: 'busy',
  sentence: 'too many failed logins for this account from this address; attempts are delayed',
};
const WRONG_AGAIN: Refused = { kind: 'refused', why: 'bad-credentials', sentence: 'this client has just failed with the same credentials' };

const SCRAM_FAULTS = {
  malformed: 'malformed SASL message',
  'channel-binding': 'channel binding is not supported',
  wrong: 'wrong user name or password',
} as const;

function keysIn(texts: readonly string[], mechanism: ScramMechanism): ScramKeys | null {
  return texts.map(parseScramKeys).find((keys) => keys?.mechanism === mechanism) ?? null;
}

function admitted({ tenant, clientId, address, isRemoteBehindProxy }: ConnectFacts, grant: Grant, source: string): Admitted {
  const { user, isSuperuser, rules, expiresAtMs, stamp } = grant;
  const identity = { tenant, user, clientId, address, isSuperuser, source, expiresAtMs, rules, ...rolesField(grant.roles) };
  return {
    kind: 'admitted',
    identity: user === GUEST && isRemoteBehindProxy === true ? { ...identity, isForwardedGuest: true } : identity,
    stamp,
  };
}

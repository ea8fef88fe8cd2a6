import type { MessagePort } from 'node:worker_threads';
import type { AdmissionStep, Admitted, Refused } from '../../../auth/admission.js';
import { decideLocally, type LoginRules, NAMELESS } from '../../../auth/local-admission.js';
import { whyLoginIsRequired } from '../../../auth/local-only.js';
import {
  ANONYMOUS,
  type AuthExchange,
  type Authenticator,
  type ConnectFacts,
  type ExchangeStep,
  GUEST,
  type Identity,
  isUnverified,
  type Origin,
  type Verdict,
} from '../../../auth/ports.js';
import type { UserBook } from '../../../auth/user-book.js';
import type { Clock } from '../../../base/clock.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { vhostOfTenant } from '../../../base/vhost-names.js';
import { BUILT_IN_SOURCES, chainOf, type SecurityProfile, takesAnonymous } from '../../../settings/auth-chain.js';
import type { AuthSettings } from '../../../settings/auth-schema.js';
import type { Settings } from '../../../settings/schema.js';
import type { AuthAnswers, AuthAsk, AuthKeep, AuthStepAsk, AuthTurn } from '../auth/orders.js';

/** The thread sees to `auth.answer_within` itself, as far as it can; so much later clients hear that it is busy all the same. */
const GRACE_MS = 1000;

/** Held logins that one tick refuses, because a whole fleet may reach its deadline together. */
const EXPIRED_PER_TICK = 1000;

interface Pending {
  readonly askedMs: number;
  readonly done: (verdict: Verdict) => void;
}

interface OpenExchange {
  /** null: the thread knows it. */
  begins: AuthStepAsk['begins'];
  askedMs: number;
  done: ((step: ExchangeStep) => void) | null;
}

export interface AuthLinkOptions {
  readonly auth: AuthSettings;
  readonly profile: SecurityProfile;
  readonly users: UserBook;
  readonly clock: Clock;
}

/**
 * A shard's end of authentication. What can be said at once is said within the call, without the other thread; it may not even run. The rest goes
 * there together with all else of the turn. Bounded: beyond `auth.requests_max`, and after `auth.answer_within`, clients are told to come later.
 * MQTT logins are held instead, up to `auth.mqtt_waiting_max` and `auth.mqtt_wait_max`. While there is no thread they wait; what it owed when it died is refused as unavailable.
 */
export class AuthLink implements Authenticator {
  onIdentityChanged: (owner: number, now: Identity | null) => void = () => {};
  /** What it has to tell is a turn of the shard. */
  inTurn: (run: () => void) => void = (run) => run();
  #options: AuthLinkOptions;
  readonly #logins = new Map<string, LoginRules>();
  #hasHadCredentials: boolean;
  readonly #pending = new Map<number, Pending>();
  readonly #held = new Map<number, Pending>();
  readonly #exchanges = new Map<number, OpenExchange>();
  /** Those whose source may change its mind. Told again to a thread that is new. */
  readonly #kept = new Map<number, AuthKeep>();
  /** Identities that the thread gave. */
  readonly #stamps = new WeakMap<Identity, string>();
  #port: MessagePort | null = null;
  #ticketLast = 0;
  #isScheduled = false;
  #asks: AuthAsk[] = [];
  #steps: AuthStepAsk[] = [];
  #over: number[] = [];
  #keeps: AuthKeep[] = [];
  #letGo: number[] = [];

  constructor(options: AuthLinkOptions) {
    this.#options = options;
    this.#hasHadCredentials = options.users.hasHadCredentials;
  }

  /** Other settings from now on. Connected clients are checked with `whyUnwelcome`. */
  takeSettings({ auth, security }: Pick<Settings, 'auth' | 'security'>): void {
    this.#options = { ...this.#options, auth, profile: security.profile };
    this.#logins.clear();
  }

  /** Follows a change of the catalogue. @returns whether anonymous access may have ended. */
  takeCatalogue(): boolean {
    const { hasHadCredentials } = this.#options.users;
    if (hasHadCredentials === this.#hasHadCredentials) return false;
    this.#hasHadCredentials = hasHadCredentials;
    this.#logins.clear();
    return true;
  }

  whyUnwelcome(origin: Origin, identity: Identity): string | null {
    const { source, user, tenant } = identity;
    const rules = this.#loginRulesOf(origin.listener);
    const isAnonymous = source === '' && user === ANONYMOUS;
    if (isAnonymous && !rules.takesAnonymous) return NAMELESS.sentence;
    if (!isAnonymous && !rules.chain.includes(source)) return 'this way of logging in is no longer allowed';
    return isUnverified(identity) ? this.#whyLoginIsRequired(origin, tenant, tenant !== (origin.tenant || DEFAULT_TENANT)) : null;
  }

  /** Logins that count towards `auth.requests_max`. */
  get waiting(): number {
    return this.#pending.size + this.#exchanges.size;
  }

  authenticate(facts: ConnectFacts, onVerdict: (verdict: Verdict) => void): number {
    // A client of AMQP logs in at the tenant of its listener. The vhost that it opens is checked with `whyUnwelcome`.
    const sentence = this.#whyLoginIsRequired(facts, facts.tenant, facts.namesOtherTenant === true);
    const checked = sentence === null ? onVerdict : refusingUnverified(sentence, onVerdict);
    const done = facts.userName === GUEST && !this.takesAnonymous(facts) ? explainingGuest(checked) : checked;
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    const atOnce = decideLocally(this.#loginRulesOf(facts.listener), this.#options.users, facts);
    const { auth } = this.#options;
    const isHeld = facts.mayBeHeld === true && auth.mqtt_wait_max > 0 && this.#held.size < auth.mqtt_waiting_max;
    if (atOnce !== null) done(atOnce);
    else if (!isHeld && this.waiting >= auth.requests_max) done(BUSY);
    else {
      (isHeld ? this.#held : this.#pending).set(ticket, { askedMs: this.#options.clock.monotonicMs(), done });
      this.#asks.push({ ticket, facts: ownCopy(facts), isHeld });
      this.#schedule();
    }
    return ticket;
  }

  abandon(ticket: number): void {
    if (this.#pending.delete(ticket) || this.#held.delete(ticket)) this.#tellOver(ticket); // No hash is computed for it.
  }

  takesAnonymous(origin: Origin): boolean {
    return this.#loginRulesOf(origin.listener).takesAnonymous && whyLoginIsRequired(origin, this.#options.profile) === null;
  }

  hasTenant(tenant: string): boolean {
    return this.#options.users.hasTenant(tenant);
  }

  hasUser(tenant: string, name: string): boolean {
    return this.#options.users.find(tenant, name) !== null;
  }

  hasHadCredentials(): boolean {
    const { auth, users } = this.#options;
    return users.hasHadCredentials || auth.sources.length > 0;
  }

  methodsOf(listener: string): readonly string[] {
    const { auth, users } = this.#options;
    return this.#loginRulesOf(listener).chain.includes('users') && users.count > 0 ? auth.methods : NO_METHODS;
  }

  beginExchange(method: string, facts: ConnectFacts): AuthExchange {
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    const isOffered = this.methodsOf(facts.listener).includes(method);
    if (isOffered && this.waiting < this.#options.auth.requests_max)
      this.#exchanges.set(ticket, { begins: { method, facts: ownCopy(facts) }, askedMs: 0, done: null });
    return {
      step: (data, done) => this.#step(ticket, isOffered, data, done),
      abandon: () => this.#endExchange(ticket),
    };
  }

  keep(owner: number, identity: Identity): void {
    const stamp = this.#stamps.get(identity);
    if (stamp === undefined) {
      this.letGo(owner); // It was let in here: there is no source that could change its mind.
      return;
    }
    const kept: AuthKeep = { owner, identity, stamp };
    this.#kept.set(owner, kept);
    this.#keeps.push(kept);
    this.#schedule();
  }

  letGo(owner: number): void {
    if (!this.#kept.delete(owner)) return;
    // A later `keep` of the same number is in the same message, and letting go is done first.
    this.#keeps = this.#keeps.length > 0 ? this.#keeps.filter((kept) => kept.owner !== owner) : this.#keeps;
    this.#letGo.push(owner);
    this.#schedule();
  }

  /** The thread is there, or there again. */
  connect(port: MessagePort): void {
    this.disconnect();
    this.#port = port;
    port.on('message', (answers: AuthAnswers) => {
      if (this.#port === port) this.inTurn(() => this.#take(answers));
    });
    this.#letGo = [];
    this.#keeps = [...this.#kept.values()];
    this.#schedule();
  }

  /** The thread died: pending logins fail, and connected clients stay. */
  disconnect(): void {
    if (this.#port === null) return;
    this.#port.close();
    this.#port = null;
    this.inTurn(() => {
      for (const ticket of [...this.#pending.keys(), ...this.#held.keys()]) this.#answer(ticket, UNAVAILABLE);
      for (const ticket of [...this.#exchanges.keys()]) this.#answerStep(ticket, UNAVAILABLE);
      this.#asks = [];
      this.#steps = [];
      this.#over = [];
    });
  }

  /** Within a turn. Logins that waited too long fail. */
  onTick(): void {
    const { clock, auth } = this.#options;
    const nowMs = clock.monotonicMs();
    const dueMs = nowMs - auth.answer_within - GRACE_MS;
    this.#expire(this.#pending, dueMs, Number.POSITIVE_INFINITY);
    this.#expire(this.#held, nowMs - auth.mqtt_wait_max, EXPIRED_PER_TICK);
    for (const [ticket, { askedMs, done }] of this.#exchanges) if (done !== null && askedMs <= dueMs) this.#answerStep(ticket, UNAVAILABLE);
    if (this.#port === null) this.#forgetGone();
  }

  close(): void {
    this.#port?.close();
    this.#port = null;
  }

  /** Refuses up to `countMax` of the logins that were asked for until `dueMs`. They are in the order in which they came. */
  #expire(logins: ReadonlyMap<number, Pending>, dueMs: number, countMax: number): void {
    let left = countMax;
    for (const [ticket, { askedMs }] of logins) {
      if (askedMs > dueMs || left === 0) return;
      left -= 1;
      this.#answer(ticket, this.#port === null ? UNAVAILABLE : BUSY);
      this.#tellOver(ticket);
    }
  }

  /** While there is no thread clients come and go: what is kept for it is what still waits. */
  #forgetGone(): void {
    if (this.#asks.length > 0) this.#asks = this.#asks.filter(({ ticket }) => this.#pending.has(ticket) || this.#held.has(ticket));
    if (this.#steps.length > 0) this.#steps = this.#steps.filter(({ ticket }) => this.#exchanges.has(ticket));
    this.#over = [];
    this.#letGo = [];
  }

  /** Returns why a client needs a credential for this tenant even if its listener takes anonymous clients, or null. */
  #whyLoginIsRequired(origin: Origin, tenant: string, isOtherTenant: boolean): string | null {
    const { users, profile } = this.#options;
    if (!isOtherTenant || users.admitsAnonymousVisitors(tenant)) return whyLoginIsRequired(origin, profile);
    return `the tenant does not allow anonymous clients: log in, or run robust-ctl amqp vhost put '${vhostOfTenant(tenant)}' --anonymous allow`;
  }

  #loginRulesOf(listener: string): LoginRules {
    const known = this.#logins.get(listener);
    if (known !== undefined) return known;
    const { auth, profile } = this.#options;
    const chain = chainOf(auth, listener);
    const rules: LoginRules = {
      chain,
      takesAnonymous: takesAnonymous(auth, profile, listener, this.#hasHadCredentials),
      hasOutside: chain.some((name) => !BUILT_IN_SOURCES.includes(name)),
    };
    this.#logins.set(listener, rules);
    return rules;
  }

  #step(ticket: number, isOffered: boolean, data: Uint8Array, done: (step: ExchangeStep) => void): void {
    const exchange = this.#exchanges.get(ticket);
    if (exchange === undefined) {
      done(isOffered ? BUSY : BAD_METHOD);
      return;
    }
    exchange.done = done;
    exchange.askedMs = this.#options.clock.monotonicMs();
    this.#steps.push({ ticket, data: new Uint8Array(data), begins: exchange.begins });
    exchange.begins = null;
    this.#schedule();
  }

  #endExchange(ticket: number): void {
    if (this.#exchanges.delete(ticket)) this.#tellOver(ticket);
  }

  #tellOver(ticket: number): void {
    this.#over.push(ticket);
    this.#schedule();
  }

  #take({ verdicts, steps, changes }: AuthAnswers): void {
    for (const { ticket, verdict } of verdicts) this.#answer(ticket, verdict);
    for (const { ticket, step } of steps) this.#answerStep(ticket, step);
    for (const { owner, now, stamp } of changes) {
      if (!this.#kept.has(owner)) continue; // It went while this was under way.
      if (now === null) this.#kept.delete(owner);
      else {
        this.#stamps.set(now, stamp);
        this.#kept.set(owner, { owner, identity: now, stamp });
      }
      this.onIdentityChanged(owner, now);
    }
  }

  #answer(ticket: number, verdict: Admitted | Refused): void {
    const pending = this.#pending.get(ticket) ?? this.#held.get(ticket);
    if (pending === undefined) return;
    this.#pending.delete(ticket);
    this.#held.delete(ticket);
    if (verdict.kind === 'admitted') this.#stamps.set(verdict.identity, verdict.stamp);
    pending.done(verdict);
  }

  #answerStep(ticket: number, step: AdmissionStep): void {
    const exchange = this.#exchanges.get(ticket);
    if (exchange === undefined) return;
    const { done } = exchange;
    exchange.done = null;
    if (step.kind !== 'continue') this.#exchanges.delete(ticket);
    if (step.kind === 'admitted') this.#stamps.set(step.identity, step.stamp);
    done?.(step);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#port === null) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#port === null) return;
    const turn: AuthTurn = { asks: this.#asks, steps: this.#steps, over: this.#over, keeps: this.#keeps, letGo: this.#letGo };
    this.#asks = [];
    this.#steps = [];
    this.#over = [];
    this.#keeps = [];
    this.#letGo = [];
    this.#port.postMessage(turn);
  }
}

const NO_METHODS: readonly string[] = [];
const BUSY: Refused = { kind: 'refused', why: 'busy', sentence: 'too many logins are pending' };
const UNAVAILABLE: Refused = { kind: 'refused', why: 'unavailable', sentence: 'the authentication thread does not respond' };
const BAD_METHOD: Refused = { kind: 'refused', why: 'bad-method', sentence: 'the authentication method is not supported' };

function refusingUnverified(sentence: string, done: (verdict: Verdict) => void): (verdict: Verdict) => void {
  return (verdict) => {
    const isRefused = verdict.kind === 'admitted' && isUnverified(verdict.identity);
    done(isRefused ? { kind: 'refused', why: 'not-authorized', sentence, isPublic: true } : verdict);
  };
}

/** RabbitMQ's clients default to `guest`, so the log must say why that name has stopped working. */
function explainingGuest(done: (verdict: Verdict) => void): (verdict: Verdict) => void {
  return (verdict) => {
    if (verdict.kind === 'admitted' || verdict.why !== 'bad-credentials') done(verdict);
    else
      done({ ...verdict, sentence: `${verdict.sentence}; the built-in guest is an anonymous client, which needs auth.anonymous = true` });
  };
}

/** What came in is in memory of the transport: only its own bytes go to the other thread. */
function ownCopy(facts: ConnectFacts): ConnectFacts {
  return facts.password === null ? facts : { ...facts, password: new Uint8Array(facts.password) };
}

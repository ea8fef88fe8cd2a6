import { createHmac, randomBytes } from 'node:crypto';
import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ConnectFacts, Identity } from '../ports.js';
import { EVERY_TENANT } from '../sources/checks-tenant.js';
import { type Grant, IGNORED, type Judgement, type Source, SourceFault, TooBusy } from '../sources/source.js';
import { BoundedMemory } from './bounded-memory.js';
import { Breaker } from './breaker.js';
import { Gate } from './gate.js';

/** What the settings say of every source alike. */
export interface SourceRules {
  readonly name: string;
  readonly listeners: readonly string[];
  readonly tenants: readonly string[];
  readonly timeout: number;
  readonly cache_ttl: number;
  readonly on_failure: 'deny' | 'ignore';
  readonly connections: number;
}

/** Since the thread started. Latencies are those of questions that the source answered, in milliseconds. */
export interface SourceCounters {
  success: number;
  failure: number;
  ignored: number;
  errors: number;
  timeouts: number;
  busy: number;
  fromMemory: number;
  rechecks: number;
  answered: number;
  latencyMsSum: number;
  latencyMsMax: number;
}

/** What went wrong last, in words. */
export interface SourceProblem {
  readonly why: string;
  readonly atMs: number;
}

export type Answer = Judgement | { readonly kind: 'failed' } | { readonly kind: 'busy' };

const WAITING_PER_CONNECTION = 64;
const REMEMBERED_MAX = 20_000;
/** Answers that are of no use are told once in that time. */
const FAULT_QUIET_MS = 60_000;
/** Characters of a name in the log. A token may stand in its place, and is worth nothing without its end. */
const SHOWN_NAME_MAX = 64;
const FAILED: Answer = { kind: 'failed' };
const BUSY: Answer = { kind: 'busy' };

/** The account that a question is about: a client without a user name is known by its client id. */
class Account {
  readonly tenant: string;
  readonly name: string;

  constructor(tenant: string, name: string) {
    this.tenant = tenant;
    this.name = name;
  }

  get key(): string {
    return `${this.tenant}\n${this.name}`;
  }
}

/** A source, and around it what protects it and its clients: its limits, its memory, its breaker and its counters. */
export class GuardedSource {
  readonly rules: SourceRules;
  readonly source: Source;
  readonly counters: SourceCounters = {
    ...{ success: 0, failure: 0, ignored: 0, errors: 0, timeouts: 0, busy: 0, fromMemory: 0, rechecks: 0 },
    ...{ answered: 0, latencyMsSum: 0, latencyMsMax: 0 },
  };
  /** Null: nothing ever did. */
  lastProblem: SourceProblem | null = null;
  /** The source itself verifies that a credential belongs to the tenant that the client names. */
  readonly #checksTenant: boolean;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #gate: Gate;
  readonly #breaker = new Breaker();
  readonly #memory: BoundedMemory<Judgement>;
  /** Questions under way: a client that asks the same waits for the same answer. */
  readonly #open = new Map<string, Promise<Answer>>();
  /** What clients show of themselves is remembered by an HMAC alone. */
  readonly #key = randomBytes(32);
  /** Ends a wait for an answer. */
  readonly #waits = new Set<(why: Error) => void>();
  #faultQuietUntilMs = 0;
  #isClosed = false;

  constructor(rules: SourceRules, source: Source, clock: Clock, log: Logger, checksTenant = false) {
    this.#checksTenant = checksTenant;
    this.rules = rules;
    this.source = source;
    this.#clock = clock;
    this.#log = log;
    this.#gate = new Gate(rules.connections, rules.connections * WAITING_PER_CONNECTION);
    this.#memory = new BoundedMemory(REMEMBERED_MAX, () => clock.monotonicMs());
  }

  /** It did not answer, and is spared for a while. */
  get isDown(): boolean {
    return this.#breaker.isOpen;
  }

  /** Questions that wait for its answer. */
  get pending(): number {
    return this.#waits.size;
  }

  /** Asks the source itself, whatever is remembered, and even if it is spared for now. Rejects with what went wrong. */
  consult(facts: ConnectFacts): Promise<Judgement> {
    return this.#inTime(facts.address, () => this.source.judge(facts));
  }

  /** Never rejects. */
  judge(facts: ConnectFacts): Promise<Answer> {
    const { listeners } = this.rules;
    if (listeners.length > 0 && !listeners.includes(facts.listener)) return Promise.resolve(IGNORED);
    if (!this.#servesTenant(facts)) return Promise.resolve(IGNORED);
    const parts = this.source.memoryKeyOf(facts);
    const account = new Account(facts.tenant, facts.userName ?? facts.clientId);
    if (parts === null) return this.#ask(facts.address, account, () => this.source.judge(facts));
    const key = this.#keyOf(parts);
    const known = this.#memory.get(key);
    if (known !== undefined) {
      this.counters.fromMemory += 1;
      return Promise.resolve(known);
    }
    const open = this.#open.get(key);
    if (open !== undefined) return open;
    const answer = this.#ask(facts.address, account, () => this.source.judge(facts)).then((given) => {
      this.#open.delete(key);
      if (given.kind !== 'failed' && given.kind !== 'busy' && this.rules.cache_ttl > 0) this.#memory.set(key, given, this.#lifeOf(given));
      return given;
    });
    this.#open.set(key, answer);
    return answer;
  }

  /** What the source gives a client that it let in, now. null: the account is gone. undefined: it cannot be said now. */
  async recheck(identity: Identity): Promise<Grant | null | undefined> {
    const { recheck } = this.source;
    if (recheck === null) return undefined;
    this.counters.rechecks += 1;
    let given: Grant | null | undefined;
    await this.#ask('', new Account(identity.tenant, identity.user), async () => {
      given = await recheck.ask(identity);
      return IGNORED;
    });
    return given;
  }

  /** Nothing that it said before counts any more. */
  forget(): void {
    this.#memory.clear();
  }

  /** Pending and later questions are told that it is busy: the client comes again, to the sources that there are then. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const end of this.#waits) end(new TooBusy('the source was closed'));
    await this.source.close();
  }

  /** Without a list of tenants, a source that cannot tell tenants apart serves only the tenant of the client's origin. */
  #servesTenant({ tenant, namesOtherTenant }: ConnectFacts): boolean {
    const { tenants } = this.rules;
    if (tenants.length > 0) return tenants.includes(tenant) || tenants.includes(EVERY_TENANT);
    return namesOtherTenant !== true || this.#checksTenant;
  }

  async #ask(address: string, account: Account, question: () => Promise<Judgement>): Promise<Answer> {
    if (this.#isClosed) return BUSY;
    if (!this.#breaker.allows(this.#clock.monotonicMs(), account.key)) return FAILED;
    const startedMs = this.#clock.monotonicMs();
    try {
      const answer = await this.#inTime(address, question);
      this.#breaker.onSuccess();
      this.#count(this.#clock.monotonicMs() - startedMs);
      return answer;
    } catch (error) {
      if (error instanceof TooBusy) {
        this.counters.busy += 1;
        this.#breaker.onBusy(account.key);
        return BUSY;
      }
      if (error instanceof SourceFault) this.#onFault(error, account);
      else this.#onFailure(error, account);
      return FAILED;
    }
  }

  /** What comes late is of no use any more, but keeps its place until it is there: a source that hangs is not asked by more than its limit. */
  async #inTime(address: string, question: () => Promise<Judgement>): Promise<Judgement> {
    const { timeout } = this.rules;
    let state: 'waiting' | 'asked' | 'late' = 'waiting';
    let timer: NodeJS.Timeout | undefined;
    let end: (why: Error) => void = () => {};
    const late = new Promise<never>((_, reject) => {
      end = (why) => {
        state = 'late';
        reject(why);
      };
      timer = setTimeout(() => {
        const wasAsked = state === 'asked';
        if (wasAsked) this.counters.timeouts += 1;
        end(wasAsked ? new Error(`no answer within ${timeout} ms`) : new TooBusy('too many requests are pending'));
      }, timeout);
    });
    this.#waits.add(end);
    const asked = this.#gate.run({ address }, () => {
      if (state === 'late') return Promise.resolve(IGNORED);
      state = 'asked';
      return question();
    });
    asked.catch(() => {}); // A failure after the deadline is ignored; one before it is told by the race.
    try {
      return await Promise.race([asked, late]);
    } finally {
      clearTimeout(timer);
      this.#waits.delete(end);
    }
  }

  /** One account is at fault, or what one client says: one known bad name could otherwise shut out every client. */
  #onFault({ message: why }: SourceFault, { tenant, name }: Account): void {
    this.counters.errors += 1;
    this.lastProblem = { why, atMs: this.#clock.nowMs() };
    this.#breaker.onSuccess();
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#faultQuietUntilMs) return;
    this.#faultQuietUntilMs = nowMs + FAULT_QUIET_MS;
    this.#log.error('auth.source-fault', 'an authentication source returned an invalid response', {
      ...{ source: this.rules.name, tenant, user: name.slice(0, SHOWN_NAME_MAX), why },
    });
  }

  #onFailure(error: unknown, { key }: Account): void {
    this.counters.errors += 1;
    const { name: source } = this.rules;
    const why = describeError(error);
    this.lastProblem = { why, atMs: this.#clock.nowMs() };
    if (this.#breaker.onFailure(this.#clock.monotonicMs(), key))
      this.#log.error('auth.source-down', 'an authentication source does not answer; requests to it are paused', { source, why });
    else this.#log.debug('auth.source-failed', 'an authentication source failed', { source, why });
  }

  #count(ms: number): void {
    const { counters } = this;
    counters.answered += 1;
    counters.latencyMsSum += ms;
    if (ms > counters.latencyMsMax) counters.latencyMsMax = ms;
  }

  /** No longer than the credentials last. */
  #lifeOf(judgement: Judgement): number {
    const expiresAtMs = judgement.kind === 'allowed' ? judgement.grant.expiresAtMs : 0;
    return expiresAtMs === 0 ? this.rules.cache_ttl : Math.min(this.rules.cache_ttl, expiresAtMs - this.#clock.nowMs());
  }

  #keyOf(parts: readonly (string | Uint8Array)[]): string {
    const hmac = createHmac('sha256', this.#key);
    for (const part of parts) hmac.update(`${part.length}:`).update(part); // With lengths, so that no two lists read alike.
    return hmac.digest('base64');
  }
}

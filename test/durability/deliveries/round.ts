import type { Stage } from '../../simulation/broker/clients/stage.js';
import { Actor } from '../../simulation/broker/scheduler.js';
import { balance, type Drops, type LedgerFinding } from './balance.js';
import { Account, type Entry, NEVER } from './book.js';
import type { Limits } from './limits.js';
import type { Operator, StreamOptions } from './operator.js';

export const BACK_OFF_MS = 50;
/** A receiver has got all that it will get when nothing is overdue and nothing has arrived for this time. */
const QUIET_MS = 500;
/** All scenes end within this multiple of the patience. */
const PATIENCES_MAX = 10;

export interface RoundParts {
  readonly stage: Stage;
  readonly limits: Limits;
  readonly operator: Operator;
  /** Makes the names of clients, topics and queues differ from those of earlier rounds. */
  readonly number: number;
  /** The longest wait for a delivery or a count that is due. */
  readonly patienceMs: number;
  /** Sums the counters of all processes since the first start. */
  readonly readDrops: () => Promise<Drops>;
  /** Whether the sums include what a killed process counted in its last moment. */
  readonly readsKilledCounters: boolean;
}

/** Sends messages, and notes the acknowledgements that it gets. */
export type Send = (entries: readonly Entry[]) => Promise<void>;
export type Scene = (part: Part) => Promise<void>;

export interface Publisher {
  readonly send: Send;
  readonly close: () => void;
}

/** Plays scenes side by side, and then balances their accounts against the drops that the broker has counted meanwhile. */
export class Round {
  readonly parts: RoundParts;
  readonly accounts: Account[] = [];
  /** What scenes have found by themselves. */
  readonly reports: LedgerFinding[] = [];
  /** `subscribing`: scenes prepare their receivers. `faults`: they publish, and the caller disturbs the broker. `calm`: they finish. */
  phase: 'subscribing' | 'faults' | 'calm' = 'subscribing';
  /** The caller sets this before it kills or restarts a shard or a process. */
  hasCrashed = false;
  /** The caller sets this before any fault, also a crash. */
  hasFaults = false;
  readonly #actor: Actor;
  readonly #playing = new Set<Part>();
  #dropsBefore: Drops = new Map();

  constructor(parts: RoundParts) {
    this.parts = parts;
    this.#actor = new Actor(parts.stage.scheduler, 'ledger');
  }

  /** Starts the scenes, and returns when all their receivers have subscribed. */
  async begin(scenes: readonly (readonly [name: string, scene: Scene])[]): Promise<void> {
    this.#dropsBefore = await this.parts.readDrops();
    for (const [name, scene] of scenes) {
      const part = new Part(this, `${name}-${this.parts.number}`);
      this.#playing.add(part);
      scene(part).then(
        () => this.#playing.delete(part),
        (error: unknown) => part.actor.fail(error),
      );
    }
    await this.#waitFor(() => [...this.#playing].every(({ isReady }) => isReady));
    this.phase = 'faults';
  }

  /** The caller causes no more faults. */
  async finish(): Promise<LedgerFinding[]> {
    const { stage, patienceMs, readDrops, readsKilledCounters } = this.parts;
    // The broker and its clients need a moment to notice a crash that has just happened.
    if (this.hasCrashed) await this.#actor.sleep(BACK_OFF_MS);
    await this.#waitFor(() => stage.machine.isHealthy);
    this.phase = 'calm';
    await this.#waitFor(() => this.#playing.size === 0);
    if (this.#playing.size > 0) return [...this.#playing].map(({ name }) => ({ kind: 'stuck', text: `${name} does not end` }));
    const { hasCrashed, hasFaults } = this;
    // The last sessions have just ended, and the broker may still be counting what waited for them.
    for (const untilMs = this.#actor.nowMs + patienceMs; ;) {
      await this.#actor.sleep(QUIET_MS);
      const drops = new Map([...(await readDrops())].map(([reason, count]) => [reason, count - (this.#dropsBefore.get(reason) ?? 0)]));
      const findings = balance(this.accounts, {
        drops,
        mayBeHigh: hasCrashed,
        mayDoubt: hasFaults,
        mayBeLow: hasCrashed && !readsKilledCounters,
      });
      if (this.#actor.nowMs >= untilMs || !findings.some(({ kind }) => kind.startsWith('uncounted'))) return [...this.reports, ...findings];
    }
  }

  async #waitFor(isDone: () => boolean): Promise<void> {
    const untilMs = this.#actor.nowMs + PATIENCES_MAX * this.parts.patienceMs;
    while (!isDone() && this.#actor.nowMs < untilMs) await this.#actor.sleep(BACK_OFF_MS);
  }
}

/** One scene's share of a round: its name, its clock and random numbers, and the steps that all scenes have in common. */
export class Part {
  readonly round: Round;
  readonly name: string;
  readonly stage: Stage;
  readonly limits: Limits;
  readonly operator: Operator;
  readonly actor: Actor;
  isReady = false;

  constructor(round: Round, name: string) {
    this.round = round;
    this.name = name;
    this.stage = round.parts.stage;
    this.limits = round.parts.limits;
    this.operator = round.parts.operator;
    this.actor = new Actor(this.stage.scheduler, name);
  }

  pick<const Item>(items: readonly Item[]): Item {
    return items[this.actor.random.below(items.length)];
  }

  open(kind: string, name: string = this.name): Account {
    const account = new Account(kind, name);
    this.round.accounts.push(account);
    return account;
  }

  /** Notes a broken promise that no account shows. */
  report(kind: string, text: string): void {
    this.round.reports.push({ kind, text: `${this.name}: ${text}` });
  }

  async putStream(name: string, options: StreamOptions): Promise<void> {
    if (!(await this.operator.putStream(name, options))) throw new Error(`the broker refuses the stream ${name}`);
  }

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.actor.sleep(BACK_OFF_MS);
  }

  /** Waits until the receivers of all scenes have subscribed. */
  ready(): Promise<void> {
    this.isReady = true;
    return this.until(() => this.round.phase !== 'subscribing');
  }

  calm(): Promise<void> {
    return this.until(() => this.round.phase === 'calm');
  }

  /** Sends `count` messages in batches. After a failure it waits for the broker, so that an outage does not use up the messages. */
  async publish(account: Account, send: Send, count: number, batch: number, pauseMs: number): Promise<void> {
    for (let left = count; left > 0; left -= batch) {
      const entries = Array.from({ length: Math.min(left, batch) }, () => account.add(this.actor.nowMs));
      await send(entries);
      const hasFailed = entries.some(({ acknowledgedMs }) => acknowledgedMs === NEVER);
      await this.actor.sleep(hasFailed ? BACK_OFF_MS : pauseMs);
      if (hasFailed) await this.until(() => this.stage.machine.isHealthy);
    }
  }

  /** Sends a last message for which no excuse holds, so that the receiver reads past all that it has lost, and waits for the receiver. */
  async drain(account: Account, send: Send): Promise<void> {
    const { entries, excuseOf } = account;
    const earlier = new Set(entries);
    account.excuseOf = (entry) => (earlier.has(entry) ? excuseOf(entry) : []);
    do await this.publish(account, send, 1, 1, 0);
    while (entries.at(-1)?.acknowledgedMs === NEVER);
    for (let taken = -1, sinceMs = 0; ; await this.actor.sleep(2 * BACK_OFF_MS)) {
      if (account.takes > taken) [taken, sinceMs] = [account.takes, this.actor.nowMs];
      const quietMs = this.actor.nowMs - sinceMs;
      if (quietMs >= this.round.parts.patienceMs || (quietMs >= QUIET_MS && account.overdue.length === 0)) return;
    }
  }
}

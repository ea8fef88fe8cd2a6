import { Sessions } from '../../../src/admin/http/sessions.js';
import type { Accounts, AdminAccess, Grant, HealthCheck, Listening } from '../../../src/admin/ports.js';
import type { AnyQuestion } from '../../../src/admin/questions/question.js';
import { type Clock, ManualClock } from '../../../src/base/clock.js';
import { BrokerError } from '../../../src/base/errors.js';
import { QUESTIONS } from '../../../src/runtime/operations/operators/answers/all-answers.js';
import { ShardMetrics } from '../../../src/telemetry/metrics/shard-metrics.js';

/** Nothing outlives the test. */
export function memorySessions(clock: Clock = new ManualClock()): Sessions {
  return new Sessions(clock, { read: () => null, write: () => {} });
}

/** A node that answers every question with what it was asked. */
export class StubAccess implements AdminAccess {
  readonly version = '1.2.3';
  isServing = true;
  readonly shards: readonly ShardMetrics[] = [new ShardMetrics(), new ShardMetrics()];
  stopRisk: string | null = null;
  readonly journal = { name: 'journal', isWell: true, sentence: 'publishes are stored', isNeeded: true };
  readonly metadata = { name: 'metadata', isWell: true, sentence: 'node 1 leads', isNeeded: false };
  readonly events = {
    listen: async (): Promise<Listening> => ({ id: 'r-1', begin: () => {}, close: () => {} }),
  };
  drops = 0;
  /** Of links that were not used yet. */
  readonly keys: Set<string> = new Set();
  /** What the audit log hears of them. */
  readonly signIns: string[] = [];
  /** Operators; each has his name as password, and a token of his name. */
  readonly grants: Map<string, Grant> = new Map();
  readonly accounts: Accounts = {
    operator: (name) => this.grants.get(name) ?? null,
    token: (name) => this.grants.get(name) ?? null,
    tokenOf: (secret) => this.grants.get(secret) ?? null,
    signIn: async (name, password) => {
      const grant = this.grants.get(name);
      if (grant === undefined || password !== name) throw new BrokerError('RMQ-1032', '(name or password is wrong)');
      return grant;
    },
  };
  /** Who asked last. */
  by = '';
  answer: (question: string, ask: unknown) => Promise<object> = (question, ask) => Promise.resolve({ question, ask });

  riskOfStopping(): string | null {
    return this.stopRisk;
  }

  checks(): readonly HealthCheck[] {
    return [this.journal, this.metadata];
  }

  shardMetrics(): readonly ShardMetrics[] {
    return this.shards;
  }

  transportDrops(): number {
    return this.drops;
  }

  questions(): Promise<readonly AnyQuestion[]> {
    return Promise.resolve(QUESTIONS);
  }

  noteSignIn(by: string, error: string | null): void {
    this.signIns.push(error === null ? by : `${by}: ${error}`);
  }

  takeKey(key: string): boolean {
    return this.keys.delete(key);
  }

  nodeSamples(): [] {
    return [];
  }

  async groupSamples(): Promise<[]> {
    return [];
  }

  ask(question: string, ask: unknown, by: string): Promise<object> {
    this.by = by;
    return this.answer(question, ask);
  }
}

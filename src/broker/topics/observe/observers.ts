import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import { RateLimitedLog } from '../../../base/rate-limited-log.js';
import type { Transport } from '../../../transport/ports.js';
import type { StoredRun } from '../messages/stored-run.js';
import { CommitTimes } from '../publish/commit-times.js';
import { ConnectionRates } from './connection-rates.js';
import type { Follows } from './follows.js';
import { InvalidPayloads } from './invalid-payloads.js';
import type { LiveEvents } from './live-events.js';
import { RecentEvents } from './recent-events.js';
import { RefusedTopics } from './refused-topics.js';
import { type SlowSettings, SlowSubscriptions } from './slow-subscriptions.js';
import { TurnedAwayClients } from './turned-away.js';

/** What `$SYS` says now, by topic. */
export type CurrentValues = ReadonlyMap<string, StoredRun>;

interface ObserverParts {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Logger;
  readonly slow: SlowSettings | null;
}

/** What a shard records for its operators. No delivery depends on it. */
export class Observers {
  readonly recentEvents: RecentEvents = new RecentEvents();
  readonly turnedAway: TurnedAwayClients = new TurnedAwayClients();
  readonly refusedTopics: RefusedTopics = new RefusedTopics();
  /** The fan-outs that have withheld messages, and have not yet counted them for each session (routes/fan-outs.ts). */
  readonly withholding: Set<{ settle(): void }> = new Set();
  readonly invalidPayloads: InvalidPayloads = new InvalidPayloads();
  readonly commitTimes: CommitTimes = new CommitTimes();
  readonly rates: ConnectionRates;
  /** Names the rule that a refused client lacks, because most of Kafka's responses have no room for a message. */
  readonly ruleAdvice: RateLimitedLog;
  /** Null unless the times of deliveries are measured. */
  slow: SlowSubscriptions | null;
  /** Null unless a message is followed. */
  follows: Follows | null = null;
  /** Null unless an operator listens to events of clients, or to messages. */
  live: LiveEvents | null = null;
  currentValues: CurrentValues = new Map();

  constructor({ transport, clock, log, slow }: ObserverParts) {
    this.rates = new ConnectionRates(transport);
    this.ruleAdvice = new RateLimitedLog(log, clock, { lines: 5, periodMs: 10_000 });
    this.slow = slow === null ? null : new SlowSubscriptions(slow);
  }

  /** Brings the sessions' counts of withheld messages up to date. */
  settleWithheld(): void {
    if (this.withholding.size > 0) for (const fanOut of this.withholding) fanOut.settle();
  }
}

import type { Clock } from '../../../base/clock.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import type { SleepingSessions } from '../homes/ports.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { matchesAtMost } from './filter-overlap.js';
import { SURVEY, type SurveyedSession, type SurveyFinding } from './requests.js';

/*
  How much the logs have for sessions that do not take it now, and since when: so that operators see who is behind. Nobody is told that while it
  happens; the log groups are asked when somebody wants a list, for 64 sessions at a time, each batch in a turn for work that can wait.
*/

const SESSIONS_MAX = 64;
/** Sessions that are looked at for those. */
const LOOKS_MAX = 1000;
/** A survey that took long is good for so many times that time, and nobody waits for the next one. */
const FRESH_TIMES = 20;
const QUICK_MS = 100;

/** A leader that has not answered by then is left out. */
const ANSWER_MS_MAX = 1000;
/** A list that has waited this long for a survey uses what is known by then. */
const WAIT_MS_MAX = 1500;

/** What it needs of its shard. */
export interface SurveyHost {
  readonly clock: Clock;
  readonly sessions: ReadonlyMap<string, Session>;
  readonly homes: { readonly sleeping: Pick<SleepingSessions, 'keys' | 'sleepOf'> };
  readonly peers: Pick<GroupRequests, 'ask' | 'forget' | 'byLeader'>;
  later(run: () => void): void;
}

/** What the last survey found for a sleeping session. */
export interface SleepingBacklog {
  readonly waiting: number;
  readonly oldestMs: number;
  /** `waiting` counts a message once for each matching filter. This is the largest number of filters that can match one topic. */
  readonly countedAtMost: number;
}

interface Surveyed {
  readonly durable: DurableSession;
  /** The key of a sleeping session, or null for a session in memory. */
  readonly sleepingKey: string | null;
}

/** The sessions that the groups are asked about now. */
interface Batch {
  readonly sessions: readonly Surveyed[];
  readonly tickets: number[];
  /** How many leaders have yet to answer. */
  awaited: number;
  readonly askedMs: number;
  readonly waiting: number[];
  readonly oldestMs: number[];
}

/** On the shard that has the sessions. */
export class BacklogSurvey {
  #batch: Batch | null = null;
  #left: Iterator<Surveyed | null> | null = null;
  #beganMs = 0;
  #endedMs = Number.NEGATIVE_INFINITY;
  #freshMs = 0;
  readonly #waiters: (() => void)[] = [];
  /** Only sessions for which something waits have an entry. */
  readonly #sleeping = new Map<string, SleepingBacklog>();
  readonly #readSleeping: (key: string) => DurableSession | null;

  constructor(readSleeping: (key: string) => DurableSession | null) {
    this.#readSleeping = readSleeping;
  }

  ofSleeping(key: string): SleepingBacklog | undefined {
    return this.#sleeping.get(key);
  }

  /** The session has woken. */
  forget(key: string): void {
    this.#sleeping.delete(key);
  }

  /** What durable sessions say of their backlog is known when this resolves; where there are many, as of some time ago. */
  async known(host: SurveyHost): Promise<void> {
    const nowMs = host.clock.monotonicMs();
    if (this.#left === null && this.#batch === null && nowMs - this.#endedMs >= this.#freshMs) {
      this.#beganMs = nowMs;
      this.#left = this.#candidates(host);
      host.later(() => this.#step(host));
    }
    const isUnderWay = this.#left !== null || this.#batch !== null;
    if (isUnderWay && nowMs - this.#beganMs < WAIT_MS_MAX && (this.#endedMs === Number.NEGATIVE_INFINITY || this.#freshMs === 0))
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  onTick(host: SurveyHost): void {
    if (this.#waiters.length > 0 && host.clock.monotonicMs() - this.#beganMs >= WAIT_MS_MAX) this.#releaseWaiters();
    const batch = this.#batch;
    if (batch === null || host.clock.monotonicMs() - batch.askedMs < ANSWER_MS_MAX) return;
    for (const ticket of batch.tickets) host.peers.forget(ticket);
    batch.awaited = 0;
    this.#maybeNext(host, batch);
  }

  /** Yields null for each session that needs no survey. */
  *#candidates({ sessions, homes }: SurveyHost): Iterator<Surveyed | null> {
    for (const { durable } of sessions.values()) {
      const isBehind = durable !== null && !durable.isLive && durable.filters.size > 0;
      if (durable !== null && !isBehind) durable.noteSurvey(0, 0);
      yield isBehind ? { durable, sleepingKey: null } : null;
    }
    for (const key of homes.sleeping.keys()) {
      const durable = homes.sleeping.sleepOf(key)?.keptFilters === 0 ? null : this.#readSleeping(key);
      yield durable && { durable, sleepingKey: key };
    }
  }

  #step(host: SurveyHost): void {
    const sessions: Surveyed[] = [];
    for (let looks = 0; looks < LOOKS_MAX && sessions.length < SESSIONS_MAX; looks += 1) {
      const next = this.#left?.next();
      if (next === undefined || next.done === true) {
        this.#left = null;
        break;
      }
      if (next.value !== null) sessions.push(next.value);
    }
    this.#ask(host, sessions);
  }

  #ask(host: SurveyHost, sessions: readonly Surveyed[]): void {
    const filters = sessions.map(({ durable }) => durable.positions());
    const places = sessions.flatMap(({ durable: { cursors } }, at) => cursors.behind().map(([group, next]) => ({ at, group, next })));
    const byLeader = host.peers.byLeader(places, ({ group }) => group);
    const batch: Batch = {
      sessions,
      tickets: [],
      awaited: byLeader.length,
      askedMs: host.clock.monotonicMs(),
      waiting: sessions.map(() => 0),
      oldestMs: sessions.map(() => Number.POSITIVE_INFINITY),
    };
    this.#batch = batch;
    if (batch.awaited === 0) this.#maybeNext(host, batch);
    for (const ofLeader of byLeader) {
      const positions = new Map<number, (readonly [GroupId, Sequence])[]>();
      for (const { at, group, next } of ofLeader)
        if (positions.get(at)?.push([group, next]) === undefined) positions.set(at, [[group, next]]);
      const request = [...positions].map(([at, from]): SurveyedSession => [at, filters[at], from]);
      // If a lead ends, what its groups have is not known this time.
      batch.tickets.push(host.peers.ask(SURVEY, ofLeader[0].group, request, (found) => this.#onAnswer(host, batch, found ?? [])));
    }
  }

  #onAnswer(host: SurveyHost, batch: Batch, found: readonly SurveyFinding[]): void {
    for (const [at, waiting, oldestMs] of found) {
      batch.waiting[at] += waiting;
      batch.oldestMs[at] = Math.min(batch.oldestMs[at], oldestMs);
    }
    batch.awaited -= 1;
    this.#maybeNext(host, batch);
  }

  #maybeNext(host: SurveyHost, { sessions, awaited, waiting, oldestMs }: Batch): void {
    if (awaited > 0) return;
    this.#batch = null;
    for (const [at, { durable, sleepingKey }] of sessions.entries()) {
      durable.noteSurvey(waiting[at], oldestMs[at]);
      if (sleepingKey !== null) this.#noteSleeping(host, sleepingKey, durable);
    }
    if (this.#left !== null) {
      host.later(() => this.#step(host));
      return;
    }
    this.#endedMs = host.clock.monotonicMs();
    const tookMs = this.#endedMs - this.#beganMs;
    this.#freshMs = tookMs < QUICK_MS ? 0 : tookMs * FRESH_TIMES;
    this.#releaseWaiters();
  }

  #noteSleeping({ homes }: SurveyHost, key: string, { waitingInLogs: waiting, oldestInLogsMs: oldestMs, filters }: DurableSession): void {
    if (waiting === 0 || homes.sleeping.sleepOf(key) === null) this.#sleeping.delete(key);
    else this.#sleeping.set(key, { waiting, oldestMs, countedAtMost: matchesAtMost([...filters.keys()]) });
  }

  #releaseWaiters(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}

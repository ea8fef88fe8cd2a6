import type { Clock } from '../../../base/clock.js';
import { ONE_STEP, runTask, type Task, wait } from '../../../base/task.js';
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

/** Sessions that the groups are asked about now. */
interface Batch {
  readonly sessions: readonly Surveyed[];
  readonly tickets: number[];
  /** How many leaders have yet to answer. */
  awaited: number;
  readonly askedMs: number;
  readonly waiting: number[];
  readonly oldestMs: number[];
  readonly done: () => void;
}

/** On the shard that has the sessions. */
export class BacklogSurvey {
  readonly #batches = new Set<Batch>();
  #isUnderWay = false;
  #beganMs = 0;
  /** When the last complete survey began. */
  #knownSinceMs: number | null = null;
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
    if (!this.#isUnderWay && nowMs - this.#endedMs >= this.#freshMs) {
      this.#beganMs = nowMs;
      this.#isUnderWay = true;
      const all = this.#survey(host, keysOf(host));
      host.later(() => runTask(host, all, ONE_STEP, () => this.#onEnded(host)));
    }
    if (this.#isUnderWay && nowMs - this.#beganMs < WAIT_MS_MAX && (this.#endedMs === Number.NEGATIVE_INFINITY || this.#freshMs === 0))
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  /** Surveys these sessions now. */
  refresh(host: SurveyHost, keys: readonly string[]): Promise<void> {
    return new Promise((resolve) => host.later(() => runTask(host, this.#survey(host, keys), ONE_STEP, resolve)));
  }

  /** The age of the oldest figures, in milliseconds. It is null until the first survey is complete. */
  ageMs({ clock }: SurveyHost): number | null {
    return this.#knownSinceMs === null ? null : Math.round(clock.monotonicMs() - this.#knownSinceMs);
  }

  onTick(host: SurveyHost): void {
    if (this.#waiters.length > 0 && host.clock.monotonicMs() - this.#beganMs >= WAIT_MS_MAX) this.#releaseWaiters();
    for (const batch of [...this.#batches]) {
      if (host.clock.monotonicMs() - batch.askedMs < ANSWER_MS_MAX) return;
      for (const ticket of batch.tickets) host.peers.forget(ticket);
      this.#finish(host, batch);
    }
  }

  *#survey(host: SurveyHost, keys: Iterable<string>): Task {
    let sessions: Surveyed[] = [];
    let looks = 0;
    for (const key of keys) {
      const candidate = this.#candidate(host, key);
      if (candidate !== null) sessions.push(candidate);
      looks += 1;
      if (looks < LOOKS_MAX && sessions.length < SESSIONS_MAX) continue;
      yield* wait((resume) => this.#ask(host, sessions, resume));
      sessions = [];
      looks = 0;
      yield;
    }
    yield* wait((resume) => this.#ask(host, sessions, resume));
  }

  /** Returns null if the session needs no survey. */
  #candidate({ sessions, homes }: SurveyHost, key: string): Surveyed | null {
    const awake = sessions.get(key)?.durable;
    if (awake === undefined) {
      const durable = homes.sleeping.sleepOf(key)?.keptFilters === 0 ? null : this.#readSleeping(key);
      return durable && { durable, sleepingKey: key };
    }
    if (awake !== null && !awake.isLive && awake.filters.size > 0) return { durable: awake, sleepingKey: null };
    awake?.noteSurvey(0, 0);
    return null;
  }

  #ask(host: SurveyHost, sessions: readonly Surveyed[], done: () => void): void {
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
      done,
    };
    this.#batches.add(batch);
    if (batch.awaited === 0) this.#finish(host, batch);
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
    if (batch.awaited === 0) this.#finish(host, batch);
  }

  #finish(host: SurveyHost, batch: Batch): void {
    const { sessions, waiting, oldestMs } = batch;
    this.#batches.delete(batch);
    for (const [at, { durable, sleepingKey }] of sessions.entries()) {
      durable.noteSurvey(waiting[at], oldestMs[at]);
      if (sleepingKey !== null) this.#noteSleeping(host, sleepingKey, durable);
    }
    batch.done();
  }

  #onEnded(host: SurveyHost): void {
    this.#isUnderWay = false;
    this.#knownSinceMs = this.#beganMs;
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

function* keysOf({ sessions, homes }: SurveyHost): Iterable<string> {
  yield* sessions.keys();
  yield* homes.sleeping.keys();
}

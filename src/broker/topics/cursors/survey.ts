import type { Clock } from '../../../base/clock.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import type { DurableSession } from '../sessions/durable-session.js';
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

/** What it needs of its shard. */
export interface SurveyHost {
  readonly clock: Clock;
  readonly sessions: ReadonlyMap<string, Session>;
  readonly peers: Pick<GroupRequests, 'ask' | 'forget' | 'byLeader'>;
  later(run: () => void): void;
}

/** The sessions that the groups are asked about now. */
interface Batch {
  readonly sessions: readonly DurableSession[];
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
  #left: IterableIterator<Session> | null = null;
  #beganMs = 0;
  #endedMs = Number.NEGATIVE_INFINITY;
  #freshMs = 0;
  readonly #waiters: (() => void)[] = [];

  /** What durable sessions say of their backlog is known when this resolves; where there are many, as of some time ago. */
  async known(host: SurveyHost): Promise<void> {
    const nowMs = host.clock.monotonicMs();
    if (this.#left === null && this.#batch === null && nowMs - this.#endedMs >= this.#freshMs) {
      this.#beganMs = nowMs;
      this.#left = host.sessions.values();
      host.later(() => this.#step(host));
    }
    const isUnderWay = this.#left !== null || this.#batch !== null;
    if (isUnderWay && (this.#endedMs === Number.NEGATIVE_INFINITY || this.#freshMs === 0))
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  onTick(host: SurveyHost): void {
    const batch = this.#batch;
    if (batch === null || host.clock.monotonicMs() - batch.askedMs < ANSWER_MS_MAX) return;
    for (const ticket of batch.tickets) host.peers.forget(ticket);
    batch.awaited = 0;
    this.#maybeNext(host, batch);
  }

  #step(host: SurveyHost): void {
    const sessions: DurableSession[] = [];
    for (let looks = 0; looks < LOOKS_MAX && sessions.length < SESSIONS_MAX; looks += 1) {
      const next = this.#left?.next();
      if (next === undefined || next.done === true) {
        this.#left = null;
        break;
      }
      const { durable } = next.value;
      if (durable === null) continue;
      if (durable.isLive || durable.filters.size === 0) durable.waitingInLogs = 0;
      else sessions.push(durable);
    }
    this.#ask(host, sessions);
  }

  #ask(host: SurveyHost, sessions: readonly DurableSession[]): void {
    const filters = sessions.map((durable) => durable.positions());
    const places = sessions.flatMap(({ cursors }, at) =>
      [...cursors.values()].filter(({ isLive }) => !isLive).map(({ group, next }) => ({ at, group, next })),
    );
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
      for (const { at, group, next } of ofLeader) positions.set(at, [...(positions.get(at) ?? []), [group, next]]);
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
    for (const [at, durable] of sessions.entries()) {
      durable.waitingInLogs = waiting[at];
      durable.oldestInLogsMs = oldestMs[at];
    }
    if (this.#left !== null) {
      host.later(() => this.#step(host));
      return;
    }
    this.#endedMs = host.clock.monotonicMs();
    const tookMs = this.#endedMs - this.#beganMs;
    this.#freshMs = tookMs < QUICK_MS ? 0 : tookMs * FRESH_TIMES;
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}

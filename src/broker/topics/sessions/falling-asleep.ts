import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { DEFAULT_PROTOCOL } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { GroupCursor } from '../cursors/group-cursor.js';
import { noteFlights, noteRecord } from '../cursors/turn.js';
import { SLOT_MS } from '../homes/sleepers.js';
import { dropCountOf } from '../observe/session-drops.js';
import { type DurableSession, UNPLACED } from './durable-session.js';
import { followAgain } from './follow.js';
import type { LateDepartures } from './late-departures.js';
import type { OfflineSessions } from './ports.js';
import { endSession } from './session-end.js';
import { flightsToStore } from './stored-flights.js';

/** While this many offline sessions wait for their time, further ones fall asleep at once. */
const WAITING_MAX = 1024;
const KEPT_AWAKE_MS = 5000;
/** The times after which a session is looked at again, if it waits for an answer, or for something that may never change. */
const BUSY_RETRY_MS = 100;
const HELD_RETRY_MS = 10_000;
const TURN_SESSIONS_MAX = 256;

export class FallingAsleep implements OfflineSessions {
  readonly #context: ShardContext;
  readonly #departures: LateDepartures;
  /** The sessions that are looked at next, and those that are later, by monotonic time. */
  readonly #due = new Set<Session>();
  readonly #later = new DeadlineHeap<Session>();
  /** The sessions among the later ones that could sleep now, and wait only in case their clients come back. */
  readonly #waiting = new Set<Session>();
  #isStopping = false;

  constructor(context: ShardContext, departures: LateDepartures) {
    this.#context = context;
    this.#departures = departures;
  }

  onLeft(session: Session): void {
    const context = this.#context;
    const isLate = !noteFlights(session) && this.#departures.maybeAdd(session, context.clock.monotonicMs());
    if (!isLate) noteRecord(context, session);
    // Acknowledged messages must not be delivered again after a crash.
    else if (session.durable?.isProgressDirty === true) context.holder.saves.noteChanged(session);
    context.holder.notePlace(session);
    this.add(session);
  }

  add(session: Session): void {
    if (session.durable === null || session.hasEnded) return;
    const { sleepAfterMs } = this.#context.limits;
    if (sleepAfterMs === 0 || this.#isStopping || this.#waiting.size >= WAITING_MAX) this.#due.add(session);
    else {
      this.#waiting.add(session);
      this.#postpone(session, sleepAfterMs);
    }
  }

  delete(session: Session): void {
    this.#due.delete(session);
    this.#waiting.delete(session);
    this.#later.delete(session);
    this.#departures.delete(session);
  }

  keepAwake(session: Session): void {
    if (session.durable !== null) session.durable.awakeUntilMs = this.#context.clock.monotonicMs() + KEPT_AWAKE_MS;
  }

  beginStop(): void {
    this.#isStopping = true;
    this.#departures.beginStop();
    for (const session of this.#waiting) this.#due.add(session);
  }

  get isIdle(): boolean {
    return this.#due.size === 0;
  }

  endTurn(): void {
    let left = TURN_SESSIONS_MAX;
    for (const session of this.#due) {
      if (left === 0) {
        this.#context.later(() => {}); // The end of that turn goes on.
        return;
      }
      left -= 1;
      this.#due.delete(session);
      if (session.durable !== null && session.state === 'offline' && session.holding !== null) this.#maybeSleep(session, session.durable);
    }
  }

  onTick(): void {
    this.#departures.saveDue(this.#context.clock.monotonicMs());
    this.#later.advance(this.#context.clock.monotonicMs(), (session) => {
      this.#waiting.delete(session);
      this.#due.add(session);
    });
  }

  #maybeSleep(session: Session, durable: DurableSession): void {
    const context = this.#context;
    const keptMs = durable.awakeUntilMs - context.clock.monotonicMs();
    if (keptMs > 0) this.#postpone(session, keptMs);
    else if (session.isBusy) this.#postpone(session, BUSY_RETRY_MS);
    else if (needsMemory(context, session, durable)) this.#postpone(session, HELD_RETRY_MS);
    else if (durable.placedRevision === UNPLACED) {
      this.#postpone(session, HELD_RETRY_MS);
      if (!context.peers.leaders.some((group) => context.peers.isDown(group))) followAgain(context, session, durable, () => {});
    } else putToSleep(context, session, durable);
  }

  #postpone(session: Session, afterMs: number): void {
    this.#later.set(session, this.#context.clock.monotonicMs() + afterMs);
  }
}

/** Whether the session has something that its rows cannot keep, or a task that needs it in memory. */
function needsMemory(context: ShardContext, session: Session, durable: DurableSession): boolean {
  const { holding } = session;
  if (session.protocol.name !== DEFAULT_PROTOCOL || !session.canSleep) return true;
  if (dueMsOf(session) - context.nowMs <= SLOT_MS || holding === null || context.peers.isDown(holding.home)) return true;
  const flights = [...flightsToStore(context, session), ...(durable.restored?.flights ?? [])];
  return flights.some(({ group, shared }) => group < 0 || shared !== undefined) || readsMemoryStream(context, durable);
}

/** A session that wakes gets only the floor of a cursor in a group in memory back (homes/home-filters.ts). */
function readsMemoryStream({ broker, journal }: ShardContext, durable: DurableSession): boolean {
  const { versions } = broker.filters;
  if (!versions.hasMemoryStreams) return false;
  const needsMore = ({ group, floor, length, stretches }: GroupCursor): boolean =>
    journal.isVolatile(group) && (length + stretches.length > 0 || durable.latestSince(group) > floor);
  return [...durable.filters.keys()].some((filter) => versions.mayBeInMemory(filter)) || durable.cursors.views().some(needsMore);
}

function dueMsOf({ pendingWill, pendingWillAtMs, endsAtMs }: Session): number {
  return pendingWill === null ? endsAtMs : Math.min(pendingWillAtMs, endsAtMs);
}

function putToSleep(context: ShardContext, session: Session, durable: DurableSession): void {
  durable.noteRecord();
  durable.noteProgress();
  context.holder.giveUp(session, 'leaves', {
    dueMs: dueMsOf(session),
    subscriptions: context.broker.subscriptionCountOf(session),
    keptFilters: durable.filters.size,
    drops: dropCountOf(session),
    placedRevision: durable.placedRevision,
    lastSeenMs: durable.lastSeenMs,
  });
  endSession(context, session);
}

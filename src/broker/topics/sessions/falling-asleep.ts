import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { DEFAULT_PROTOCOL } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { GroupCursor } from '../cursors/group-cursor.js';
import { SLOT_MS } from '../homes/sleepers.js';
import { dropCountOf } from '../observe/session-drops.js';
import { type DurableSession, UNPLACED } from './durable-session.js';
import { followAgain } from './follow.js';
import type { OfflineSessions } from './ports.js';
import { flightsToStore } from './stored-flights.js';
import { hasOpenSubscribes } from './subscribe.js';
import { dropCopy } from './take-over.js';

/** While this many offline sessions wait for their time, further ones fall asleep at once. */
const WAITING_MAX = 64;
const KEPT_AWAKE_MS = 5000;
/** The times after which a session is looked at again, if it waits for an answer, or for something that may never change. */
const BUSY_RETRY_MS = 100;
const HELD_RETRY_MS = 10_000;
const TURN_SESSIONS_MAX = 256;

export class FallingAsleep implements OfflineSessions {
  readonly #context: ShardContext;
  /** The sessions that are looked at next, and those that are later, by monotonic time. */
  readonly #due = new Set<Session>();
  readonly #later = new DeadlineHeap<Session>();
  /** The sessions among the later ones that could sleep now, and wait only in case their clients come back. */
  readonly #waiting = new Set<Session>();
  #isStopping = false;

  constructor(context: ShardContext) {
    this.#context = context;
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
  }

  keepAwake(session: Session): void {
    if (session.durable !== null) session.durable.awakeUntilMs = this.#context.clock.monotonicMs() + KEPT_AWAKE_MS;
  }

  beginStop(): void {
    this.#isStopping = true;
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
      if (session.durable !== null && session.connection === null && session.holding !== null) this.#maybeSleep(session, session.durable);
    }
  }

  onTick(): void {
    this.#later.advance(this.#context.clock.monotonicMs(), (session) => {
      this.#waiting.delete(session);
      this.#due.add(session);
    });
  }

  #maybeSleep(session: Session, durable: DurableSession): void {
    const context = this.#context;
    const keptMs = durable.awakeUntilMs - context.clock.monotonicMs();
    if (keptMs > 0) this.#postpone(session, keptMs);
    else if (session.whenArrived !== null || durable.following > 0 || hasOpenSubscribes(session)) this.#postpone(session, BUSY_RETRY_MS);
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
  const { queue, received, holding } = session;
  if (session.protocol.name !== DEFAULT_PROTOCOL || session.shares !== null || session.claimedFilters !== null) return true;
  if (queue?.isEmpty === false || session.retainedDelivery !== null || session.retainedReplays !== null) return true;
  if (session.pendingQos2 > 0 || (received?.count ?? 0) > 0) return true;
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
  return [...durable.filters.keys()].some((filter) => versions.mayBeInMemory(filter)) || [...durable.cursors.values()].some(needsMore);
}

function dueMsOf({ pendingWill, pendingWillAtMs, endsAtMs }: Session): number {
  return pendingWill === null ? endsAtMs : Math.min(pendingWillAtMs, endsAtMs);
}

function putToSleep(context: ShardContext, session: Session, durable: DurableSession): void {
  durable.isRecordDirty = true;
  durable.isProgressDirty = true;
  context.holder.giveUp(session, 'leaves', {
    dueMs: dueMsOf(session),
    subscriptions: context.broker.subscriptionsOf(session).length,
    keptFilters: durable.filters.size,
    drops: dropCountOf(session),
    placedRevision: durable.placedRevision,
  });
  dropCopy(context, session);
}

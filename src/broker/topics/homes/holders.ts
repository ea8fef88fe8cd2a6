import { isClusterFront } from '../../../base/shard-numbers.js';
import { eachInSteps, siftInSteps, type Task } from '../../../base/task.js';
import type { Call, Front, FrontRequests } from '../../core/peers/ports.js';
import type { TaskQueue } from '../../core/task-queue.js';
import { FrontTenures, INHERITED } from './front-tenures.js';
import type { HolderRow, HomeRows } from './home-rows.js';
import { REFUSED } from './ports.js';
import {
  type Claim,
  encodeWoken,
  type Grant,
  type Hold,
  RESTORE,
  REVOKE,
  type ReportedHold,
  type Restore,
  SURRENDER,
  type Woken,
} from './requests.js';

/** A holder that has not surrendered a session by then loses it. */
const SURRENDER_MS_MAX = 10_000;
/** A front of a cluster keeps its sessions for this long without a link. The wills of a dead node's clients are late by as much. */
const UNLINKED_MS_MAX = 2000;
/** Epochs follow the clock, so that a new leader does not repeat those that its predecessor had not stored. */
const EPOCHS_PER_MS = 1000;

const RESTORE_STEP = 16;

/** The sleeping sessions of the home. They have no holder, and are not restored until they are needed. */
export interface HomeSleep {
  has(key: string): boolean;
  /** Wakes the session if the claimant may simply go on with it. @returns null for any other claim, which needs a holder to judge it. */
  resume(claim: Claim): Woken | null;
  /** Wakes the session for a holder that gets it in this turn. */
  wake(key: string): Woken & Pick<Restore, 'isOver'>;
}

export interface HoldersParts {
  readonly rows: Pick<HomeRows, 'has' | 'read'>;
  readonly fronts: FrontRequests;
  readonly sleep: HomeSleep;
  /** Restores many sessions, a few in each turn. */
  readonly restores: Pick<TaskQueue, 'add'>;
  nowMs(): number;
  later(run: () => void): void;
  /** Calls back when no will of the session is on its way to its log, which may be at once. */
  whenWillsArrived(key: string, done: () => void): void;
}

interface Holder {
  readonly front: Front;
  readonly epoch: number;
  /** The tenure of the front in which it got the session, or last reported it. */
  tenure: number;
}

interface WaitingClaim {
  readonly claim: Claim;
  readonly call: Pick<Call<Grant | typeof REFUSED>, 'from' | 'isOpen' | 'answer'>;
}

interface Asked {
  readonly untilMs: number;
  readonly giveUp: () => void;
}

/**
 * Who holds the sessions of one home, and who is next. Claims of one key are served one after another. Like interest, this is knowledge about
 * living fronts and not a copy of rows, so it outlives a lost commit. A clean session without a will is known only here.
 */
export class Holders {
  readonly #parts: HoldersParts;
  /** Holders whose tenure is over stay here until `#restoreLost` reaches them, so lookups go through `#holderOf`. */
  readonly #holders = new Map<string, Holder>();
  readonly #tenures = new FrontTenures();
  /** The fronts that the stored rows name, and the sessions whose rows name none. */
  readonly #inheritedFronts = new Set<Front>();
  readonly #unheld: string[] = [];
  /** The first claim of each list is being served. */
  readonly #claims = new Map<string, WaitingClaim[]>();
  /** Their rows stay on the disk until their client opens a new persistent session. */
  readonly #unreadable = new Set<string>();
  /** Unanswered surrenders, oldest first. */
  readonly #asked = new Set<Asked>();
  /** The times at which fronts without a link lose their sessions. */
  readonly #unlinkedUntilMs = new Map<Front, number>();
  /** While this leader awaits the reports of the fronts: the stored epoch of each key, or infinity if it has been claimed since. */
  #latestEpochs: Map<string, number> | null = new Map();
  #startedMs: number | null = null;
  #epoch = 0;

  constructor(parts: HoldersParts) {
    this.#parts = parts;
  }

  /** Notes a stored session that does not sleep, with its last holder. All of them come before `start`. */
  inherit(key: string, holder: HolderRow | null): void {
    if (holder === null) {
      this.#unheld.push(key);
      return;
    }
    const [front, epoch] = holder;
    this.#epoch = Math.max(this.#epoch, epoch);
    this.#inheritedFronts.add(front);
    this.#latestEpochs?.set(key, epoch);
    this.#holders.set(key, { front, epoch, tenure: INHERITED });
  }

  /**
   * The lead begins. Sessions whose holder cannot be alive are restored.
   * @param mayBeAlive whether a front may have outlived the previous leader.
   */
  start(mayBeAlive: (front: Front) => boolean): void {
    const { restores, nowMs } = this.#parts;
    this.#startedMs = nowMs();
    const dead = [...this.#inheritedFronts].filter((front) => !mayBeAlive(front) && !this.#maybeAwait(front));
    for (const front of dead) this.#tenures.endEarlier(front);
    if (dead.length > 0) restores.add(this.#restoreLost());
    if (this.#unheld.length > 0) restores.add(eachInSteps(this.#unheld.splice(0), RESTORE_STEP, (key) => this.#restore(key)));
  }

  /** Restores a stored session that has no holder, even if it sleeps. */
  wake(key: string): void {
    const { rows, fronts, sleep } = this.#parts;
    if (this.#holderOf(key) !== undefined || this.#unreadable.has(key)) return;
    const stored = sleep.has(key) ? sleep.wake(key) : rows.read(key);
    if (stored === null) return;
    const holder = this.#hold(key, fronts.self);
    fronts.askFront(RESTORE, fronts.self, { key, epoch: holder.epoch, ...stored }, (isRestored) => {
      if (isRestored === true) return;
      this.#unreadable.add(key);
      if (this.#holders.get(key) === holder) this.#holders.delete(key);
    });
  }

  get isEmpty(): boolean {
    return this.#holders.size === 0;
  }

  frontOf(key: string): Front | undefined {
    return this.#holderOf(key)?.front;
  }

  isCurrent(front: Front, { key, epoch }: Hold): boolean {
    const holder = this.#holderOf(key);
    return holder !== undefined && holder.front === front && holder.epoch === epoch;
  }

  claim(claim: Claim, call: WaitingClaim['call']): void {
    this.#latestEpochs?.set(claim.key, Number.POSITIVE_INFINITY);
    const waiting = this.#claims.get(claim.key);
    if (waiting !== undefined) {
      waiting.push({ claim, call });
      return;
    }
    const first: WaitingClaim = { claim, call };
    this.#claims.set(claim.key, [first]);
    this.#serve(first);
  }

  /** The holder has given the session up. If it has rows and no claimant takes it, it is restored here. */
  release(front: Front, hold: Hold): void {
    if (!this.isCurrent(front, hold)) return;
    this.#holders.delete(hold.key);
    this.#restore(hold.key);
  }

  /** The session has new rows. */
  onSaved(key: string): void {
    this.#unreadable.delete(key);
  }

  /** A front tells this new leader what it holds. Where the rows or a later claim say otherwise, they count. */
  onReport(front: Front, holds: readonly ReportedHold[]): void {
    const { rows, fronts } = this.#parts;
    const tenure = this.#tenures.of(front);
    for (const hold of holds) {
      const { key, epoch } = hold;
      this.#epoch = Math.max(this.#epoch, epoch);
      const isFree = this.#holderOf(key) === undefined && (rows.has(key) ? this.#unreadable.has(key) : !hold.wasStored);
      if (isFree) this.#holders.set(key, { front, epoch, tenure });
      const holder = this.#holderOf(key);
      if (holder !== undefined && this.isCurrent(front, hold)) holder.tenure = tenure;
      else {
        const isTakenBack = holder === undefined || holder.front === fronts.self;
        const mayClaimAgain = this.#latestEpochs !== null && (this.#latestEpochs.get(key) ?? 0) < epoch;
        fronts.askFront(REVOKE, front, { key, epoch, isTakenBack, mayClaimAgain });
      }
    }
    if (holds.length === 0) this.#takeBackUnreported(front);
  }

  /** In a cluster only the link may have ended. The front then reports its sessions over the next one, as it does to a new leader. */
  onFrontLost(front: Front): void {
    if (this.#maybeAwait(front)) this.#tenures.renew(front);
    else this.takeBackFrom(front);
  }

  takeBackFrom(front: Front): void {
    this.#tenures.renew(front);
    this.#takeBackUnreported(front);
  }

  onTick(nowMs: number): void {
    if (Math.abs(nowMs - (this.#startedMs ?? nowMs)) >= UNLINKED_MS_MAX) this.#latestEpochs = null;
    for (const [front, untilMs] of this.#unlinkedUntilMs) {
      // A clock that is set back ends the wait too.
      if (nowMs < untilMs && nowMs > untilMs - 2 * UNLINKED_MS_MAX) continue;
      this.#unlinkedUntilMs.delete(front);
      if (!this.#parts.fronts.fronts.includes(front)) this.takeBackFrom(front);
    }
    for (const asked of this.#asked) {
      if (nowMs < asked.untilMs) return;
      this.#asked.delete(asked);
      asked.giveUp();
    }
  }

  /** Gives a front of this cluster time to link again. @returns false for any other front. */
  #maybeAwait(front: Front): boolean {
    const { fronts, nowMs } = this.#parts;
    if (!isClusterFront(front) || !fronts.fronts.some(isClusterFront)) return false;
    this.#unlinkedUntilMs.set(front, nowMs() + UNLINKED_MS_MAX);
    return true;
  }

  #holderOf(key: string): Holder | undefined {
    const holder = this.#holders.get(key);
    return holder === undefined || this.#tenures.isOver(holder) ? undefined : holder;
  }

  #takeBackUnreported(front: Front): void {
    if (this.#tenures.endEarlier(front) && this.#holders.size > 0) this.#parts.restores.add(this.#restoreLost());
  }

  #restoreLost(): Task {
    return siftInSteps(this.#holders, RESTORE_STEP, ([key, holder]) => {
      if (!this.#tenures.isOver(holder)) return false;
      this.#holders.delete(key);
      this.#restore(key);
      return true;
    });
  }

  #serve(waiting: WaitingClaim): void {
    const { key } = waiting.claim;
    // The holder judges a claim and knows the form of a session, so even a session that is about to end is restored first.
    if (!this.#parts.sleep.has(key)) this.wake(key);
    const holder = this.#holderOf(key);
    if (!waiting.call.isOpen) this.#next(key);
    else if (holder !== undefined) this.#askHolder(waiting, holder);
    else this.#grant(waiting, null, null);
  }

  #askHolder(waiting: WaitingClaim, holder: Holder): void {
    const { fronts, nowMs } = this.#parts;
    const { claim, call } = waiting;
    const { key } = claim;
    const { front, epoch } = holder;
    const forget = (): void => {
      if (this.#holders.get(key) === holder) this.#holders.delete(key);
    };
    const giveUp = (): void => {
      forget();
      fronts.askFront(REVOKE, front, { key, epoch, isTakenBack: false });
      this.#serve(waiting);
    };
    const asked: Asked = { untilMs: nowMs() + SURRENDER_MS_MAX, giveUp };
    this.#asked.add(asked);
    fronts.askFront(SURRENDER, front, { ...claim, epoch, isOwn: front === call.from }, (outcome) => {
      if (!this.#asked.delete(asked)) return;
      if (outcome === REFUSED) {
        call.answer(REFUSED);
        this.#next(key);
      } else if (outcome === 'kept') this.#grant(waiting, holder, null);
      else {
        forget();
        if (outcome === null || outcome === 'gone') this.#serve(waiting);
        else this.#grant(waiting, null, outcome);
      }
    });
  }

  /** What the client publishes next must not overtake the will of its earlier connection, so the grant waits for that. */
  #grant(waiting: WaitingClaim, kept: Holder | null, state: Uint8Array | null): void {
    const { claim, call } = waiting;
    const { key } = claim;
    this.#parts.whenWillsArrived(key, () => {
      // A report or the death of a front may have changed things meanwhile.
      const isOutdated = (this.#holderOf(key) ?? null) !== kept;
      if (isOutdated || !call.isOpen) {
        this.#serve(waiting);
        return;
      }
      const { sleep } = this.#parts;
      const isAsleep = sleep.has(key);
      const woken = isAsleep ? sleep.resume(claim) : null;
      if (isAsleep && woken === null) {
        this.wake(key);
        this.#serve(waiting);
        return;
      }
      const given = woken === null ? state : encodeWoken(woken);
      const { epoch } = kept ?? this.#hold(key, call.from);
      call.answer({ epoch, isKept: kept !== null, state: given });
      this.#next(key);
    });
  }

  #next(key: string): void {
    const waiting = this.#claims.get(key) ?? [];
    waiting.shift();
    if (waiting.length > 0) this.#parts.later(() => this.#serve(waiting[0]));
    else {
      this.#claims.delete(key);
      this.#restore(key);
    }
  }

  #restore(key: string): void {
    // The server of a claim restores the session itself, unless it has the state of the last holder.
    if (!this.#parts.sleep.has(key) && !this.#claims.has(key)) this.wake(key);
  }

  #hold(key: string, front: Front): Holder {
    this.#epoch = Math.max(this.#epoch + 1, Math.floor(this.#parts.nowMs()) * EPOCHS_PER_MS);
    const holder: Holder = { front, epoch: this.#epoch, tenure: this.#tenures.of(front) };
    this.#holders.set(key, holder);
    return holder;
  }
}

import type { GroupId, Journal } from '../../../journal/ports.js';
import type { GroupRequests, RequestKind } from '../../core/peers/ports.js';

/** The answer is true if the group cannot even commit rows, because its disk is full. */
const IS_STALLED: RequestKind<null, boolean> = { name: 'is-stalled', whenLeadEnds: 'ask-again' };
/** A commit that takes less is not looked into. */
const PATIENCE_MS = 1000;

interface Host {
  readonly journal: Pick<Journal, 'hasReserve'>;
  readonly peers: GroupRequests;
  readonly nowMs: number;
}

interface Waiter {
  readonly sinceMs: number;
  readonly onStalled: () => void;
  readonly isWanted: () => boolean;
}

/** Tells those who wait for the commits of other shards when one of their disks is full, since that may last. It asks only while they wait long. */
export class Stalls {
  readonly #host: Host;
  /** Oldest first. */
  readonly #waiters = new Set<Waiter>();
  readonly #asked = new Set<GroupId>();
  /** The groups whose last answer was that they are stalled. */
  readonly #stalled = new Set<GroupId>();

  constructor(host: Host) {
    this.#host = host;
    host.peers.serve(IS_STALLED, (_request, call) => call.answer(!host.journal.hasReserve));
  }

  /** Someone has waited long, and a disk was full when its group last answered. */
  get isStalled(): boolean {
    return this.#stalled.size > 0 && this.#hasLateWaiter;
  }

  get #hasLateWaiter(): boolean {
    const [oldest] = this.#waiters;
    return oldest !== undefined && this.#isLate(oldest);
  }

  /**
   * @param isWanted false ends the wait, for a caller whose commit will never be reported.
   * @returns a function that ends the wait.
   */
  wait(onStalled: () => void, isWanted: () => boolean): () => void {
    const end = this.watch(() => {
      end();
      onStalled();
    }, isWanted);
    return end;
  }

  /** Like `wait`, but goes on after a stall, and so keeps `isStalled` up to date. */
  watch(onStalled: () => void = () => {}, isWanted: () => boolean = () => true): () => void {
    const waiter: Waiter = { sinceMs: this.#host.nowMs, onStalled, isWanted };
    this.#waiters.add(waiter);
    return () => this.#waiters.delete(waiter);
  }

  onTick(): void {
    const { peers } = this.#host;
    for (const waiter of this.#waiters) {
      if (!this.#isLate(waiter)) break;
      if (!waiter.isWanted()) this.#waiters.delete(waiter);
    }
    if (!this.#hasLateWaiter) {
      this.#stalled.clear();
      return;
    }
    // After a split, other groups may answer for the lanes.
    for (const group of this.#stalled) if (!peers.leaders.includes(group)) this.#stalled.delete(group);
    for (const group of peers.leaders) {
      if (this.#asked.has(group)) continue;
      this.#asked.add(group);
      peers.ask(IS_STALLED, group, null, (isStalled) => {
        this.#asked.delete(group);
        this.#stalled.delete(group);
        if (isStalled !== true) return;
        this.#stalled.add(group);
        for (const waiter of this.#waiters) if (this.#isLate(waiter)) waiter.onStalled();
      });
    }
  }

  #isLate({ sinceMs }: Waiter): boolean {
    return this.#host.nowMs - sinceMs >= PATIENCE_MS;
  }
}

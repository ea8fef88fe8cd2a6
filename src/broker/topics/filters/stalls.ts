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
  readonly onAnswer: (isStalled: boolean) => void;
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

  /**
   * @param isWanted false ends the wait, for a caller whose commit will never be reported.
   * @returns a function that ends the wait.
   */
  wait(onStalled: () => void, isWanted: () => boolean): () => void {
    const end = this.watch((isStalled) => {
      if (!isStalled) return;
      end();
      onStalled();
    }, isWanted);
    return end;
  }

  /** Like `wait`, but goes on after a stall, and so also reports when all disks have room again. */
  watch(onAnswer: (isStalled: boolean) => void, isWanted: () => boolean = () => true): () => void {
    const waiter: Waiter = { sinceMs: this.#host.nowMs, onAnswer, isWanted };
    this.#waiters.add(waiter);
    return () => this.#waiters.delete(waiter);
  }

  onTick(): void {
    const { peers } = this.#host;
    for (const waiter of this.#waiters) {
      if (!this.#isLate(waiter)) break;
      if (!waiter.isWanted()) this.#waiters.delete(waiter);
    }
    const [oldest] = this.#waiters;
    if (oldest === undefined || !this.#isLate(oldest)) {
      this.#stalled.clear();
      return;
    }
    for (const group of peers.leaders) {
      if (this.#asked.has(group)) continue;
      this.#asked.add(group);
      peers.ask(IS_STALLED, group, null, (isStalled) => {
        this.#asked.delete(group);
        if (isStalled === true) this.#stalled.add(group);
        else if (!this.#stalled.delete(group) || this.#stalled.size > 0) return;
        for (const waiter of this.#waiters) if (this.#isLate(waiter)) waiter.onAnswer(isStalled === true);
      });
    }
  }

  #isLate({ sinceMs }: Waiter): boolean {
    return this.#host.nowMs - sinceMs >= PATIENCE_MS;
  }
}

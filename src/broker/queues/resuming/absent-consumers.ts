import type { Front, FrontRequests } from '../../core/peers/ports.js';
import { FIND_CONSUMERS } from '../requests.js';
import type { StoredAttachment } from './stored-attachments.js';

/**
 * A consumer has 10 s to resume. A front that is cut off from its cluster has closed its connections by then. The time is counted in ticks,
 * so that neither a pause of the leader nor a jump of its clock shortens it.
 */
const ABSENT_TICKS_MAX = 100;

/** The attachments of one log group that wait for their fronts to resume them. It decides which of them are gone. */
export class AbsentConsumers {
  readonly #peers: FrontRequests;
  readonly #onGone: (gone: readonly StoredAttachment[]) => void;
  /** The tick at which each wait ends, earliest first. */
  readonly #endTicks = new Map<StoredAttachment, number>();
  /** The fronts that have not been asked for their consumers since their link changed. */
  readonly #unasked = new Set<Front>();
  #ticks = 0;

  constructor(peers: FrontRequests, onGone: (gone: readonly StoredAttachment[]) => void) {
    this.#peers = peers;
    this.#onGone = onGone;
  }

  /** A wait that has begun keeps its end. */
  add(stored: StoredAttachment): void {
    if (!this.#endTicks.has(stored)) this.#endTicks.set(stored, this.#ticks + ABSENT_TICKS_MAX);
    this.#unasked.add(stored.attachment.front);
  }

  delete(stored: StoredAttachment): void {
    this.#endTicks.delete(stored);
  }

  clear(): void {
    this.#endTicks.clear();
  }

  onTick(): void {
    if (this.#endTicks.size === 0) return;
    this.#ticks += 1;
    if (this.#unasked.size > 0) this.#askFronts();
    const overdue: StoredAttachment[] = [];
    for (const [stored, endTick] of this.#endTicks) {
      if (endTick > this.#ticks) break;
      overdue.push(stored);
    }
    this.#giveUp(overdue);
  }

  /** A front that has restarted does not know its former consumers, so their messages need not wait. */
  #askFronts(): void {
    for (const [front, absent] of Map.groupBy([...this.#endTicks.keys()], ({ attachment }) => attachment.front)) {
      if (!this.#unasked.has(front)) continue;
      const ids = absent.map(({ id }) => id);
      // Without an answer the front has no link. Its next link adds the attachments again.
      this.#peers.askFront(FIND_CONSUMERS, front, ids, (areKnown) => this.#giveUp(absent.filter((_, at) => areKnown?.[at] === false)));
    }
    this.#unasked.clear();
  }

  /** An attachment without rows has ended meanwhile, together with its queue. */
  #giveUp(candidates: readonly StoredAttachment[]): void {
    const gone = candidates.filter((stored) => this.#endTicks.delete(stored) && stored.attachment.rows !== null);
    if (gone.length > 0) this.#onGone(gone);
  }
}

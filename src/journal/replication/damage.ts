import type { Logger } from '../../base/logger.js';
import type { SegmentId } from '../../storage/ports.js';

/** A damaged copy that is elected so often has no better one beside it. */
const LEADS_MAX = 3;

/** What has been found damaged in this node's copy of a lane, until the copy is filled again. */
export class Damage {
  readonly segments: Set<SegmentId> = new Set();
  /** The subset of `segments` that was missing or incomplete when the copy was opened. A reader would not notice these gaps. */
  readonly lost: Set<SegmentId> = new Set();
  isTableDamaged = false;
  /** No other copy can serve, so this one does without what is lost, as a node without copies would. */
  isTolerated = false;
  readonly #log: Logger;
  readonly #isOnlyVoter: () => boolean;
  #leads = 0;

  constructor(log: Logger, isOnlyVoter: () => boolean) {
    this.#log = log;
    this.#isOnlyVoter = isOnlyVoter;
  }

  get isFound(): boolean {
    return this.isTableDamaged || this.segments.size > 0;
  }

  /** The copy must not serve. With lost segments it waits for another voter however long that takes. */
  get isBlocking(): boolean {
    if (this.isTableDamaged) return true;
    if (this.lost.size > 0) return !this.#isOnlyVoter();
    return this.isFound && !this.isTolerated;
  }

  noteLost(segment: SegmentId): void {
    this.lost.add(segment);
    this.note(segment);
  }

  /** @param segment null for the table. */
  note(segment: SegmentId | null): void {
    if (segment === null ? this.isTableDamaged : this.segments.has(segment)) return;
    if (segment === null) this.isTableDamaged = true;
    else this.segments.add(segment);
    this.#log.error('lane.damaged', "this node's copy of a lane is damaged; it will be filled again from another copy, if there is one", {
      code: 'RMQ-1021',
      segment: segment ?? 'table',
    });
  }

  onElected(): void {
    this.isTolerated = false;
    if (!this.isFound) return;
    this.#leads += 1;
    this.isTolerated = this.#leads >= LEADS_MAX;
  }
}

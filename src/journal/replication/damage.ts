import type { Logger } from '../../base/logger.js';
import type { NodeId } from '../../raft/messages.js';
import type { SegmentId } from '../../storage/ports.js';

/** What has been found damaged in this node's copy of a lane, until the copy is filled again. */
export class Damage {
  readonly segments: Set<SegmentId> = new Set();
  /** The subset of `segments` that is missing or incomplete. A reader would not notice these gaps. */
  readonly lost: Set<SegmentId> = new Set();
  /** The subset of `segments` that was lost while the lane had no other copy. Copies that are added later cannot have them. */
  readonly writtenOff: Set<SegmentId> = new Set();
  isTableDamaged = false;
  /** The subset of `segments` whose damaged entries this leader skips: no other copy has them, or the operator has accepted the loss. */
  readonly tolerated: Set<SegmentId> = new Set();
  /** The voters that got the lead from this damaged copy, and did not serve the lane either. */
  readonly successors: Set<NodeId> = new Set();
  readonly #log: Logger;

  constructor(log: Logger) {
    this.#log = log;
  }

  get isFound(): boolean {
    return this.isTableDamaged || this.segments.size > 0;
  }

  /** Whether a leader with this copy must not serve. The lane then waits without a time limit. */
  get isBlocking(): boolean {
    return this.isTableDamaged || this.lost.size > 0 || this.segments.size > this.tolerated.size;
  }

  /** Lets the leader skip the damaged entries of the segments that are known so far. */
  tolerate(): void {
    for (const segment of this.segments) this.tolerated.add(segment);
  }

  /** Gives up the lost segments too. A leader that has the only copy of its lane has nothing to wait for. */
  writeOff(): void {
    this.tolerate();
    for (const segment of this.lost) this.writtenOff.add(segment);
    this.lost.clear();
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
}

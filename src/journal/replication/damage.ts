import type { Logger } from '../../base/logger.js';
import type { ConfigurationState, NodeId } from '../../raft/messages.js';
import type { SegmentId } from '../../storage/ports.js';

/** What has been found damaged in this node's copy of a lane, until the copy is filled again. */
export class Damage {
  readonly segments: Set<SegmentId> = new Set();
  /** The subset of `segments` that is missing or incomplete. A reader would not notice these gaps. */
  readonly lost: Set<SegmentId> = new Set();
  /** The subset of `segments` that was lost while the lane had no other copy. Copies that are added later cannot have them. */
  readonly writtenOff: Set<SegmentId> = new Set();
  isTableDamaged = false;
  /** No other copy can serve, so this one does without what is lost, as a node without copies would. */
  isTolerated = false;
  /** The voters that got the lead from this damaged copy while all voters were in sync. If one had served, this copy would be repaired. */
  readonly successors: Set<NodeId> = new Set();
  readonly #log: Logger;
  readonly #members: () => ConfigurationState;

  constructor(log: Logger, members: () => ConfigurationState) {
    this.#log = log;
    this.#members = members;
  }

  get isFound(): boolean {
    return this.isTableDamaged || this.segments.size > 0;
  }

  /** Whether a leader with this copy must not serve. If segments are lost, the lane waits without a time limit. */
  get isBlocking(): boolean {
    if (this.isTableDamaged || this.lost.size > 0) return true;
    return this.isFound && !this.isTolerated && this.#members().voters.length > 1;
  }

  /** A leader that has the only copy of its lane has nothing to wait for. */
  maybeWriteOff(): void {
    const { voters, learners } = this.#members();
    if (voters.length + learners.length > 1) return;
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

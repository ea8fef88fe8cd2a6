import type { SegmentId } from '../../storage/ports.js';

/** The data of a lane that must stay unchanged until a backup has read it. See runtime/operations/backup/README.md. */
export class LanePins {
  /** No checkpoint is written to the store's table. */
  isTablePinned = false;
  /** No object of the lane is deleted from the remote store. */
  areObjectsPinned = false;
  /** Retention does not remove these segments. */
  readonly segments: Set<SegmentId> = new Set();

  /** A rewrite replaces a segment, and notes that in the table. */
  get allowsRewrite(): boolean {
    return !this.isTablePinned && this.segments.size === 0;
  }

  release(): void {
    this.isTablePinned = false;
    this.areObjectsPinned = false;
    this.segments.clear();
  }
}

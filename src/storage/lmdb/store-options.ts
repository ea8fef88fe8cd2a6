import type { Logger } from '../../base/logger.js';
import type { SegmentEntry } from '../ports.js';
import type { SpareTime } from '../wal/spare-time.js';

export interface LmdbStoreOptions {
  readonly directory: string;
  /** A write that is not flushed by then is taken for one that never will be. */
  readonly flushDeadlineMs: number;
  /** The idle time of the thread that runs the store. */
  readonly spareTime?: SpareTime;
  readonly log?: Logger;
  /** The store is corrupt if its write-ahead log is lost or damaged. By default it opens with what can be read. */
  readonly needsWholeLog?: boolean;
  /** Whether segments may lend their data files to a Raft log. By default they may not. */
  readonly mayLend?: boolean;
  /** Whether an entry is as it was written: what a crash interrupted is not. Asked of the last long ones at a start. By default it has to have bytes. */
  readonly isEntry?: (entry: SegmentEntry) => boolean;
  /** The result of `checkStoreFiles`, if nothing has written to the directory since. These files are opened once without a check. */
  readonly checkedFiles?: ReadonlySet<string> | undefined;
}

/** The default of `isEntry`. */
export function hasBytes({ bytes }: SegmentEntry): boolean {
  return bytes.length > 0;
}

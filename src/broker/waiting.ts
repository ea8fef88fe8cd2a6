import type { ShardId } from './model.js';
import type { QueueMessage } from './ports.js';

/* What waits for an answer of another shard, or for a commit. */

/** An answer to a client that waits for rows of tables. */
export interface PatientAnswer {
  readonly sinceMs: number;
  /** So long a disk that is slow may keep it waiting. */
  readonly slowMsMax: number;
  readonly late: () => void;
  isLate: boolean;
}

/** Of joins that wait for an answer. */
export interface PendingJoin {
  readonly owner: ShardId;
  readonly question: Extract<QueueMessage, { kind: 'shared-join' }>;
  readonly done: () => void;
}

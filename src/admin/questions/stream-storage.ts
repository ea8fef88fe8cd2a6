import { z } from 'zod';
import type { Done, Question } from './question.js';

/** journalBytes + pendingBytes = streamsBytes + internalBytes + overheadBytes. `text` explains them. */
export interface StorageUse extends Done {
  /** The size of the segment files, as `journal status` reports it. */
  readonly journalBytes: number;
  /** Readable records of the streams on disk, of all tenants. */
  readonly streamsBytes: number;
  /** Copies of Kafka records that are kept for MQTT sessions and shared subscriptions, and delayed messages. */
  readonly internalBytes: number;
  /** Deleted and expired records in segments that cannot be removed yet, with indexes and the state of sessions and consumer groups. */
  readonly overheadBytes: number;
  /** At least this much is only in the write-ahead log so far. */
  readonly pendingBytes: number;
  readonly silent: readonly number[];
}

export const STORAGE_SHOW: Question<Record<never, never>, StorageUse> = {
  name: 'storage-show',
  summary: 'Shows the size of the journal on disk, and explains why it differs from the size of the streams',
  asks: z.strictObject({}),
  answers: z.looseObject({
    text: z.string(),
    journalBytes: z.number(),
    streamsBytes: z.number(),
    internalBytes: z.number(),
    overheadBytes: z.number(),
    pendingBytes: z.number(),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/storage' },
};

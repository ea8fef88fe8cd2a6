import * as z from 'zod';
import { type AnswerOf, defineQuestion, openObject, silentField } from './question.js';

export const STORAGE_SHOW = defineQuestion({
  name: 'storage-show',
  summary: 'Shows the size of the journal on disk, and explains why it differs from the size of the streams',
  asks: z.strictObject({}),
  answers: openObject({
    text: z.string().describe('Explains the sizes: journalBytes + pendingBytes = streamsBytes + internalBytes + overheadBytes'),
    journalBytes: z.number().describe('The size of the segment files, as `journal status` reports it'),
    streamsBytes: z.number().describe('Readable records of the streams on disk, of all tenants'),
    uncompressedBytes: z.number().describe('What `streamsBytes` would be without the compression of closed segments'),
    internalBytes: z.number().describe('Delayed messages, and copies of Kafka records for MQTT sessions and shared subscriptions'),
    overheadBytes: z
      .number()
      .describe(
        'Deleted and expired records in segments that cannot be removed yet, with indexes and the state of sessions and ' +
          'consumer groups',
      ),
    pendingBytes: z.number().describe('Lower bound of the bytes that are only in the write-ahead log so far'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/storage' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
/** journalBytes + pendingBytes = streamsBytes + internalBytes + overheadBytes. `text` explains them. */
export type StorageUse = AnswerOf<typeof STORAGE_SHOW>;

export const JOURNAL_STATUS = defineQuestion({
  name: 'journal-status',
  summary: 'Shows the state of the journal of each shard, with its lanes',
  asks: z.strictObject({}),
  answers: openObject({
    shards: z.array(
      openObject({
        shard: z.int(),
        state: z.string(),
        commits: z.number(),
        pendingBytes: z.number(),
        corruptEntries: z.number(),
        lanes: z.array(
          openObject({
            lane: z.int(),
            groups: z.array(z.int()),
            segments: z.int(),
            sealed: z.int(),
            quarantined: z.int(),
            bytes: z.number(),
            freeBytes: z.number().nullable(),
            segmentsRemoved: z.int(),
          }),
        ),
      }),
    ),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/journal' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type JournalStatus = AnswerOf<typeof JOURNAL_STATUS>;

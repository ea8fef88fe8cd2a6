import { z } from 'zod';
import { type CountedPage, type PageAsk, pageAsk, type Question } from './question.js';

/*
  Open Kafka transactions. Until a transaction ends, consumers with isolation.level=read_committed see nothing from its first record on, not
  even the records of other producers.
*/

export interface TransactionPartition {
  readonly stream: string;
  readonly partition: number;
  /** The offset of the transaction's first record. */
  readonly firstOffset: number;
  /** Records from that offset to the end of the partition. */
  readonly heldRecords: number;
}

export interface TransactionRow {
  readonly tenant: string;
  /** Null if the coordinator does not know the transaction or did not answer. */
  readonly transactionalId: string | null;
  readonly producerId: number;
  readonly epoch: number;
  /** Ongoing, PrepareCommit or PrepareAbort; Unknown without the coordinator. */
  readonly state: string;
  /** Null if neither the coordinator nor a record tells when it began. */
  readonly ageMs: number | null;
  /** The broker aborts the transaction when it reaches this age. */
  readonly timeoutMs: number | null;
  /** The first 100 partitions in which it has records. */
  readonly partitions: readonly TransactionPartition[];
  readonly partitionCount: number;
  readonly heldRecords: number;
  /** The first 100 consumer groups that read one of these partitions and are not past the transaction's first record. */
  readonly blockedGroups: readonly string[];
  readonly blockedGroupCount: number;
}

export const TRANSACTION_ROW: z.ZodType<TransactionRow> = z.looseObject({
  tenant: z.string(),
  transactionalId: z.string().nullable(),
  producerId: z.number(),
  epoch: z.int(),
  state: z.string(),
  ageMs: z.number().nullable(),
  timeoutMs: z.number().nullable(),
  partitions: z.array(z.looseObject({ stream: z.string(), partition: z.int(), firstOffset: z.int(), heldRecords: z.int() })),
  partitionCount: z.int(),
  heldRecords: z.int(),
  blockedGroups: z.array(z.string()),
  blockedGroupCount: z.int(),
});

export interface TransactionListAsk extends PageAsk {
  readonly match: string;
  readonly tenant: string;
  readonly stream: string;
  readonly group: string;
}

export interface TransactionPage extends CountedPage<TransactionRow> {
  /** A shard has more transactions or consumer groups than one answer can hold, so some are missing. */
  readonly isPartial: boolean;
}

export const TRANSACTION_LIST: Question<TransactionListAsk, TransactionPage> = {
  name: 'transaction-list',
  summary: 'Lists open transactions, oldest first, with the consumer groups that they block',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(65_535).default('').describe('Filter by transactional ID; * and ? are wildcards'),
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    stream: z.string().max(249).default('').describe('Only transactions with records in this stream'),
    group: z.string().max(400).default('').describe('Only transactions that block this consumer group'),
  }),
  answers: z.looseObject({
    items: z.array(TRANSACTION_ROW),
    next: z.string().nullable(),
    total: z.int(),
    isPartial: z.boolean(),
    silent: z.array(z.int()),
  }),
  http: { method: 'GET', path: '/transactions' },
};

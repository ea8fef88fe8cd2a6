import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, nextField, openObject, pageAsk, silentField } from './question.js';

/*
  Open Kafka transactions. Until a transaction ends, consumers with isolation.level=read_committed see nothing from its first record on, not
  even the records of other producers.
*/

export const TRANSACTION_ROW = openObject({
  tenant: z.string(),
  transactionalId: z.string().nullable().describe('Null if the coordinator does not know the transaction or did not answer'),
  producerId: z.number(),
  epoch: z.int(),
  state: z.string().describe('Ongoing, PrepareCommit or PrepareAbort; Unknown without the coordinator'),
  ageMs: z.number().nullable().describe('Age of the transaction; null if neither the coordinator nor a record tells when it began'),
  timeoutMs: z.number().nullable().describe('The broker aborts the transaction when it reaches this age'),
  partitions: z
    .array(
      openObject({
        stream: z.string(),
        partition: z.int(),
        firstOffset: z.int().describe("The offset of the transaction's first record"),
        heldRecords: z.int().describe('Records from `firstOffset` to the end of the partition'),
      }),
    )
    .describe('The first 100 partitions in which the transaction has records'),
  partitionCount: z.int(),
  heldRecords: z.int(),
  blockedGroups: z.array(z.string()).describe('The first 100 consumer groups that have not read past the start of the transaction'),
  blockedGroupCount: z.int(),
});
export type TransactionRow = Infer<typeof TRANSACTION_ROW>;

export const TRANSACTION_LIST = defineQuestion({
  name: 'transaction-list',
  summary: 'Lists open transactions, oldest first, with the consumer groups that they block',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(65_535).default('').describe('Filter by transactional ID; * and ? are wildcards'),
    tenant: z.string().max(255).default('').describe('Only this tenant; all tenants by default'),
    stream: z.string().max(249).default('').describe('Only transactions with records in this stream'),
    group: z.string().max(400).default('').describe('Only transactions that block this consumer group'),
  }),
  answers: openObject({
    items: z.array(TRANSACTION_ROW),
    next: nextField,
    total: z.int(),
    isPartial: z.boolean().describe('A shard has more transactions or consumer groups than one answer can hold, so some are missing'),
    silent: silentField,
  }),
  http: { method: 'GET', path: '/transactions' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
export type TransactionListAsk = AskOf<typeof TRANSACTION_LIST>;
export type TransactionPage = AnswerOf<typeof TRANSACTION_LIST>;

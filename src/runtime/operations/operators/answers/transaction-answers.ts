import {
  TRANSACTION_LIST,
  type TransactionListAsk,
  type TransactionPage,
  type TransactionRow,
} from '../../../../admin/questions/transactions.js';
import { matchesGlob } from '../../../../base/glob.js';
import { rankOf } from '../../../../broker/operator/consumers/consumer-order.js';
import type { ConsumerFacts } from '../../../../broker/operator/consumers/ports.js';
import { partitionKeyOf } from '../../../../journal/partition-key.js';
import type { Offset, PartitionKey } from '../../../../journal/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { ageOf, isHeldBack, readGroupPositions } from './consumer-lag.js';
import { rankedPage } from './ranked-page.js';
import { type OpenTransaction, readOpenTransactions } from './transaction-reading.js';

/** Partitions and consumer groups that one row names. */
const NAMES_MAX = 100;
/** Transactions that the answer about one stream or consumer group names. */
const NAMED_TRANSACTIONS_MAX = 10;

type Readers = ReadonlyMap<PartitionKey, readonly (readonly [group: string, offset: Offset | null])[]>;

async function listTransactions(node: AskedNode, ask: TransactionListAsk): Promise<TransactionPage> {
  const { tenant, group } = ask;
  const open = await readOpenTransactions(node);
  const matching = open.transactions.filter((transaction) => matches(transaction, ask));
  const holdsRecords = matching.some(({ parts }) => parts.length > 0);
  const positions = holdsRecords ? await readGroupPositions(node, { match: '', tenant }) : { groups: [], isPartial: false, silent: [] };
  const ofGroup = readersOf(positions.groups.filter(({ name }) => name === group));
  const wanted = matching.filter((transaction) => group === '' || blockedBy(transaction, ofGroup).length > 0);
  const ranked = wanted.map((transaction) => ({
    transaction,
    key: `${transaction.tenant}\0${transaction.producerId}`,
    rank: rankOf('lagMs', 0, transaction.startedAtMs),
  }));
  const { items, next, total } = rankedPage(ranked, ask);
  const readers = readersOf(positions.groups);
  return {
    items: items.map(({ transaction }) => rowOf(node, transaction, readers)),
    next,
    total,
    isPartial: open.isPartial || positions.isPartial,
    silent: [...new Set([...open.silent, ...positions.silent])],
  };
}

/** The oldest transactions with records in a stream, or that block a consumer group. */
export async function transactionsAbout(
  node: AskedNode,
  about: Pick<TransactionListAsk, 'tenant' | 'stream' | 'group'>,
): Promise<readonly TransactionRow[]> {
  return (await listTransactions(node, { ...about, match: '', after: '', limit: NAMED_TRANSACTIONS_MAX })).items;
}

function matches({ tenant, coordinated, parts }: OpenTransaction, ask: TransactionListAsk): boolean {
  if (ask.tenant !== '' && ask.tenant !== tenant) return false;
  if (ask.match !== '' && !matchesGlob(ask.match, coordinated?.transactionalId ?? '')) return false;
  return ask.stream === '' || parts.some(({ streamName }) => streamName === ask.stream);
}

function readersOf(groups: readonly ConsumerFacts[]): Readers {
  const readers = new Map<PartitionKey, (readonly [string, Offset | null])[]>();
  for (const { name, positions } of groups)
    for (const { stream, partition, offset } of positions) {
      const key = partitionKeyOf(stream, partition);
      const known = readers.get(key) ?? [];
      known.push([name, offset]);
      readers.set(key, known);
    }
  return readers;
}

function blockedBy({ parts }: OpenTransaction, readers: Readers): string[] {
  const groups = new Set<string>();
  for (const { stream, partition, first } of parts)
    for (const [group, offset] of readers.get(partitionKeyOf(stream, partition)) ?? []) if (isHeldBack(offset, first)) groups.add(group);
  return [...groups].sort();
}

function rowOf(node: AskedNode, transaction: OpenTransaction, readers: Readers): TransactionRow {
  const { tenant, producerId, epoch, coordinated, startedAtMs, parts } = transaction;
  const partitions = parts
    .map(({ streamName: stream, partition, first, end }) => ({ stream, partition, firstOffset: first, heldRecords: end - first }))
    .sort((left, right) => (left.stream === right.stream ? left.partition - right.partition : left.stream < right.stream ? -1 : 1));
  const blocked = blockedBy(transaction, readers);
  return {
    tenant,
    transactionalId: coordinated?.transactionalId ?? null,
    producerId,
    epoch,
    state: coordinated?.state ?? 'Unknown',
    ageMs: ageOf(node, startedAtMs),
    timeoutMs: coordinated?.timeoutMs ?? null,
    partitions: partitions.slice(0, NAMES_MAX),
    partitionCount: partitions.length,
    heldRecords: partitions.reduce((sum, { heldRecords }) => sum + heldRecords, 0),
    blockedGroups: blocked.slice(0, NAMES_MAX),
    blockedGroupCount: blocked.length,
  };
}

export const TRANSACTION_ANSWERS: readonly Answerer[] = [answerer(TRANSACTION_LIST, listTransactions)];

import { partitionOf, streamOf } from '../../../journal/partition-key.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import type { AskedShard, ShardTransactions, TransactionPart } from './questions.js';
import { batchTimeAt } from './record-times.js';

/** Entries of each list in one answer. */
const ENTRIES_MAX = 10_000;

/** The transactions that hold back records in the partitions of this shard, and those that this shard coordinates. */
function openTransactions({ journal, context }: AskedShard): ShardTransactions {
  const parts = firstOf(partsOf(journal));
  const coordinated = firstOf(context.coordinators.openTransactions?.() ?? []);
  return { parts, coordinated, isPartial: parts.length === ENTRIES_MAX || coordinated.length === ENTRIES_MAX };
}

function* partsOf(journal: ShardJournal): Iterable<TransactionPart> {
  for (const group of journal.groups)
    for (const log of group.partitions()) {
      const { key, highWatermark: end } = log;
      if (log.stableEnd >= end) continue;
      for (const [producerId, { epoch, first }] of log.transactions.open) {
        if (first < 0 || first >= end) continue;
        yield {
          stream: streamOf(key),
          partition: partitionOf(key),
          producerId,
          epoch,
          first: Math.max(first, log.logStart),
          end,
          firstAtMs: batchTimeAt(log, first),
        };
      }
    }
}

function firstOf<Entry>(entries: Iterable<Entry>): Entry[] {
  const first: Entry[] = [];
  for (const entry of entries) if (first.push(entry) === ENTRIES_MAX) break;
  return first;
}

export const TRANSACTION_QUERIES = [{ name: 'transactions', on: 'lanes', isRepeatable: true, run: openTransactions }] as const;

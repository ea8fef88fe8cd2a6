import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ShardParts } from './parts.js';
import { shardStatus } from './status.js';

/** What `/metrics` and `$SYS` say of a shard's present; main sets it to nothing when the shard is gone. */
export function setGauges({ rings, links, metrics }: ShardParts, all: readonly ShardParts[]): void {
  const { counts } = metrics;
  const { sessions, subscriptions, retained, isJournalFull } = shardStatus(all, []);
  counts[COUNT.sessions] = sessions;
  counts[COUNT.subscriptions] = subscriptions;
  counts[COUNT.retained] = retained;
  counts[COUNT.sharedSubscriptions] = all.reduce((sum, { broker }) => sum + broker.sharedSubscriptionCount, 0);
  [counts[COUNT.storedRecords], counts[COUNT.storedBytes]] = storedIn(all);
  counts[COUNT.keptBytes] = all.reduce((sum, { engine }) => sum + engine.keptBudget.bytes, 0);
  counts[COUNT.linkBytesWaiting] = links.bytesWaiting;
  counts[COUNT.journalPendingBytes] = all.reduce((sum, { journal }) => sum + journal.pendingBytes, 0);
  counts[COUNT.journalFull] = isJournalFull ? 1 : 0;
  if (rings === null) return;
  counts[COUNT.linkRecords] += rings.traffic.records;
  counts[COUNT.linkWakeUps] += rings.traffic.wakeUps;
  rings.traffic.records = 0;
  rings.traffic.wakeUps = 0;
}

function storedIn(all: readonly ShardParts[]): [records: number, bytes: number] {
  let records = 0;
  let bytes = 0;
  for (const group of all.flatMap(({ journal }) => journal.groups))
    for (const partition of group.partitions()) {
      records += partition.records;
      bytes += partition.bytes;
    }
  return [records, bytes];
}

import { COUNT } from '../../telemetry/metrics/slots.js';
import type { ShardParts } from './parts.js';

/** What `/metrics` and `$SYS` say of a shard's present; main sets it to nothing when the shard is gone. */
export function setGauges({ engine, broker, links, journal, metrics }: ShardParts): void {
  const { counts } = metrics;
  counts[COUNT.sessions] = engine.sessionCount;
  counts[COUNT.subscriptions] = broker.subscriptionCount;
  counts[COUNT.retained] = broker.retainedCount;
  counts[COUNT.linkBytesWaiting] = links.bytesWaiting;
  counts[COUNT.linkRecords] += links.traffic.records;
  counts[COUNT.linkWakeUps] += links.traffic.wakeUps;
  links.traffic.records = 0;
  links.traffic.wakeUps = 0;
  counts[COUNT.journalPendingBytes] = journal.pendingBytes;
  counts[COUNT.journalFull] = journal.state === 'full' ? 1 : 0;
}

import { blockLengthOf } from '../../../base/stream-ids.js';
import { type JournalView, PARTITIONS_PER_STREAM_MAX, type PartitionSettings } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';

/*
  Records that subscribers want where they are not: a producer of another protocol chose a partition that is not its topic's, or the record is of a
  transaction, and may be seen only when that is over. Persistent sessions and shared subscriptions read by indexes, which know the records of one log
  group in the order of its commits. So what one of them wants is stored once more, beside the log of its topic.

  Copies are of the stream of that log, in partitions beyond those that a stream can have, one for each log group: they share its limits, count for
  its tenant and go with it.
*/
const COPIES_FROM: number = PARTITIONS_PER_STREAM_MAX / 2;
/** Where a stream has no limits. What bounds it then, compaction or deleting by hand, does not reach its copies. */
const KEPT_MS = 7 * 86_400_000;

export function isOfCopies(partition: number): boolean {
  return partition >= COPIES_FROM;
}

/** @param settings of the stream. */
export function settingsOfCopies({ flush, retention }: PartitionSettings): PartitionSettings {
  const timeMs = retention.timeMs + retention.bytes + retention.records === 0 ? KEPT_MS : retention.timeMs;
  return { flush, retention: { ...retention, timeMs }, isCompacted: false, tombstoneMs: 0 };
}

/** Where a message of the topic is stored once more. @param log of the topic. @param topic UTF-8. */
export function copyTarget(journal: JournalView, log: LogTarget, topic: Uint8Array): LogTarget {
  let partition = COPIES_FROM;
  while (journal.groupOf(log.stream, partition) !== log.group) partition += blockLengthOf(log.stream);
  return { ...log, partition, settings: settingsOfCopies(log.settings), key: topic, keyIsTopic: true };
}

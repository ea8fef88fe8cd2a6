import { eachRecord } from '../../../journal/batch/each-record.js';
import type { Offset, PartitionLog, RecordBatch } from '../../../journal/ports.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { ShardCore } from '../../core/shard-core.js';
import { isLogOnly } from '../intake/log-only.js';
import { topicOf } from '../messages/record.js';
import { isReservedTopic } from '../names/topic-syntax.js';
import type { ReplayLog } from './ports.js';

/** What a record costs beside its bytes. */
const RECORD_COST_BYTES = 128;

/** Where a reader of one log goes on. */
export interface ScanPlace {
  next: Offset;
}

/** The bytes that the reads of one turn may still cover. Compressed records count as they are inflated. */
export interface ScanBudget {
  bytes: number;
}

/** @returns false to end the scan after this message. */
export type MessageVisitor = (topic: string, record: RecordBatch) => boolean;

/**
 * Visits the messages of a log from a place on, and moves the place behind each one after its visit.
 * @returns whether it has reached the stable end. @throws StoreError busy; the place is then right after what was visited.
 */
export function scanMessages(
  context: Pick<ShardCore, 'log'>,
  source: ReplayLog,
  place: ScanPlace,
  budget: ScanBudget,
  visit: MessageVisitor,
): boolean {
  const { log } = source;
  const end = log.stableEnd;
  place.next = Math.max(place.next, log.logStart);
  if (place.next >= end || budget.bytes <= 0) return place.next >= end;
  let hasBatch = false;
  const status = log.read(place.next, budget.bytes, (batch) => {
    if (batch.baseOffset >= end) return false;
    hasBatch = true;
    let goesOn = true;
    if (isCertain(log, batch))
      eachRecord(batch, () => {
        budget.bytes -= RECORD_COST_BYTES + batch.headersOffset + batch.headersLength - batch.keyOffset;
        if (batch.offset < place.next) return true;
        const topic = topicOfMessage(source, batch);
        goesOn = topic === null || visit(topic, batch);
        place.next = batch.offset + 1;
        return goesOn;
      });
    else budget.bytes -= batch.byteLength;
    if (goesOn) place.next = Math.max(place.next, batch.lastOffset + 1);
    return goesOn && budget.bytes > 0;
  });
  if (status !== 'ok')
    context.log.warn('replay.gap', 'records cannot be read and are left out of a replay', {
      partition: log.key,
      offset: place.next,
      status,
    });
  // Without a batch, compaction has removed everything up to the end.
  if (status !== 'ok' || !hasBatch) place.next = end;
  return place.next >= end;
}

/** The topic under which a replay delivers the record; null if it is no message. */
export function topicOfMessage(source: ReplayLog, record: RecordBatch): string | null {
  return record.valueLength < 0 || isLogOnly(record) ? null : source.topicOf(namedTopicOf(record));
}

/** Null if no client could publish to the topic that the record names. */
export function namedTopicOf(record: RecordBatch): string | null {
  const topic = topicOf(record);
  if (topic === null || !isTopicNameBytes(topic, 0, topic.length)) return null;
  const name = Buffer.from(topic.buffer, topic.byteOffset, topic.length).toString();
  return isReservedTopic(name) ? null : name;
}

/** Markers of transactions are no messages, and what was aborted never was one. */
export function isCertain({ transactions }: PartitionLog, batch: RecordBatch): boolean {
  return !batch.isControl && !transactions.isAborted(batch);
}

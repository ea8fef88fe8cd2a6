import { eachRecord } from '../../../journal/batch/each-record.js';
import type { Offset, PartitionLog, RecordBatch } from '../../../journal/ports.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { ShardCore } from '../../core/shard-core.js';
import { isLogOnly } from '../intake/log-only.js';
import { topicOf } from '../messages/record.js';
import { isReservedTopic } from '../names/topic-syntax.js';
import type { ReplayLog } from './ports.js';

/** Each record counts this much against the budget, in addition to its size. */
const RECORD_COST_BYTES = 128;
/** A batch with more records is read in several turns. */
const TURN_RECORDS_MAX = 2048;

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
    const isWhole = !isCertain(log, batch) || scanBatch(source, batch, place, budget, visit);
    if (isWhole) place.next = Math.max(place.next, batch.lastOffset + 1);
    budget.bytes -= RECORD_COST_BYTES;
    return isWhole && budget.bytes > 0;
  });
  if (status === 'corrupt') {
    context.log.warn('replay.gap', 'records cannot be read and are left out of a replay', {
      partition: log.key,
      offset: place.next,
      status,
    });
    place.next = Math.min(end, log.offsetAfterDamage(place.next));
  } else if (!hasBatch) place.next = end; // Compaction has removed everything up to the end.
  return place.next >= end;
}

/** @returns whether it has visited all messages. */
function scanBatch(source: ReplayLog, batch: RecordBatch, place: ScanPlace, budget: ScanBudget, visit: MessageVisitor): boolean {
  const isLong = batch.recordCount > TURN_RECORDS_MAX;
  const record = isLong ? source.log.keptViewOf(batch) : batch;
  if (record.index >= 0 && record.offset >= place.next) record.rewind();
  let goesOn = true;
  eachRecord(record, () => {
    // Another reader may have moved the shared view. If the way back counted, it could use up every turn.
    if (isLong && record.offset < place.next) return true;
    budget.bytes -= RECORD_COST_BYTES + record.headersOffset + record.headersLength - record.keyOffset;
    if (record.offset < place.next) return true;
    const topic = topicOfMessage(source, record);
    goesOn = (topic === null || visit(topic, record)) && (!isLong || budget.bytes > 0);
    place.next = record.offset + 1;
    return goesOn;
  });
  return goesOn;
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

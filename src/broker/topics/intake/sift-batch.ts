import type { StreamIntake } from '../../../base/stream-intake.js';
import type { Task } from '../../../base/task.js';
import { BatchView } from '../../../journal/batch/batch-view.js';
import { BatchWriter } from '../../../journal/batch/batch-writer.js';
import { AT, ATTRIBUTE, CODEC } from '../../../journal/batch/layout.js';
import { recodeBatchAsync, setAppendTime } from '../../../journal/batch/recode.js';
import { sealBatch } from '../../../journal/batch/seal.js';
import { runInTurns } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { readRecord } from '../messages/record-fields.js';
import type { AcceptedBatch, CheckedBatch } from '../publish/checked-batch.js';
import { DivertedWriter, divertedRecord } from './diverted-records.js';
import { intakeOn } from './ports.js';

/** The diverted records of a batch go into one entry of an outbox. A batch with more is refused. */
const DIVERTED_BYTES_MAX = 8 * 2 ** 20;
/** The rest of a compressed batch is compressed again if it has grown beyond this size and beyond the batch. */
const PLAIN_BYTES_MAX = 64 * 1024;
const GZIP_LEVEL = 1;
const REASONS_MAX = 100;

/** See `Intake.sift`. */
export function siftBatch(context: ShardContext, intake: StreamIntake, batch: AcceptedBatch, done: (sifted: CheckedBatch) => void): void {
  const { length } = batch.bytes;
  runInTurns(context, sift(context, intake, { ...batch, bytes: new Uint8Array(batch.bytes) }), (sifted) => {
    if (sifted.fault !== null || sifted.bytes.length <= Math.max(length, PLAIN_BYTES_MAX)) done(sifted);
    else void recodeBatchAsync(sifted.bytes, CODEC.gzip, GZIP_LEVEL).then((bytes) => context.later(() => done({ ...sifted, bytes })));
  });
}

/** Yields after each record. */
function* sift(context: ShardContext, intake: StreamIntake, batch: AcceptedBatch): Task<CheckedBatch> {
  const checks = intakeOn(context);
  const view = new BatchView();
  view.reset(batch.bytes, 0, batch.bytes.length);
  // A transaction must not commit with some of its records missing.
  let isRefused = intake.binding?.action === 'refuse' || view.isTransactional;
  let diverted: DivertedWriter | null = null;
  const bad: number[] = [];
  const reasons: string[] = [];
  while (view.next()) {
    yield;
    if (view.valueLength < 0) continue;
    const value = view.recordsBytes.subarray(view.valueOffset, view.valueOffset + view.valueLength);
    const fault = checks.faultOf(intake, value);
    if (fault === null) continue;
    if (bad.push(view.index) <= REASONS_MAX) reasons.push(fault);
    if (isRefused) continue;
    diverted ??= new DivertedWriter(intake.stream, context.nowMs);
    diverted.add(divertedRecord({ ...readRecord(view, 0, false, () => null), value }, null, fault));
    isRefused = diverted.bytes > DIVERTED_BYTES_MAX;
  }
  if (bad.length === 0) return batch;
  if (isRefused || diverted === null) {
    checks.countRefused(bad.length);
    const why = `a record does not match the schema of the topic: ${reasons[0]}`;
    return { fault: 'bad-record', why, records: bad, reasons, inflatedBytes: batch.inflatedBytes };
  }
  const bytes = yield* without(view, bad);
  view.reset(bytes, 0, bytes.length);
  const sifted = { diverted: diverted.finish(), sentCount: batch.recordCount };
  return { ...batch, bytes, recordCount: view.recordCount, maxTimestampMs: view.maxTimestamp, sifted };
}

/** Writes an uncompressed batch of the same producer, which may be empty. @param bad the ascending indexes of the records to leave out. */
function* without(view: BatchView, bad: readonly number[]): Task<Uint8Array> {
  const writer = new BatchWriter();
  writer.begin(0, view.baseTimestamp);
  view.rewind();
  for (let skipped = 0; view.next(); yield) {
    if (view.index === bad[skipped]) {
      skipped += 1;
      continue;
    }
    const { recordsBytes: from, timestamp, keyOffset, keyLength, valueOffset, valueLength, headersAt } = view;
    const [key, value] = [keyLength < 0 ? null : from, valueLength < 0 ? null : from];
    const headersLength = view.headersOffset + view.headersLength - headersAt;
    writer.append(timestamp, key, keyOffset, keyLength, value, valueOffset, valueLength, from, headersAt, headersLength);
  }
  writer.finish();
  const bytes = writer.bytes.subarray(0, writer.length);
  bytes.set(view.stored.subarray(AT.producerId, AT.recordCount), AT.producerId);
  if ((view.attributes & ATTRIBUTE.logAppendTime) !== 0) setAppendTime(bytes, view.maxTimestamp);
  else sealBatch(bytes, 0, bytes.length);
  return bytes;
}

import { BatchView } from '../../journal/batch/batch-view.js';
import { BatchWriter } from '../../journal/batch/batch-writer.js';
import { AT, BATCH_HEAD_BYTES, LENGTH_EXCLUDES, readI32 } from '../../journal/batch/layout.js';

export interface MadeBatch {
  readonly bytes: Buffer;
  /** Where each value begins. */
  readonly values: readonly number[];
}

/** Not compressed. @param value of each record. @param key likewise; null: none. */
export function makeBatch(records: number, value: Uint8Array, nowMs: number, key: Uint8Array | null = null): MadeBatch {
  const writer = new BatchWriter();
  writer.begin(0, nowMs);
  for (let record = 0; record < records; record += 1) writer.append(nowMs, key, 0, key?.length ?? 0, value, 0, value.length, null, 0, 0);
  writer.finish();
  const bytes = Buffer.from(writer.bytes.subarray(0, writer.length));
  const view = new BatchView();
  const values: number[] = [];
  view.reset(bytes, 0, bytes.length);
  while (view.next()) values.push(view.valueOffset);
  return { bytes, values };
}

/** Reads what a Fetch brings, which may end within a batch. */
export class RecordWalk {
  readonly #view = new BatchView();

  /** Visits records from `from` on, by the view of their batch. @returns the offset behind the last batch; `from` if there is none. @throws BatchError. */
  visit(bytes: Uint8Array, from: number, onRecord: (record: BatchView) => void): number {
    const view = this.#view;
    let next = from;
    for (let start = 0; start + BATCH_HEAD_BYTES <= bytes.length;) {
      const end = start + LENGTH_EXCLUDES + readI32(bytes, start + AT.batchLength);
      if (end > bytes.length) break;
      view.reset(bytes, start, end);
      next = Math.max(next, view.lastOffset + 1);
      while (!view.isControl && view.next()) if (view.offset >= from) onRecord(view);
      start = end;
    }
    return next;
  }
}

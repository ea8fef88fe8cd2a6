import { assert } from '../../../base/assert.js';
import { BatchWriter } from '../../../journal/batch/batch-writer.js';
import type { UploadedBatch } from '../../../journal/direct/ports.js';
import type { OpenBatch } from '../../../journal/ports.js';
import type { RecordSink } from '../messages/append-record.js';
import type { LoggedRun } from '../publish/logged-run.js';
import type { HeldBatch } from './ports.js';

/** A batch takes no further run at this size, so that Kafka's consumers get it within their default limits. */
const BATCH_BYTES = 256 * 1024;

/** A run whose records are in a batch for the remote store. */
export interface HeldRun {
  readonly run: LoggedRun;
  /** The index of its first record in the batch. */
  readonly recordIndex: number;
  readonly batch: RunBatch;
}

/** The records of runs for one partition of a direct stream. They get one reference in the log, so all are stored or none is. */
export class RunBatch implements HeldBatch {
  count = 0;
  uploaded: UploadedBatch | null = null;
  /** The reference, once the first run has appended it. */
  appended: OpenBatch | null = null;
  readonly #runs: HeldRun[] = [];
  readonly #isShared: boolean;
  readonly #offer: (run: HeldRun) => void;
  #writer: BatchWriter | null = new BatchWriter();

  /** @param isShared false for a run that may be refused by itself. @param offer gets each run in order when the upload has ended. */
  constructor(nowMs: number, isShared: boolean, offer: (run: HeldRun) => void) {
    this.#isShared = isShared;
    this.#offer = offer;
    this.#writer?.begin(0, nowMs);
  }

  get takesMore(): boolean {
    return this.#isShared && this.#writer !== null && this.#writer.length < BATCH_BYTES;
  }

  /** @param write appends the records of the run. @returns the bytes by which the batch has grown. */
  add(run: LoggedRun, write: (batch: RecordSink) => void): number {
    const writer = this.#open();
    const before = this.count === 0 ? 0 : writer.length;
    this.#runs.push({ run, recordIndex: this.count, batch: this });
    write({
      writer,
      added: (count) => {
        this.count += count;
      },
    });
    return writer.length - before;
  }

  close(): Uint8Array {
    const writer = this.#open();
    this.#writer = null;
    writer.finish();
    return writer.bytes.slice(0, writer.length);
  }

  append(uploaded: UploadedBatch | null): void {
    this.#writer = null;
    this.uploaded = uploaded;
    for (const run of this.#runs) this.#offer(run);
  }

  #open(): BatchWriter {
    assert(this.#writer !== null, 'the batch is not closed');
    return this.#writer;
  }
}

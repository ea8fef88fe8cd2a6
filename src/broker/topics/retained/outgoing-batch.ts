import type { BufferPool } from '../../../base/buffer-pool.js';
import type { RetainStatus } from '../../core/model.js';
import type { OutboxDraft } from '../../core/outbox/ports.js';
import type { WaitingPage } from '../publish/waiting-runs.js';
import { ChangeBatchReader, ChangeBatchWriter } from './change-batch.js';
import { LatestChanges } from './latest-changes.js';
import type { RecordReferences } from './record-references.js';
import type { BatchInFlight, RetainedInFlight } from './retained-in-flight.js';

/** The changes of a batch that were not stored, by their index in it. */
export type Refusals = readonly (readonly [index: number, status: RetainStatus])[];

interface Lingering {
  /** Called when the batch should leave at once. */
  readonly end: () => void;
  readonly buffers: BufferPool;
}

/** Changes on their way to one log group, and the callers that wait for them. */
export class OutgoingBatch implements OutboxDraft<Uint8Array>, BatchInFlight {
  readonly changes: ChangeBatchWriter;
  /** A batch that lingers gets its changes through this. Nobody waits for such a batch, except new subscriptions. */
  readonly latest: LatestChanges | null;
  readonly lingers: boolean;
  readonly hurry: () => void;
  /** Null if some change has no record that the outbox may refer to. */
  records: RecordReferences | null = null;
  /** The pages and rows of the runs whose acknowledgements wait for this batch. They share one callback. */
  readonly pages: WaitingPage[] = [];
  readonly rows: number[] = [];
  readonly beganAtMs: number;
  readonly #waiters: { readonly index: number; readonly done: (status: RetainStatus) => void }[] = [];
  readonly #endFlight: () => void;
  #topics: Set<string> | null = null;
  /** The bytes of the changes whose topics are in `#topics`. */
  #decodedBytes = 0;

  constructor(inFlight: RetainedInFlight, nowMs: number, lingering: Lingering | null = null) {
    this.lingers = lingering !== null;
    this.hurry = lingering?.end ?? (() => {});
    this.latest = lingering && new LatestChanges(lingering.buffers);
    this.changes = this.latest?.writer ?? new ChangeBatchWriter();
    this.beganAtMs = nowMs;
    this.#endFlight = inFlight.beginBatch(this);
  }

  /** Waits for the outcome of the change that was added last. An outbox reports no refusals, so only a direct batch has them. */
  awaitLast(done: (status: RetainStatus) => void): void {
    this.#waiters.push({ index: this.changes.count - 1, done });
  }

  topics(): ReadonlySet<string> {
    this.#topics ??= new Set();
    if (this.#decodedBytes < this.changes.length) {
      const reader = new ChangeBatchReader(this.changes.bytes.subarray(this.#decodedBytes));
      while (reader.next()) this.#topics.add(reader.readTopic());
      this.#decodedBytes = this.changes.length;
    }
    return this.#topics;
  }

  finish(): Uint8Array {
    return this.latest?.finish() ?? this.changes.bytes;
  }

  reference(): unknown {
    return this.records?.reference ?? null;
  }

  onOutcome(): void {
    this.onAnswer([]);
  }

  /** @param refusals null if the outcome is unknown. */
  onAnswer(refusals: Refusals | null): void {
    this.#endFlight();
    this.changes.release();
    const statuses = refusals === null || refusals.length === 0 ? null : new Map(refusals);
    for (const { index, done } of this.#waiters) done(refusals === null ? 'not-stored' : (statuses?.get(index) ?? 'stored'));
  }
}

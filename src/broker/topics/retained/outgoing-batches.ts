import type { Features } from '../../../base/features.js';
import { partitionOfKey } from '../../../base/murmur2.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { behindTopicOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { LogTarget, RetainStatus } from '../../core/model.js';
import type { Outbox, OutboxDraft, OutboxKind } from '../../core/outbox/ports.js';
import type { GroupRequests, RequestKind } from '../../core/peers/ports.js';
import type { WaitingPage } from '../publish/waiting-runs.js';
import { ChangeBatchReader, ChangeBatchWriter, type ChangeView } from './change-batch.js';
import type { BatchInFlight, RetainedInFlight } from './retained-in-flight.js';

/** A batch is applied in one piece. This size bounds that to about a millisecond. */
const BATCH_BYTES_MAX = 48 * 1024;
/** The time limit of a waiting SUBSCRIBE counts from the start of a batch, so a batch behind a slow commit must not go on growing. */
const BATCH_AGE_MS_MAX = 100;

/** The changes of a batch that were not stored, by their index in it. */
export type Refusals = readonly (readonly [index: number, status: RetainStatus])[];

/** Both kinds carry the bytes that change-batch.ts describes. */
export const RETAIN_BATCH: OutboxKind<Uint8Array> = { name: 'retain-batch' };
export const RETAIN_BATCH_DIRECTLY: RequestKind<Uint8Array, Refusals> = {
  name: 'retain-batch',
  feature: 'retained-batches',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** The stream `mqtt.retained`. */
export interface RetainedStream {
  /** Finds the partition and key of a routing name. */
  resolve(topic: string): LogTarget;
  /** Lists all partitions in order. It is called for every message. */
  targets(): readonly LogTarget[];
}

export interface OutgoingBatchesParts {
  readonly stream: RetainedStream;
  readonly features: Features;
  readonly outbox: Outbox;
  readonly peers: Pick<GroupRequests, 'ask'>;
  readonly inFlight: RetainedInFlight;
}

/** Changes on their way to one log group, and the callers that wait for them. */
export class OutgoingBatch implements OutboxDraft<Uint8Array>, BatchInFlight {
  readonly changes: ChangeBatchWriter = new ChangeBatchWriter();
  /** The pages and rows of the runs whose acknowledgements wait for this batch. They share one callback. */
  readonly pages: WaitingPage[] = [];
  readonly rows: number[] = [];
  readonly beganAtMs: number;
  readonly #waiters: { readonly index: number; readonly done: (status: RetainStatus) => void }[] = [];
  readonly #endFlight: () => void;
  #topics: Set<string> | null = null;
  /** The bytes of the changes whose topics are in `#topics`. */
  #decodedBytes = 0;

  constructor(inFlight: RetainedInFlight, nowMs: number) {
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
    return this.changes.bytes;
  }

  onOutcome(): void {
    this.onAnswer([]);
  }

  /** @param refusals null if the outcome is unknown. */
  onAnswer(refusals: Refusals | null): void {
    this.#endFlight();
    const statuses = refusals === null || refusals.length === 0 ? null : new Map(refusals);
    for (const { index, done } of this.#waiters) done(refusals === null ? 'not-stored' : (statuses?.get(index) ?? 'stored'));
  }
}

/** Collects this shard's changes of retained messages: logged ones until their commit is closed, and direct ones until the turn ends. */
export class OutgoingBatches {
  readonly #parts: OutgoingBatchesParts;
  readonly #direct = new Map<GroupId, OutgoingBatch>();
  #keyBytes: Buffer = Buffer.alloc(0);

  constructor(parts: OutgoingBatchesParts) {
    this.#parts = parts;
  }

  /** Finds the partition that keeps the change's topic. The result has no key. */
  targetOf({ key, bytes, offset }: ChangeView): LogTarget {
    const targets = this.#parts.stream.targets();
    if (key === '') return targets[partitionOfKey(bytes, targets.length, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset))];
    const bytesMax = 3 * key.length; // UTF-8 has at most three bytes for a code unit.
    if (this.#keyBytes.length < bytesMax) this.#keyBytes = Buffer.alloc(bytesMax);
    return targets[partitionOfKey(this.#keyBytes, targets.length, 0, this.#keyBytes.write(key))];
  }

  /** Adds a change to the open entry of `source`. @returns null if the cluster has no batches yet. Nothing was written then. */
  addLogged(source: GroupLog, { group, partition }: LogTarget, change: ChangeView, nowMs: number): OutgoingBatch | null {
    const { outbox, features, inFlight } = this.#parts;
    const draft = outbox.draftOf(source, group);
    let batch = draft instanceof OutgoingBatch && nowMs - draft.beganAtMs < BATCH_AGE_MS_MAX ? draft : null;
    if (batch === null) {
      if (!features.has('retained-batches')) return null;
      batch = new OutgoingBatch(inFlight, nowMs);
      outbox.beginDraft(source, group, RETAIN_BATCH, batch);
    }
    batch.changes.add(change, partition);
    if (batch.changes.length >= BATCH_BYTES_MAX) outbox.finishDraft(source, group);
    return batch;
  }

  /** Adds a change that is made in memory alone if the disk is full. @returns null if the cluster has no batches yet. */
  addDirect(change: ChangeView, nowMs: number): OutgoingBatch | null {
    const { features, inFlight } = this.#parts;
    const { group, partition } = this.targetOf(change);
    if ((this.#direct.get(group)?.changes.length ?? 0) >= BATCH_BYTES_MAX) this.sendDirect(group);
    let batch = this.#direct.get(group);
    if (batch === undefined) {
      if (!features.has('retained-batches')) return null;
      batch = new OutgoingBatch(inFlight, nowMs);
      this.#direct.set(group, batch);
    }
    batch.changes.add(change, partition);
    return batch;
  }

  /** Sends the direct changes for a log group now, so that a later request cannot overtake them. */
  sendDirect(group: GroupId): void {
    const batch = this.#direct.get(group);
    if (batch === undefined) return;
    this.#direct.delete(group);
    this.#parts.peers.ask(RETAIN_BATCH_DIRECTLY, group, batch.finish(), (refusals) => batch.onAnswer(refusals));
  }

  /** Sends all direct changes. @returns whether there were any. */
  endTurn(): boolean {
    if (this.#direct.size === 0) return false;
    for (const group of this.#direct.keys()) this.sendDirect(group);
    return true;
  }
}

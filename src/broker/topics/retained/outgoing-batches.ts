import { BufferPool } from '../../../base/buffer-pool.js';
import { murmur2, partitionOfHash } from '../../../base/murmur2.js';
import type { GroupId, GroupLog, OpenBatch } from '../../../journal/ports.js';
import { behindTopicOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { Outbox, OutboxKind } from '../../core/outbox/ports.js';
import type { GroupRequests, RequestKind } from '../../core/peers/ports.js';
import type { ShardLimits } from '../limits.js';
import type { LoggedRun } from '../publish/logged-run.js';
import { ChangeView } from './change-batch.js';
import { OutgoingBatch, type Refusals } from './outgoing-batch.js';
import { keepsRecords, RecordReferences } from './record-references.js';
import type { RetainedInFlight } from './retained-in-flight.js';

/** A batch is applied in one piece. This size bounds that to about a millisecond. */
const BATCH_BYTES_MAX = 48 * 1024;
/** The time limit of a waiting SUBSCRIBE counts from the start of a batch, so a batch behind a slow commit must not go on growing. */
const BATCH_AGE_MS_MAX = 300;
/** The limits of a batch that lingers, without and with the changes that were replaced. */
const LIVE_BYTES_MAX = 96 * 1024;
const LINGERING_BYTES_MAX = 512 * 1024;
/** When so much waits in an outbox, publishers wait for the store again. That slows them down long before the outbox refuses them. */
const BACKLOG_BYTES_MAX = 512 * 1024;
const TICKS_PER_SECOND = 10;

/** Both kinds carry the bytes that change-batch.ts describes. */
export const RETAIN_BATCH: OutboxKind<Uint8Array> = { name: 'retain-batch' };
export const RETAIN_BATCH_DIRECTLY: RequestKind<Uint8Array, Refusals> = {
  name: 'retain-batch',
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
  readonly outbox: Outbox;
  readonly peers: Pick<GroupRequests, 'ask'>;
  readonly inFlight: RetainedInFlight;
  readonly limits: Pick<ShardLimits, 'retainedCollectRate'>;
}

/** Collects this shard's changes of retained messages: logged ones until their commit is closed, and direct ones until the turn ends. */
export class OutgoingBatches {
  /** Callers describe their change here, so that it needs no object. Each tick replaces it, or it would keep a large packet alive. */
  change: ChangeView = new ChangeView();
  readonly #parts: OutgoingBatchesParts;
  readonly #direct = new Map<GroupId, OutgoingBatch>();
  readonly #buffers = new BufferPool();
  #keyBytes: Buffer = Buffer.alloc(0);
  /** The changes that `addRecorded` has taken since the last tick, and between the last two. */
  #recordedInTick = 0;
  #recordedBefore = 0;

  constructor(parts: OutgoingBatchesParts) {
    this.#parts = parts;
  }

  /** Finds the partition that keeps the change's topic. The result has no key. */
  targetOf(change: ChangeView): LogTarget {
    const targets = this.#parts.stream.targets();
    return targets[partitionOfHash(this.#hashOf(change), targets.length)];
  }

  /** Adds a change to the open entry of `source`. */
  addLogged(source: GroupLog, { group, partition }: LogTarget, change: ChangeView, nowMs: number): OutgoingBatch {
    const { outbox, inFlight } = this.#parts;
    let batch = this.#draftOf(source, group, nowMs);
    if (batch === null || batch.lingers) {
      batch = new OutgoingBatch(inFlight, nowMs);
      outbox.beginDraft(source, group, RETAIN_BATCH, batch);
    }
    batch.records = null;
    batch.changes.add(change, partition);
    if (batch.changes.length >= BATCH_BYTES_MAX) outbox.finishDraft(source, group);
    return batch;
  }

  /** Like `addLogged`, for the message of a run whose record is the last one in `records`. The outbox refers to that if it can. */
  addRecorded(source: GroupLog, run: LoggedRun, records: OpenBatch, change: ChangeView, nowMs: number): OutgoingBatch {
    const { outbox, stream } = this.#parts;
    const targets = stream.targets();
    const hash = this.#hashOf(change);
    const target = targets[partitionOfHash(hash, targets.length)];
    if (records.partition.group !== source || !keepsRecords(run.target.settings)) return this.addLogged(source, target, change, nowMs);
    let batch = this.#draftOf(source, target.group, nowMs);
    if (batch === null || (batch.records !== null && batch.records.partitions !== targets.length)) {
      batch = this.#beginRecorded(source, target.group, nowMs);
    }
    const { changes, latest } = batch;
    this.#recordedInTick += 1;
    batch.records?.add(run.tenant.name, change.tenantNumber, run.target, records);
    if (latest === null) changes.add(change, target.partition);
    else latest.add(change, target.partition, hash);
    const isFull =
      latest === null ? changes.length >= BATCH_BYTES_MAX : latest.liveBytes >= LIVE_BYTES_MAX || changes.length >= LINGERING_BYTES_MAX;
    if (isFull || batch.records?.isFull === true) outbox.finishDraft(source, target.group);
    return batch;
  }

  onTick(): void {
    this.#recordedBefore = this.#recordedInTick;
    this.#recordedInTick = 0;
    if (this.change.length > 0) this.change = new ChangeView();
  }

  /** Adds a change that is made in memory alone if the disk is full. */
  addDirect(change: ChangeView, nowMs: number): OutgoingBatch {
    const { inFlight } = this.#parts;
    const { group, partition } = this.targetOf(change);
    if ((this.#direct.get(group)?.changes.length ?? 0) >= BATCH_BYTES_MAX) this.sendDirect(group);
    let batch = this.#direct.get(group);
    if (batch === undefined) {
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

  /** @returns the unfinished batch of an outbox, if it takes more changes. */
  #draftOf(source: GroupLog, target: GroupId, nowMs: number): OutgoingBatch | null {
    const draft = this.#parts.outbox.draftOf(source, target);
    return draft instanceof OutgoingBatch && nowMs - draft.beganAtMs < BATCH_AGE_MS_MAX ? draft : null;
  }

  #beginRecorded(source: GroupLog, target: GroupId, nowMs: number): OutgoingBatch {
    const { outbox, inFlight, stream, limits } = this.#parts;
    const rate = Math.max(this.#recordedInTick + 1, this.#recordedBefore) * TICKS_PER_SECOND;
    const isBusy = limits.retainedCollectRate > 0 && rate >= limits.retainedCollectRate;
    const endLingering = (): void => {
      if (outbox.draftOf(source, target) === batch) outbox.finishDraft(source, target);
    };
    const lingers = isBusy && outbox.bytesOf(source) < BACKLOG_BYTES_MAX;
    const batch: OutgoingBatch = new OutgoingBatch(inFlight, nowMs, lingers ? { end: endLingering, buffers: this.#buffers } : null);
    batch.records = new RecordReferences(stream.targets().length);
    outbox.beginDraft(source, target, RETAIN_BATCH, batch);
    return batch;
  }

  #hashOf({ key, bytes, offset }: ChangeView): number {
    if (key === '') return murmur2(bytes, topicOffsetOf(bytes, offset), behindTopicOf(bytes, offset));
    const bytesMax = 3 * key.length; // UTF-8 has at most three bytes for a code unit.
    if (this.#keyBytes.length < bytesMax) this.#keyBytes = Buffer.alloc(bytesMax);
    return murmur2(this.#keyBytes, 0, this.#keyBytes.write(key));
  }
}

import type { BatchOutcome, MessageBatch, PublishOutcome, QueueMessage } from '../../../broker/queues/ports.js';
import { AMQP_DROP } from '../../../telemetry/metrics/drops.js';
import type { Outcome } from '../message/ports.js';
import { keyLengthOf, priorityIn, writeKey } from '../message/record.js';
import type { QueueEntry } from '../topology/ports.js';
import type { ModelParts } from './parts.js';
import type { ClientEvents, Prepared, Receipts } from './ports.js';

/** What a message counts for each of its destinations, beside its bytes. */
export const COPY_BYTES = 256;
const CLIENT_BYTES_MAX = 8 * 2 ** 20;
/** Above this, a client may have only one message unanswered, and nothing more is sent to the queues. */
const SHARD_BYTES_MAX = 64 * 2 ** 20;
/** The limits of one flush. A message for thousands of queues is sent over several turns. */
const FLUSH_BYTES_MAX = 16 * 2 ** 20;
const FLUSH_BATCHES_MAX = 512;
/** A longer body is packed when the size of its batch is known, because a buffer that grows would copy it again. */
const SHORT_BODY_BYTES_MAX = 4096;
const EXPECTED_BYTES_MAX = 2 ** 20;

/** A queue that is deleted meanwhile counts as having the message, as in RabbitMQ. */
const OUTCOMES: Readonly<Record<PublishOutcome, Outcome>> = {
  stored: 'accepted',
  'no-queue': 'accepted',
  refused: 'refused',
  'too-large': 'failed',
  'no-room': 'failed',
  unknown: 'failed',
};

const DROPS: Readonly<Record<Exclude<PublishOutcome, 'stored'>, number>> = {
  'no-queue': AMQP_DROP.unroutable,
  refused: AMQP_DROP.queueLimit,
  'too-large': AMQP_DROP.notStored,
  'no-room': AMQP_DROP.notStored,
  unknown: AMQP_DROP.notStored,
};

/** The bytes of one client that wait for an outcome. */
export class Window {
  readonly #events: ClientEvents;
  #bytes = 0;
  #isFull = false;

  constructor(events: ClientEvents) {
    this.#events = events;
  }

  change(bytes: number, isShardFull: boolean): void {
    this.#bytes += bytes;
    const bytesMax = isShardFull ? 0 : this.#isFull ? CLIENT_BYTES_MAX / 2 : CLIENT_BYTES_MAX;
    const isFull = this.#bytes > bytesMax;
    // Only the client's own publish fills its window.
    if (isFull === this.#isFull || (isFull && bytes < 0)) return;
    this.#isFull = isFull;
    this.#events.onBackPressure(isFull);
  }
}

/** A message until all of its destinations have answered. */
export interface Pending {
  readonly window: Window;
  readonly receipts: Receipts | null;
  readonly sequence: number;
  readonly bytes: number;
  destinations: number;
  outcome: Outcome;
  refusedBy: string | null;
  /** A pooled copy of a large body for several queues. All their batches refer to it. */
  sharedBody: Uint8Array | null;
}

/** Consecutive messages of one channel that have the same queue as their only destination. */
interface Run {
  readonly window: Window;
  readonly receipts: Receipts | null;
  readonly firstSequence: number;
  count: number;
  bytes: number;
}

/** The messages of one turn for one queue: first the runs, which are packed already, and then the others. */
interface Batch {
  readonly queue: QueueEntry;
  packed: MessageBatch | null;
  readonly runs: Run[];
  messages: QueueMessage[];
  readonly pending: Pending[];
  /** A shared body counts only for the first batch of a flush that has it, and only once that is sent. */
  bytes: number;
}

/** The batches and bytes that one flush has sent so far. */
interface Flush {
  batches: number;
  bytes: number;
  readonly sharedBodies: Set<Uint8Array>;
  /** The part of `bytes` that is in shared bodies. */
  sharedBytes: number;
}

function beginFlush(): Flush {
  return { batches: 0, bytes: 0, sharedBodies: new Set(), sharedBytes: 0 };
}

/** Collects the publishes of all clients of a shard, and sends one request for each leader and turn. */
export class Publisher {
  readonly #parts: ModelParts;
  readonly #onAnswered: () => void;
  #open = new Map<string, Batch>();
  /** What a flush could not send, oldest first, and the requests that wait behind it. These batches own their bytes. */
  readonly #backlog = new Set<Batch | (() => void)>();
  readonly #answered = new Set<Receipts>();
  /** The size of the last batch of each queue, with which its next buffer begins. */
  readonly #expectedBytes = new WeakMap<QueueEntry, number>();
  #pendingBytes = 0;
  #sentBytes = 0;
  #isResuming = false;

  /** @param onAnswered follows the callbacks of each answer. */
  constructor(parts: ModelParts, onAnswered: () => void) {
    this.#parts = parts;
    this.#onAnswered = onAnswered;
  }

  begin(window: Window, receipts: Receipts | null, sequence: number, bytes: number, destinations: number): Pending {
    const pending: Pending = {
      window,
      receipts,
      sequence,
      bytes: (bytes + COPY_BYTES) * destinations,
      destinations,
      outcome: 'accepted',
      refusedBy: null,
      sharedBody: null,
    };
    this.#pendingBytes += pending.bytes;
    window.change(pending.bytes, this.#pendingBytes > SHARD_BYTES_MAX);
    return pending;
  }

  /**
   * Takes a short message whose only destination is the queue, without allocating anything for it.
   * @returns false if the message needs `begin` and `add`.
   */
  maybeAddToRun(
    queue: QueueEntry,
    { message, priority, ttlMs }: Prepared,
    window: Window,
    receipts: Receipts | null,
    sequence: number,
  ): boolean {
    if (message.body.length > SHORT_BODY_BYTES_MAX) return false;
    const batch = this.#batchFor(queue);
    if (batch.messages.length > 0) return false;
    const keyLength = keyLengthOf(message);
    const bytes = keyLength + message.body.length + COPY_BYTES;
    batch.packed ??= this.#parts.queues.openBatch(this.#expectedBytes.get(queue) ?? bytes);
    const keyAt = batch.packed.addWithoutKey(keyLength, message.body, priorityIn(queue, priority), ttlMs);
    writeKey(batch.packed.bytes, keyAt, message);
    batch.bytes += bytes;
    const run = batch.runs.at(-1);
    if (run?.window === window && run.receipts === receipts && (receipts === null || run.firstSequence + run.count === sequence)) {
      run.count += 1;
      run.bytes += bytes;
    } else batch.runs.push({ window, receipts, firstSequence: sequence, count: 1, bytes });
    this.#pendingBytes += bytes;
    window.change(bytes, this.#pendingBytes > SHARD_BYTES_MAX);
    return true;
  }

  add(queue: QueueEntry, message: QueueMessage, pending: Pending): void {
    const batch = this.#batchFor(queue);
    if (this.#parts.queues.mayAddByReference(message)) pending.sharedBody ??= this.#parts.buffers.join([message.value]);
    const { sharedBody } = pending;
    batch.messages.push(sharedBody === null ? message : { ...message, value: sharedBody });
    batch.pending.push(pending);
    batch.bytes += message.key.length + (sharedBody === null ? message.value.length : 0) + COPY_BYTES;
  }

  /** One destination has answered. The receipts are sent with the next flush. */
  finish(pending: Pending, outcome: Outcome, queue: string | null): void {
    if (outcome !== 'accepted' && outcome !== 'released' && pending.outcome === 'accepted') {
      pending.outcome = outcome;
      pending.refusedBy = queue;
    }
    pending.destinations -= 1;
    if (pending.destinations > 0) return;
    // After a failure, a leader on this shard may still read the body.
    if (pending.sharedBody !== null && pending.outcome === 'accepted') this.#parts.buffers.release(pending.sharedBody);
    this.#pendingBytes -= pending.bytes;
    this.report(pending.receipts, pending.sequence, pending.outcome, pending.refusedBy);
    pending.window.change(-pending.bytes, this.#pendingBytes > SHARD_BYTES_MAX);
  }

  report(receipts: Receipts | null, sequence: number, outcome: Outcome, queue: string | null): void {
    if (receipts === null) return;
    if (outcome === 'accepted' || outcome === 'released') this.#parts.traffic.totals.confirmed += 1;
    receipts.onOutcome(sequence, outcome, queue);
    this.#answered.add(receipts);
  }

  /** Runs a request when the earlier publishes have been sent, so that it takes effect after them. Follow `flush` with it. */
  whenSent(request: () => void): void {
    if (this.#backlog.size === 0) request();
    else this.#backlog.add(request);
  }

  /** Lets requests overtake a backlog that waits for disk space, because consuming, purging and deleting make room. */
  onTick(): void {
    if (this.#sentBytes < SHARD_BYTES_MAX || !this.#parts.queues.isStalled) return;
    for (const next of [...this.#backlog]) if (typeof next === 'function' && this.#backlog.delete(next)) next();
  }

  flush(): void {
    if (this.#open.size > 0) this.#sendOpen();
    this.#parts.queues.flushBatches();
    for (const receipts of this.#answered) {
      this.#answered.delete(receipts);
      receipts.onOutcomesEnd();
    }
  }

  #batchFor(queue: QueueEntry): Batch {
    let batch = this.#open.get(queue.storage);
    if (batch === undefined) {
      batch = { queue, packed: null, runs: [], messages: [], pending: [], bytes: 0 };
      this.#open.set(queue.storage, batch);
    }
    return batch;
  }

  #sendOpen(): void {
    const batches = [...this.#open.values()];
    this.#open = new Map(); // V8 keeps the entries of a cleared map until the next full collection.
    const flush = beginFlush();
    for (const batch of batches) {
      if (this.#backlog.size > 0 || !this.#maySend(batch, flush)) break;
      this.#send(batch, flush);
    }
    if (flush.batches === batches.length) return;
    const bodies = new Map<Uint8Array, Uint8Array>();
    for (const batch of batches.slice(flush.batches)) {
      batch.messages = batch.messages.map((message, at) => {
        if (batch.pending[at].sharedBody !== null) return message;
        const value = bodies.get(message.value) ?? Buffer.from(message.value);
        bodies.set(message.value, value);
        return { ...message, value };
      });
      this.#backlog.add(batch);
    }
    this.#resumeLater();
  }

  /** Shared bodies hold back only the batches that bring another one. Otherwise a very large body would travel alone for each queue. */
  #maySend(batch: Batch | null, { batches, bytes, sharedBodies, sharedBytes }: Flush): boolean {
    const bringsBody = sharedBytes > 0 && batch?.pending.some(({ sharedBody }) => sharedBody !== null && !sharedBodies.has(sharedBody));
    const exemptBytes = bringsBody ? 0 : sharedBytes;
    return batches < FLUSH_BATCHES_MAX && bytes - exemptBytes < FLUSH_BYTES_MAX && this.#sentBytes - exemptBytes < SHARD_BYTES_MAX;
  }

  #send(batch: Batch, flush: Flush): void {
    const { queues } = this.#parts;
    const packed = batch.packed ?? queues.openBatch(batch.bytes);
    for (let at = 0; at < batch.messages.length; at += 1) {
      if (batch.pending[at].sharedBody === null) packed.add(batch.messages[at]);
      else packed.addByReference(batch.messages[at]);
    }
    batch.messages = [];
    if (batch.runs.length > 0) this.#expectedBytes.set(batch.queue, Math.min(batch.bytes, EXPECTED_BYTES_MAX));
    for (const body of packed.values) {
      if (flush.sharedBodies.has(body)) continue;
      flush.sharedBodies.add(body);
      flush.sharedBytes += body.length;
      batch.bytes += body.length;
    }
    flush.batches += 1;
    flush.bytes += batch.bytes;
    this.#sentBytes += batch.bytes;
    queues.publishBatch(batch.queue.storage, packed, (outcomes) => this.#onOutcomes(batch, outcomes));
  }

  #onOutcomes({ queue, runs, pending, bytes }: Batch, outcomes: BatchOutcome): void {
    const outcomeAt = (at: number): Outcome => OUTCOMES[typeof outcomes === 'string' ? outcomes : outcomes[at]];
    let first = 0;
    this.#sentBytes -= bytes;
    for (const run of runs) {
      for (let at = 0; run.receipts !== null && at < run.count; at += 1) {
        const outcome = outcomeAt(first + at);
        this.report(run.receipts, run.firstSequence + at, outcome, outcome === 'accepted' ? null : queue.name);
      }
      first += run.count;
      this.#pendingBytes -= run.bytes;
      run.window.change(-run.bytes, this.#pendingBytes > SHARD_BYTES_MAX);
    }
    for (let at = 0; at < pending.length; at += 1) this.finish(pending[at], outcomeAt(first + at), queue.name);
    for (let at = 0; outcomes !== 'stored' && at < first + pending.length; at += 1) {
      const outcome = typeof outcomes === 'string' ? outcomes : outcomes[at];
      if (outcome !== 'stored') this.#parts.counts[DROPS[outcome]] += 1;
    }
    this.#resumeLater();
    this.#onAnswered();
  }

  #resumeLater(): void {
    if (this.#isResuming || this.#backlog.size === 0 || this.#sentBytes >= SHARD_BYTES_MAX) return;
    this.#isResuming = true;
    this.#parts.later(() => {
      this.#isResuming = false;
      const flush = beginFlush();
      for (const next of this.#backlog) {
        if (!this.#maySend(typeof next === 'function' ? null : next, flush)) break;
        this.#backlog.delete(next);
        if (typeof next === 'function') {
          this.#parts.queues.flushBatches();
          flush.batches += 1;
          flush.sharedBodies.clear();
          next();
        } else this.#send(next, flush);
      }
      this.#resumeLater();
      this.#onAnswered();
    });
  }
}

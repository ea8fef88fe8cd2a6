import type { PublishOutcome, QueueMessage } from '../../../broker/queues/ports.js';
import type { Outcome } from '../message/ports.js';
import type { QueueEntry } from '../topology/ports.js';
import type { ModelParts } from './parts.js';
import type { ClientEvents, Receipts } from './ports.js';

/** What a message counts for each of its destinations, beside its bytes. */
export const COPY_BYTES = 256;
const CLIENT_BYTES_MAX = 8 * 2 ** 20;
/** Above this, a client may have only one message unanswered, and nothing more is sent to the queues. */
const SHARD_BYTES_MAX = 64 * 2 ** 20;
/** The limits of one flush. A message for thousands of queues is sent over several turns. */
const FLUSH_BYTES_MAX = 16 * 2 ** 20;
const FLUSH_BATCHES_MAX = 512;

/** A queue that is deleted meanwhile counts as having the message, as in RabbitMQ. */
const OUTCOMES: Readonly<Record<PublishOutcome, Outcome>> = {
  stored: 'accepted',
  'no-queue': 'accepted',
  refused: 'refused',
  'too-large': 'failed',
  'no-room': 'failed',
  unknown: 'failed',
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
}

interface Batch {
  readonly queue: QueueEntry;
  messages: QueueMessage[];
  readonly pending: Pending[];
  bytes: number;
}

/** Collects the publishes of all clients of a shard, and sends one request for each queue and turn. */
export class Publisher {
  readonly #parts: ModelParts;
  readonly #onAnswered: () => void;
  readonly #open = new Map<string, Batch>();
  /** What a flush could not send, oldest first, and the requests that wait behind it. These batches own their bytes. */
  readonly #backlog = new Set<Batch | (() => void)>();
  readonly #answered = new Set<Receipts>();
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
    };
    this.#pendingBytes += pending.bytes;
    window.change(pending.bytes, this.#pendingBytes > SHARD_BYTES_MAX);
    return pending;
  }

  add(queue: QueueEntry, message: QueueMessage, pending: Pending): void {
    let batch = this.#open.get(queue.storage);
    if (batch === undefined) {
      batch = { queue, messages: [], pending: [], bytes: 0 };
      this.#open.set(queue.storage, batch);
    }
    batch.messages.push(message);
    batch.pending.push(pending);
    batch.bytes += message.key.length + message.value.length + COPY_BYTES;
  }

  /** One destination has answered. The receipts are sent with the next flush. */
  finish(pending: Pending, outcome: Outcome, queue: string | null): void {
    if (outcome !== 'accepted' && outcome !== 'released' && pending.outcome === 'accepted') {
      pending.outcome = outcome;
      pending.refusedBy = queue;
    }
    pending.destinations -= 1;
    if (pending.destinations > 0) return;
    this.#pendingBytes -= pending.bytes;
    this.report(pending.receipts, pending.sequence, pending.outcome, pending.refusedBy);
    pending.window.change(-pending.bytes, this.#pendingBytes > SHARD_BYTES_MAX);
  }

  report(receipts: Receipts | null, sequence: number, outcome: Outcome, queue: string | null): void {
    if (receipts === null) return;
    receipts.onOutcome(sequence, outcome, queue);
    this.#answered.add(receipts);
  }

  /** Runs a request when the earlier publishes have been sent, so that it takes effect after them. Follow `flush` with it. */
  whenSent(request: () => void): void {
    if (this.#backlog.size === 0) request();
    else this.#backlog.add(request);
  }

  flush(): void {
    if (this.#open.size > 0) this.#sendOpen();
    for (const receipts of this.#answered) {
      this.#answered.delete(receipts);
      receipts.onOutcomesEnd();
    }
  }

  #sendOpen(): void {
    const batches = [...this.#open.values()];
    this.#open.clear();
    let sent = 0;
    for (let bytes = 0; sent < batches.length && this.#backlog.size === 0 && this.#maySend(sent, bytes); sent += 1) {
      bytes += batches[sent].bytes;
      this.#send(batches[sent]);
    }
    if (sent === batches.length) return;
    const bodies = new Map<Uint8Array, Uint8Array>();
    for (const batch of batches.slice(sent)) {
      batch.messages = batch.messages.map((message) => {
        const value = bodies.get(message.value) ?? Buffer.from(message.value);
        bodies.set(message.value, value);
        return { ...message, value };
      });
      this.#backlog.add(batch);
    }
    this.#resumeLater();
  }

  #maySend(batches: number, bytes: number): boolean {
    return batches < FLUSH_BATCHES_MAX && bytes < FLUSH_BYTES_MAX && this.#sentBytes < SHARD_BYTES_MAX;
  }

  #send({ queue, messages, pending, bytes }: Batch): void {
    this.#sentBytes += bytes;
    this.#parts.queues.publish(queue.storage, messages, (outcomes) => {
      this.#sentBytes -= bytes;
      for (let at = 0; at < outcomes.length; at += 1) this.finish(pending[at], OUTCOMES[outcomes[at]], queue.name);
      this.#resumeLater();
      this.#onAnswered();
    });
  }

  #resumeLater(): void {
    if (this.#isResuming || this.#backlog.size === 0 || this.#sentBytes >= SHARD_BYTES_MAX) return;
    this.#isResuming = true;
    this.#parts.later(() => {
      this.#isResuming = false;
      let sent = 0;
      let bytes = 0;
      for (const next of this.#backlog) {
        if (!this.#maySend(sent, bytes)) break;
        this.#backlog.delete(next);
        sent += 1;
        if (typeof next === 'function') next();
        else {
          bytes += next.bytes;
          this.#send(next);
        }
      }
      this.#resumeLater();
      this.#onAnswered();
    });
  }
}

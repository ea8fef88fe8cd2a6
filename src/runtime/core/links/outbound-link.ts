import { assert } from '../../../base/assert.js';
import { copyPieces, lengthOf } from '../../../base/byte-pieces.js';
import { RUN_COUNT, RUN_LENGTH, type RunRows } from '../../../broker/topics/messages/run-rows.js';
import { NO_SPACE, RingProducer } from '../../../ring/ring-producer.js';
import { AnswerRanges, RANGE_WORDS } from './answer-ranges.js';
import type { SendStamps } from './causal-order.js';
import { ENVELOPE, ENVELOPE_BYTES_MAX, PART_HEAD_BYTES, PART_TOTAL, PART_TYPE } from './envelope.js';
import { FramesBatch, piecesOfRun } from './frames-batch.js';
import { Outbox } from './outbox.js';

export interface LinkLimits {
  /**
   * Bytes of runs that may wait for a peer that does not keep up. Publishers are held back from the first of them, so only what
   * was read already can gather here: about one read per publisher. Beyond it runs are dropped and counted.
   * With 0, no run passes at all.
   */
  readonly runBytesMax: number;
  /** Bytes of everything that may wait. Control messages cannot be dropped: beyond it the peer counts as stuck. */
  readonly bytesMax: number;
}

export const LINK_LIMITS_DEFAULT: LinkLimits = { runBytesMax: 256 * 1024 * 1024, bytesMax: 320 * 1024 * 1024 };

const BATCH_BYTES_MAX = 64 * 1024;
/** A run that takes more of a batch gets a record of its own, which saves a copy. */
const BATCHED_SHARE_MAX = 1 / 32;

/** What a shard sends to one other: first the ring, behind it the outbox. First in, first out over both and over all types. */
export class OutboundLink {
  /** Messages of runs that were dropped because the peer did not keep up. */
  droppedMessages = 0;
  readonly runs: FramesBatch;
  readonly appends: FramesBatch;
  readonly answers: AnswerRanges = new AnswerRanges();
  readonly batchedBytesMax: number;
  readonly #ring: RingProducer;
  readonly #outbox = new Outbox();
  readonly #limits: LinkLimits;
  readonly #stamps: SendStamps;
  readonly #onPublished: () => void;
  /** Where the record claimed last is filled in. */
  #bytes: Uint8Array;
  #words: Int32Array;
  #isInRing = true;
  /** Something was published since the last `takePublished`. */
  #hasPublished = false;

  /** @param onPublished is called when new records are visible in the ring, before any other link gets one. */
  constructor(memory: SharedArrayBuffer, limits: LinkLimits, stamps: SendStamps, onPublished: () => void) {
    this.#onPublished = onPublished;
    this.#stamps = stamps;
    assert(limits.bytesMax >= limits.runBytesMax, 'control messages may use what runs may not');
    this.#ring = new RingProducer(memory);
    this.#limits = limits;
    const batchBytes = Math.min(BATCH_BYTES_MAX, this.#ring.payloadBytesMax);
    this.runs = new FramesBatch(ENVELOPE.runs, batchBytes);
    this.appends = new FramesBatch(ENVELOPE.appends, batchBytes);
    this.batchedBytesMax = batchBytes * BATCHED_SHARE_MAX;
    this.#bytes = this.#ring.bytes;
    this.#words = this.#ring.words;
  }

  /** True from the first record that did not fit until the outbox is empty. */
  get isCongested(): boolean {
    return !this.#outbox.isEmpty;
  }

  /** Runs are dropped, or soon will be. */
  get isFull(): boolean {
    return this.#outbox.byteLength * 2 >= this.#limits.runBytesMax;
  }

  /** Bytes that wait outside the ring. */
  get bytesWaiting(): number {
    return this.#outbox.byteLength;
  }

  /** True if the peer released space since we asked for it: `pump` may get on. */
  get mayPump(): boolean {
    return !this.#outbox.isEmpty && this.#ring.spaceWasReleased;
  }

  /** Whether a run may join a batch. Near the limit of the outbox, `sendRun` decides about each run. */
  mayBatch(length: number): boolean {
    return length <= this.batchedBytesMax && !this.isFull;
  }

  sendBatch(batch: FramesBatch): void {
    if (batch.count > 0) this.#sendPieces(batch.type, batch.byteLength, batch.takePieces());
  }

  /** Sends one run as a batch of its own. @returns false if it was dropped, because the outbox is at its limit. */
  sendRun(type: number, rows: RunRows, at: number): boolean {
    const { runBytesMax } = this.#limits;
    if (this.#outbox.byteLength + rows.words[at + RUN_LENGTH] > runBytesMax && (!this.#outbox.isEmpty || runBytesMax === 0)) {
      this.droppedMessages += rows.words[at + RUN_COUNT];
      return false;
    }
    const pieces = piecesOfRun(rows, at);
    this.#sendPieces(type, lengthOf(pieces), pieces);
    return true;
  }

  /** Sends the ranges that `answers` has collected. */
  sendAnswers(): void {
    const { words, length } = this.answers;
    const wordsMax = Math.floor(this.#ring.payloadBytesMax / (4 * RANGE_WORDS)) * RANGE_WORDS;
    for (let sent = 0; sent < length; sent += wordsMax) {
      const some = Math.min(wordsMax, length - sent);
      const at = this.#claim(ENVELOPE.answers, some * 4) >> 2;
      for (let word = 0; word < some; word += 1) this.#words[at + word] = words[sent + word];
      this.#commit();
    }
    this.answers.length = 0;
  }

  /** @returns false if the peer must be given up: it does not read, and what waits for it is at its limit. */
  sendControl(type: number, pieces: readonly Uint8Array[]): boolean {
    const length = lengthOf(pieces);
    if (this.#outbox.byteLength + length > this.#limits.bytesMax) return false;
    this.#sendPieces(type, length, pieces);
    return true;
  }

  /** Moves what waits into the ring. What does not fit asks the peer for a ring of our doorbell. @returns true if nothing waits now. */
  pump(): boolean {
    if (this.#outbox.isEmpty) return true;
    let moved = this.#outbox.pump(this.#ring);
    if (!this.#outbox.isEmpty) {
      this.#ring.askForSpace();
      moved += this.#outbox.pump(this.#ring); // What was released before we asked brings no call.
    }
    if (moved > 0) this.#notePublished();
    return this.#outbox.isEmpty;
  }

  /** @returns true if the peer's doorbell must be rung. */
  takePublished(): boolean {
    const hasPublished = this.#hasPublished;
    this.#hasPublished = false;
    return hasPublished;
  }

  #sendPieces(type: number, length: number, pieces: readonly Uint8Array[]): void {
    if (length > this.#ring.payloadBytesMax) {
      this.#sendParts(type, pieces);
      return;
    }
    const at = this.#claim(type, length);
    copyPieces(pieces, this.#bytes, at);
    this.#commit();
  }

  #claim(kind: number, length: number): number {
    const type = this.#stamps.typeWordOf(kind);
    if (this.#outbox.isEmpty) {
      const at = this.#ring.claim(type, length);
      if (at !== NO_SPACE) {
        this.#isInRing = true;
        this.#bytes = this.#ring.bytes;
        this.#words = this.#ring.words;
        return at;
      }
    }
    const at = this.#outbox.claim(type, length);
    this.#isInRing = false;
    this.#bytes = this.#outbox.bytes;
    this.#words = this.#outbox.words;
    return at;
  }

  #commit(): void {
    if (!this.#isInRing) return;
    this.#ring.commit();
    this.#notePublished();
  }

  #notePublished(): void {
    this.#hasPublished = true;
    this.#onPublished();
  }

  /** Sends an envelope that is longer than a record. Its pieces are joined, and cut again where a record is full. */
  #sendParts(type: number, pieces: readonly Uint8Array[]): void {
    const total = lengthOf(pieces);
    assert(total <= ENVELOPE_BYTES_MAX, 'an envelope is within its limit');
    let piece = 0;
    let from = 0;
    for (let sent = 0; sent < total;) {
      const length = Math.min(this.#ring.payloadBytesMax - PART_HEAD_BYTES, total - sent);
      const at = this.#claim(ENVELOPE.part, PART_HEAD_BYTES + length);
      this.#words[(at >> 2) + PART_TYPE] = type;
      this.#words[(at >> 2) + PART_TOTAL] = total;
      for (let filled = 0; filled < length;) {
        const bytes = pieces[piece].subarray(from, from + length - filled);
        this.#bytes.set(bytes, at + PART_HEAD_BYTES + filled);
        filled += bytes.length;
        from += bytes.length;
        if (from < pieces[piece].length) continue;
        piece += 1;
        from = 0;
      }
      this.#commit();
      sent += length;
    }
  }
}

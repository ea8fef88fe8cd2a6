import { assert } from '../../../base/assert.js';
import type { BufferPool } from '../../../base/buffer-pool.js';
import { RunRows } from '../../../broker/topics/messages/run-rows.js';
import type { Appended } from '../../../broker/topics/publish/appended.js';
import { NO_RECORD, RingConsumer } from '../../../ring/ring-consumer.js';
import type { SpaceId } from '../../../transport/ports.js';
import { RANGE_WORDS } from './answer-ranges.js';
import { isLater, kindOf, type SendStamps } from './causal-order.js';
import { ACCEPTED_HEAD_BYTES, ACCEPTED_TAG, ENVELOPE, ENVELOPE_BYTES_MAX, PART_HEAD_BYTES, PART_TOTAL, PART_TYPE } from './envelope.js';
import { endOfRows, firstRowOf, placeRows } from './frames-batch.js';

/** Makes memory addressable in the transport's commands. */
export interface Spaces {
  registerSpace(bytes: Uint8Array): SpaceId;
  unregisterSpace(space: SpaceId): void;
}

/** Where envelopes go. `from` is the peer's number. */
export interface EnvelopeSink {
  /** Gives the memory for bulk messages. */
  readonly buffers: BufferPool;
  /** The frames stay where they are until `release`. The rows, from word `first` to word `end`, are valid during the call. */
  onRuns(from: number, rows: RunRows, first: number, end: number): void;
  onAppends(from: number, rows: RunRows, first: number, end: number): void;
  onAppended(from: number, firstTicket: number, count: number, outcome: Appended): void;
  /** @param bytes a copy that the receiver owns. */
  onControl(from: number, bytes: Uint8Array): void;
  /** Accepted descriptors, for this shard to own. */
  onAccepted(listenerTag: number, descriptors: Int32Array): void;
}

/** An envelope that came in parts. */
interface Assembly {
  readonly type: number;
  readonly bytes: Uint8Array;
  filled: number;
}

/** What comes in from one other thread. Bytes of runs are used in place, in the ring. */
export class InboundLink {
  readonly peer: number;
  readonly #ring: RingConsumer;
  readonly #spaces: Spaces;
  readonly #space: SpaceId;
  readonly #sink: EnvelopeSink;
  readonly #onRecord: (type: number, offset: number, length: number) => void;
  /** The ring's tail at the last look, and at the one before. */
  #tailSeen: number;
  #tailSettled: number;
  #assembly: Assembly | null = null;
  /** Spaces of assembled runs, until `release`. */
  readonly #passing: SpaceId[] = [];
  readonly #rows = new RunRows(0);

  constructor(peer: number, memory: SharedArrayBuffer, spaces: Spaces, sink: EnvelopeSink) {
    this.peer = peer;
    this.#ring = new RingConsumer(memory);
    this.#tailSeen = this.#ring.tail;
    this.#tailSettled = this.#tailSeen;
    this.#spaces = spaces;
    this.#space = spaces.registerSpace(this.#ring.bytes);
    this.#sink = sink;
    this.#onRecord = (type, offset, length) => this.#dispatch(kindOf(type), offset, length);
  }

  get hasRecords(): boolean {
    return this.#ring.hasRecords;
  }

  get isHalfFull(): boolean {
    return 2 * this.#ring.unreadBytes > this.#ring.capacity;
  }

  /** @returns how many records were read. Follow it by the transport's `submit`, then `release`. */
  receive(recordsMax: number, bytesMax: number): number {
    return this.#ring.read(recordsMax, bytesMax, this.#onRecord);
  }

  /** Bytes that were read in this turn. */
  get bytesRead(): number {
    return this.#ring.bytesRead;
  }

  /** Looks at the ring anew. @returns the type word of the next record, or NO_RECORD. */
  look(): number {
    this.#tailSettled = this.#tailSeen;
    this.#tailSeen = this.#ring.tail;
    return this.#ring.peek(this.#tailSeen);
  }

  /**
   * Reads records that the look before the last one saw already. Whatever led to them was then visible when the other rings were looked at.
   * @param rival the type word of the earliest record of the other rings, or NO_RECORD. Reading stops at a later one.
   * @returns how many records were read.
   */
  receiveBefore(rival: number, recordsMax: number, bytesMax: number, stamps: SendStamps): number {
    const ring = this.#ring;
    let records = 0;
    for (; records < recordsMax && ring.bytesRead < bytesMax; records += 1) {
      const typeWord = ring.peek(this.#tailSettled);
      if (typeWord === NO_RECORD || (rival !== NO_RECORD && isLater(typeWord, rival))) break;
      stamps.onReceived(typeWord);
      ring.readNext(this.#onRecord);
    }
    return records;
  }

  /** @returns true if the peer waits for space: ring its doorbell. */
  release(): boolean {
    for (let space = this.#passing.pop(); space !== undefined; space = this.#passing.pop()) this.#spaces.unregisterSpace(space);
    return this.#ring.release();
  }

  /** The ring is no longer read. After `release`. */
  close(): void {
    assert(this.#passing.length === 0, 'everything read was released');
    this.#spaces.unregisterSpace(this.#space);
  }

  #dispatch(type: number, offset: number, length: number): void {
    const { words, bytes } = this.#ring;
    switch (type) {
      case ENVELOPE.runs:
      case ENVELOPE.appends:
        this.#dispatchBatch(type, words, bytes, this.#space, offset, offset + length);
        return;
      case ENVELOPE.answers:
        for (let at = offset >> 2; at < (offset + length) >> 2; at += RANGE_WORDS)
          this.#sink.onAppended(this.peer, words[at], words[at + 1], words[at + 2] as Appended);
        return;
      case ENVELOPE.control:
        this.#sink.onControl(this.peer, bytes.slice(offset, offset + length));
        return;
      case ENVELOPE.bulk:
        this.#sink.onControl(this.peer, this.#sink.buffers.join([bytes.subarray(offset, offset + length)]));
        return;
      case ENVELOPE.accepted:
        this.#dispatchAccepted(offset, length);
        return;
      default:
        assert(type === ENVELOPE.part, 'the catalogue of envelopes is closed');
        this.#takePart(offset, length);
    }
  }

  #dispatchBatch(type: number, words: Int32Array, bytes: Uint8Array, space: SpaceId, start: number, end: number): void {
    const rows = this.#rows;
    const isPlaced = placeRows(words, start, end);
    assert(isPlaced, 'the runs of a batch fill it');
    rows.words = words;
    rows.bytes = bytes;
    rows.space = space;
    if (type === ENVELOPE.runs) this.#sink.onRuns(this.peer, rows, firstRowOf(start), endOfRows(words, start));
    else this.#sink.onAppends(this.peer, rows, firstRowOf(start), endOfRows(words, start));
    rows.forget();
  }

  /**
   * The space is given back first. Main reads what a dead shard left in its ring and deals it again; a descriptor that was taken
   * and is still in the ring would be given to two owners then. A shard that dies right here leaks it instead: the lesser evil.
   */
  #dispatchAccepted(offset: number, length: number): void {
    const { words } = this.#ring;
    const tag = words[(offset >> 2) + ACCEPTED_TAG];
    const descriptors = words.slice((offset + ACCEPTED_HEAD_BYTES) >> 2, (offset + length) >> 2);
    this.#ring.release();
    this.#sink.onAccepted(tag, descriptors);
  }

  #takePart(offset: number, length: number): void {
    const { words, bytes } = this.#ring;
    const type = words[(offset >> 2) + PART_TYPE];
    const total = words[(offset >> 2) + PART_TOTAL];
    const piece = bytes.subarray(offset + PART_HEAD_BYTES, offset + length);
    assert(total > 0 && total <= ENVELOPE_BYTES_MAX, 'an envelope is within its limit');
    const assembly = this.#assembly ?? {
      type,
      bytes: type === ENVELOPE.bulk ? this.#sink.buffers.take(total) : new Uint8Array(total),
      filled: 0,
    };
    assert(assembly.type === type && assembly.bytes.length === total, 'parts of one envelope follow one another');
    assert(piece.length > 0 && assembly.filled + piece.length <= total, 'parts are no longer than the whole');
    assembly.bytes.set(piece, assembly.filled);
    assembly.filled += piece.length;
    this.#assembly = assembly.filled < total ? assembly : null;
    if (this.#assembly === null) this.#dispatchAssembled(assembly);
  }

  #dispatchAssembled(assembly: Assembly): void {
    if (assembly.type === ENVELOPE.control || assembly.type === ENVELOPE.bulk) {
      this.#sink.onControl(this.peer, assembly.bytes);
      return;
    }
    assert(assembly.type === ENVELOPE.runs || assembly.type === ENVELOPE.appends, 'frames and control messages come in parts');
    const space = this.#spaces.registerSpace(assembly.bytes);
    this.#passing.push(space);
    const { bytes } = assembly;
    this.#dispatchBatch(assembly.type, new Int32Array(bytes.buffer, 0, bytes.length >> 2), bytes, space, 0, bytes.length);
  }
}

import { DOORBELL_CELLS, Doorbell, ringDoorbell } from '../../../ring/doorbell.js';
import { createRing } from '../../../ring/layout.js';
import { RingConsumer } from '../../../ring/ring-consumer.js';
import { NO_SPACE, RingProducer } from '../../../ring/ring-producer.js';
import { copyOfPacket } from './packet.js';
import type { PipeReader, PipeReaderEvents, PipeWriter, PipeWriterEvents, RingMemory } from './ports.js';

/* A pipe between two threads of one node. A packet takes one or more records, whose type is the number of bytes that it still lacks. */

const RING_BYTES = 1024 * 1024;
const READER_CELL = 0;
const WRITER_CELL = DOORBELL_CELLS;

export function createRingMemory(): RingMemory {
  return { ring: createRing(RING_BYTES), doorbells: new Int32Array(new SharedArrayBuffer(2 * DOORBELL_CELLS * 4)) };
}

export class RingWriter implements PipeWriter {
  readonly isOpen = true;
  readonly ticket: Uint8Array;
  waitingBytes = 0;
  readonly #ring: RingProducer;
  readonly #cells: Int32Array;
  readonly #doorbell: Doorbell;
  /** The packets for which the ring had no room. The first may be the rest of one. */
  readonly #waiting: Uint8Array[] = [];

  constructor(ticket: Uint8Array, { ring, doorbells }: RingMemory, events: PipeWriterEvents) {
    this.ticket = ticket;
    this.#ring = new RingProducer(ring);
    this.#cells = doorbells;
    const onRoom = (): void => {
      this.#writeWaiting();
      events.onSent();
    };
    this.#doorbell = new Doorbell(doorbells, WRITER_CELL, () => this.#ring.spaceWasReleased, onRoom);
  }

  send(packet: Uint8Array): void {
    const written = this.#waiting.length === 0 ? this.#write(packet) : 0;
    if (written === packet.length) return;
    this.#waiting.push(copyOfPacket(packet.subarray(written)));
    this.waitingBytes += packet.length - written;
    if (this.#waiting.length === 1) this.#writeWaiting();
  }

  close(): void {
    this.#doorbell.close();
  }

  #writeWaiting(): void {
    const waiting = this.#waiting;
    while (waiting.length > 0) {
      this.#ring.askForSpace();
      const written = this.#write(waiting[0]);
      this.waitingBytes -= written;
      waiting[0] = waiting[0].subarray(written);
      if (waiting[0].length === 0) waiting.shift();
      else if (this.#doorbell.sleep()) return;
    }
  }

  /** @returns the number of bytes that fitted. */
  #write(bytes: Uint8Array): number {
    const ring = this.#ring;
    let at = 0;
    while (at < bytes.length) {
      const length = Math.min(bytes.length - at, ring.payloadBytesMax);
      const place = ring.claim(bytes.length - at, length);
      if (place === NO_SPACE) break;
      ring.bytes.set(bytes.subarray(at, at + length), place);
      ring.commit();
      at += length;
    }
    if (at > 0) ringDoorbell(this.#cells, READER_CELL);
    return at;
  }
}

export class RingReader implements PipeReader {
  readonly #ring: RingConsumer;
  readonly #cells: Int32Array;
  readonly #doorbell: Doorbell;
  readonly #events: PipeReaderEvents;
  #packet: Uint8Array | null = null;
  #isReading = true;

  constructor({ ring, doorbells }: RingMemory, events: PipeReaderEvents) {
    this.#ring = new RingConsumer(ring);
    this.#cells = doorbells;
    this.#events = events;
    this.#doorbell = new Doorbell(doorbells, READER_CELL, () => this.#ring.hasRecords, this.#read);
    setImmediate(this.#read);
  }

  setReading(isReading: boolean): void {
    if (isReading && !this.#isReading) setImmediate(this.#read);
    this.#isReading = isReading;
  }

  close(): void {
    this.#isReading = false;
    this.#doorbell.close();
  }

  readonly #read = (): void => {
    if (!this.#isReading) return;
    this.#ring.read(Number.POSITIVE_INFINITY, RING_BYTES, this.#onRecord);
    if (this.#ring.release()) ringDoorbell(this.#cells, WRITER_CELL);
    if (!this.#doorbell.sleep()) setImmediate(this.#read);
  };

  readonly #onRecord = (lackingBytes: number, offset: number, length: number): void => {
    const packet = this.#packet ?? new Uint8Array(Buffer.allocUnsafeSlow(lackingBytes).buffer);
    packet.set(this.#ring.bytes.subarray(offset, offset + length), packet.length - lackingBytes);
    this.#packet = length === lackingBytes ? null : packet;
    if (this.#packet === null) this.#events.onPacket(packet);
  };
}

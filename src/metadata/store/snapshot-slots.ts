import { assert } from '../../base/assert.js';
import type { IncomingSnapshot, SnapshotMark, SnapshotWriter, StoreDone } from '../../raft/driver/ports.js';
import { decodeMark, encodeMark, isSameMark } from '../../raft/driver/snapshot-mark.js';
import type { LogIndex } from '../../raft/messages.js';
import type { StateTableStore, TableChange } from '../../storage/ports.js';
import { crc32c } from '../../wire/crc32c.js';
import { WireViolation } from '../../wire/violation.js';
import { ChunkSums, intactRow } from './chunk-sums.js';
import { encodeNumbers, ROW, readU48, rowKey, SLOT_COUNT } from './rows.js';
import type { WriteQueue } from './write-queue.js';

/** whole: a snapshot. incoming: a leader's, as far as it came. What is neither is the rest of one that was not finished, or nothing. */
const USES = ['whole', 'incoming'] as const;
type SlotUse = (typeof USES)[number];

interface Slot {
  readonly number: number;
  use: SlotUse | 'writing' | 'free';
  /** Grows with each snapshot: the newest has the greatest. */
  serial: number;
  mark: SnapshotMark | null;
  /** Chunks that may be there. */
  chunks: number;
  /** The chunks that have been read from the disk, at the start or after a leader's chunk was written. */
  sums: ChunkSums;
}

/*
  Snapshots of the table's store: at most two generations, one that is written, one that comes in; each in a slot.

    slot 0   mark whole     serial 7    chunks 0..41     the newest
    slot 1   mark whole     serial 6    chunks 0..39     the generation before, if the newest turns out damaged
    slot 2   mark incoming              chunks 0..12     goes on at chunk 13 after a restart
    slot 3   (no mark)                  chunks 0..3      is being written; after a crash it is free
*/
export class SnapshotSlots implements IncomingSnapshot {
  readonly #table: StateTableStore;
  readonly #queue: WriteQueue;
  readonly #slots: Slot[];

  /** @throws StoreError if there are snapshots and none can be read. */
  constructor(table: StateTableStore, queue: WriteQueue, sums: readonly ChunkSums[]) {
    this.#table = table;
    this.#queue = queue;
    this.#slots = Array.from({ length: SLOT_COUNT }, (_, number) => this.#load(number, sums[number]));
  }

  static markValue(use: SlotUse, serial: number, mark: Uint8Array): Uint8Array {
    return Buffer.concat([Buffer.from([USES.indexOf(use)]), encodeNumbers(serial), mark]);
  }

  get newest(): SnapshotMark | null {
    return this.#newestSlot()?.mark ?? null;
  }

  readChunk(index: LogIndex, chunk: number): Uint8Array | null {
    const slot = this.#slots.find(({ use, mark }) => use === 'whole' && mark?.index === index);
    return slot === undefined ? null : this.#chunkAt(slot.number, chunk);
  }

  beginSnapshot(): SnapshotWriter {
    const slot = this.#take('writing');
    let bytes = 0;
    let checksum = 0;
    return {
      write: (chunk, done) => {
        assert(slot.use === 'writing', 'chunks are written to a snapshot that is not finished');
        bytes += chunk.length;
        checksum = crc32c(chunk, 0, chunk.length, checksum);
        this.#writeChunk(slot, chunk, done);
      },
      commit: (index, term, configuration, done) =>
        this.#commit(slot, { index, term, configuration, chunkCount: slot.chunks, bytes, checksum }, done),
      abandon: () => {
        if (slot.use === 'writing') this.#clear(slot);
      },
    };
  }

  begin(mark: SnapshotMark): number {
    const known = this.#slots.find(({ use }) => use === 'incoming');
    if (known?.mark != null && isSameMark(known.mark, mark) && (known.chunks < mark.chunkCount || this.isWhole(mark))) return known.chunks;
    if (known !== undefined) this.#clear(known);
    const slot = this.#take('incoming');
    slot.mark = mark;
    this.#queue.push([this.#markRow(slot)], () => {});
    return 0;
  }

  write(chunk: Uint8Array, done: StoreDone): void {
    const slot = this.#slots.find(({ use }) => use === 'incoming');
    assert(slot !== undefined, 'chunks come after begin');
    const { sums, chunks: number } = slot;
    this.#writeChunk(slot, chunk, (error) => {
      // The chunk is read back now, so that `isWhole` need not read the whole snapshot in one turn.
      if (error === null && slot.sums === sums && sums.count === number) sums.readNext(this.#table, slot.number);
      done(error);
    });
  }

  isWhole(mark: SnapshotMark): boolean {
    const slot = this.#slots.find((it) => it.use === 'incoming' && it.mark !== null && isSameMark(it.mark, mark));
    return slot !== undefined && slot.chunks === mark.chunkCount && slot.sums.of(slot.chunks) === mark.checksum;
  }

  /** Rows that make the incoming snapshot the newest one. */
  adoptIncoming(mark: SnapshotMark): TableChange[] {
    return [this.#wholeRow(this.#incomingOf(mark), mark)];
  }

  onAdopted(mark: SnapshotMark): void {
    this.#incomingOf(mark).use = 'whole';
    this.#dropOld();
  }

  #incomingOf(mark: SnapshotMark): Slot {
    const slot = this.#slots.find((it) => it.use === 'incoming' && it.mark !== null && isSameMark(it.mark, mark));
    assert(slot !== undefined, 'only what came in is adopted');
    return slot;
  }

  #commit(slot: Slot, mark: SnapshotMark, done: StoreDone): void {
    slot.mark = mark;
    this.#queue.push([this.#wholeRow(slot, mark)], (error) => {
      if (error === null && slot.use === 'writing') {
        slot.use = 'whole';
        this.#dropOld();
      }
      done(error);
    });
  }

  /** It is the newest as soon as this is on the disk. */
  #wholeRow(slot: Slot, mark: SnapshotMark): TableChange {
    slot.serial = 1 + Math.max(0, ...this.#slots.map(({ serial }) => serial));
    return { key: rowKey(ROW.mark, slot.number, 0), value: SnapshotSlots.markValue('whole', slot.serial, encodeMark(mark)) };
  }

  /** Two generations stay. */
  #dropOld(): void {
    const whole = this.#slots.filter(({ use }) => use === 'whole').sort((a, b) => b.serial - a.serial);
    for (const slot of whole.slice(2)) this.#clear(slot);
  }

  #clear(slot: Slot): void {
    const changes: TableChange[] = [{ key: rowKey(ROW.mark, slot.number, 0), value: null }];
    for (let chunk = 0; chunk < slot.chunks; chunk += 1) changes.push({ key: rowKey(ROW.chunk, slot.number, chunk), value: null });
    slot.use = 'free';
    slot.mark = null;
    slot.chunks = 0;
    slot.sums = new ChunkSums();
    this.#queue.push(changes, () => {});
  }

  #take(use: 'writing' | 'incoming'): Slot {
    const slot = this.#slots.find((it) => it.use === 'free');
    assert(slot !== undefined, 'four slots are enough for two generations, one that is written and one that comes');
    slot.use = use;
    slot.mark = null;
    slot.chunks = 0;
    slot.sums = new ChunkSums();
    return slot;
  }

  #writeChunk(slot: Slot, chunk: Uint8Array, done: StoreDone): void {
    const number = slot.chunks;
    slot.chunks += 1;
    this.#queue.push([{ key: rowKey(ROW.chunk, slot.number, number), value: chunk }], done);
  }

  #markRow(slot: Slot): TableChange {
    assert(slot.mark !== null, 'a slot with a mark has one');
    return { key: rowKey(ROW.mark, slot.number, 0), value: SnapshotSlots.markValue('incoming', 0, encodeMark(slot.mark)) };
  }

  #newestSlot(): Slot | undefined {
    return this.#slots.filter(({ use }) => use === 'whole').sort((a, b) => b.serial - a.serial)[0];
  }

  #load(number: number, sums: ChunkSums): Slot {
    const slot: Slot = { number, use: 'free', serial: 0, mark: null, chunks: sums.count, sums };
    const row = intactRow(this.#table, rowKey(ROW.mark, number, 0));
    const use = row === null ? undefined : USES[row[0]];
    if (row === null || use === undefined) return this.#withRest(slot);
    try {
      slot.mark = decodeMark(row.subarray(7));
    } catch (error) {
      if (error instanceof WireViolation) return this.#withRest(slot);
      throw error;
    }
    slot.use = use;
    slot.serial = readU48(row, 1);
    if (use === 'incoming') return slot;
    slot.chunks = slot.mark.chunkCount;
    if (sums.of(slot.chunks) === slot.mark.checksum) return slot;
    // A damaged generation: the one before takes its place.
    return this.#withRest({ number, use: 'free', serial: 0, mark: null, chunks: sums.count, sums });
  }

  /** Chunks without a mark are the rest of a snapshot that was not finished. */
  #withRest(slot: Slot): Slot {
    if (slot.chunks > 0) this.#clear(slot);
    return slot;
  }

  #chunkAt(slot: number, chunk: number): Uint8Array | null {
    return intactRow(this.#table, rowKey(ROW.chunk, slot, chunk));
  }
}

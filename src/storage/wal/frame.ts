import { checksum } from '../checksum.js';
import type { SegmentEntry, SegmentId } from '../ports.js';

/*
  What one write puts into the write-ahead log. Big-endian.

    frame   'RMQW' u32 | crc u32 | salt u32 | length u32 | number u48 | settled u48 | entries        crc: CRC-32C of what follows it
    entry   segment u48 | group u16 | index u48 | length u32 | bytes                                 length: of all entries, or of its bytes

  Numbers count on without gaps. All frames up to `settled` are in their segments. The salt is of the file and nobody else knows it: what a client
  published is never taken for a frame.

  An entry of segment 0 is a note of its group:

    group 0 to 2    of format 4, whose long commits were written to two files at once. One that a crash interrupted may be reported as damaged, though
                    nobody was told that it was stored.
    group 3         the last of each frame. Its index counts appends: all up to this one are here or before, or in long commits (append-order.ts).
*/

/** Indexes count from 1. An entry with this one says that its segment is gone, with all that was written of it before. */
export const GONE_INDEX = 0;
export const NO_SEGMENT = 0;
export const NOTE_ANSWERED = 3;
export const FRAME_HEAD_BYTES = 28;
export const ENTRY_HEAD_BYTES = 18;
const MAGIC = 0x524d_5157;
const SUMMED_FROM = 8;

export interface FrameHead {
  readonly salt: number;
  readonly number: number;
  readonly settled: number;
}

export interface Frame extends FrameHead {
  /** Where it ends in the file. */
  readonly end: number;
}

/** An entry in the file, which is in memory at the same place. */
export interface PlacedEntry {
  readonly segment: SegmentId;
  readonly group: number;
  readonly index: number;
  readonly from: number;
  readonly length: number;
  /** Null: those of the file. */
  readonly bytes: Uint8Array | null;
}

/** What entries take in a frame. */
export function placedBytes(entries: readonly SegmentEntry[]): number {
  let sum = entries.length * ENTRY_HEAD_BYTES;
  for (const { bytes } of entries) sum += bytes.length;
  return sum;
}

/** @param at where it begins. @returns where its bytes begin. */
export function writeEntry(memory: Buffer, at: number, segment: SegmentId, { group, index, bytes }: SegmentEntry): number {
  memory.writeUIntBE(segment, at, 6);
  memory.writeUInt16BE(group, at + 6);
  memory.writeUIntBE(index, at + 8, 6);
  memory.writeUInt32BE(bytes.length, at + 14);
  memory.set(bytes, at + ENTRY_HEAD_BYTES);
  return at + ENTRY_HEAD_BYTES;
}

/** The entries of the frame are written: closes it. */
export function writeHead(memory: Buffer, from: number, end: number, { salt, number, settled }: FrameHead): void {
  memory.writeUInt32BE(MAGIC, from);
  memory.writeUInt32BE(salt, from + 8);
  memory.writeUInt32BE(end - from - FRAME_HEAD_BYTES, from + 12);
  memory.writeUIntBE(number, from + 16, 6);
  memory.writeUIntBE(settled, from + 22, 6);
  memory.writeUInt32BE(checksum(memory, from + SUMMED_FROM, end), from + 4);
}

/** The frame that begins here and ends before `to`; null if there is none, or not as it was written. */
export function frameAt(memory: Buffer, from: number, to: number): Frame | null {
  if (from + FRAME_HEAD_BYTES > to || memory.readUInt32BE(from) !== MAGIC) return null;
  const end = from + FRAME_HEAD_BYTES + memory.readUInt32BE(from + 12);
  if (end > to || memory.readUInt32BE(from + 4) !== checksum(memory, from + SUMMED_FROM, end)) return null;
  return { salt: memory.readUInt32BE(from + 8), number: memory.readUIntBE(from + 16, 6), settled: memory.readUIntBE(from + 22, 6), end };
}

/** The next place from `from` on where a frame may begin; -1 if there is none. */
export function magicFrom(memory: Buffer, from: number, to: number): number {
  return memory.subarray(0, to).indexOf('RMQW', from, 'latin1');
}

export function* entriesOf(memory: Buffer, from: number, end: number): Generator<PlacedEntry> {
  for (let at = from + FRAME_HEAD_BYTES; at < end;) {
    const length = memory.readUInt32BE(at + 14);
    yield {
      segment: memory.readUIntBE(at, 6),
      group: memory.readUInt16BE(at + 6),
      index: memory.readUIntBE(at + 8, 6),
      from: at + ENTRY_HEAD_BYTES,
      length,
      bytes: null,
    };
    at += ENTRY_HEAD_BYTES + length;
  }
}

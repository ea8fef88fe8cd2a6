import { murmur2 } from '../../../base/murmur2.js';
import type { GroupLog } from '../../../journal/ports.js';

/*
  A table writes a changed row whole, and a gateway's row may list 10,000 subscriptions. So a long value is cut into parts, and only the
  parts that differ are written. The content decides where a part ends, so that an insertion does not move the later ones (format 19).

    <table>          key -> 0xc1 | id u32 ...      big-endian; msgpack, which a short value is, never begins with 0xc1
    <table>.parts    "<id> <key>" -> the bytes of the part
*/

const SPLIT_MARK = 0xc1;
const WHOLE_BYTES_MAX = 4096;
const PART_BYTES_MIN = 512;
const PART_BYTES_MAX = 8192;
const ID_BYTES = 4;
/** A part ends where the top ten bits of a hash over the last 32 bytes are 0. */
const CUT_SHIFT = 22;

export function isLongRow(value: Uint8Array): boolean {
  return value.length > WHOLE_BYTES_MAX;
}

/** @returns a copy of the value. */
export function readRow(log: GroupLog, table: string, key: string): Uint8Array | undefined {
  const value = log.table(table).get(key);
  if (value?.[0] !== SPLIT_MARK) return value && new Uint8Array(value);
  const parts = log.table(`${table}.parts`);
  return Buffer.concat(idsOf(value).map((id) => parts.get(partKey(id, key)) ?? new Uint8Array(0)));
}

export function writeRow(log: GroupLog, table: string, key: string, value: Uint8Array): void {
  const before = idsOf(log.table(table).get(key));
  const ids = isLongRow(value) ? writeParts(log, table, key, value) : [];
  log.table(table).put(key, ids.length === 0 ? value : headOf(ids));
  if (before.length === 0) return;
  const kept = new Set(ids);
  for (const id of before) if (!kept.has(id)) log.table(`${table}.parts`).delete(partKey(id, key));
}

export function deleteRow(log: GroupLog, table: string, key: string): void {
  for (const id of idsOf(log.table(table).get(key))) log.table(`${table}.parts`).delete(partKey(id, key));
  log.table(table).delete(key);
}

/** @returns the ids of the parts, in order. */
function writeParts(log: GroupLog, table: string, key: string, value: Uint8Array): number[] {
  const parts = log.table(`${table}.parts`);
  const ids: number[] = [];
  for (let start = 0; start < value.length;) {
    const part = value.subarray(start, endOfPart(value, start));
    let id = murmur2(part) >>> 0;
    let known = parts.get(partKey(id, key));
    while (known !== undefined && Buffer.compare(known, part) !== 0) {
      id = (id + 1) >>> 0;
      known = parts.get(partKey(id, key));
    }
    if (known === undefined) parts.put(partKey(id, key), part);
    ids.push(id);
    start += part.length;
  }
  return ids;
}

function endOfPart(value: Uint8Array, start: number): number {
  const end = Math.min(value.length, start + PART_BYTES_MAX);
  let hash = 0;
  for (let at = start; at < end; at += 1) {
    hash = ((hash << 1) + Math.imul(value[at] + 1, 0x9e3779b1)) | 0;
    if (at - start >= PART_BYTES_MIN && hash >>> CUT_SHIFT === 0) return at + 1;
  }
  return end;
}

function headOf(ids: readonly number[]): Uint8Array {
  const head = Buffer.alloc(1 + ids.length * ID_BYTES, SPLIT_MARK);
  for (const [at, id] of ids.entries()) head.writeUInt32BE(id, 1 + at * ID_BYTES);
  return head;
}

function idsOf(value: Uint8Array | undefined): number[] {
  const ids: number[] = [];
  if (value?.[0] !== SPLIT_MARK) return ids;
  const head = Buffer.from(value);
  for (let at = 1; at + ID_BYTES <= head.length; at += ID_BYTES) ids.push(head.readUInt32BE(at));
  return ids;
}

function partKey(id: number, key: string): string {
  return `${id} ${key}`;
}

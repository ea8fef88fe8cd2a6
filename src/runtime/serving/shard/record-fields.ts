import { isUtf8 } from 'node:buffer';
import { topicHeaderOf } from '../../../broker/topics/messages/record.js';
import { BatchError } from '../../../journal/batch/batch-error.js';
import type { BatchView } from '../../../journal/batch/batch-view.js';
import type { FieldText, PageRecord } from './questions.js';

/* A record as operators read it: each part is text where it is UTF-8, else base64. */

const ESCAPES_MAX = 256;
/** What a record takes in JSON beside its key, value and headers. */
const RECORD_BYTES = 100;

/** The record that the batch is at. @param fieldBytesMax of the key, of the value, and of all headers. @returns it, and about how long it is as JSON. */
export function recordOf(batch: BatchView, fieldBytesMax: number): { readonly content: PageRecord; readonly bytes: number } {
  const { recordsBytes: bytes, offset, timestamp: timestampMs, keyLength, valueLength } = batch;
  const headers: { name: string; value: FieldText }[] = [];
  let headersBytes = 0;
  let isCut = keyLength > fieldBytesMax || valueLength > fieldBytesMax;
  forEachHeader(batch, (nameAt, nameLength, valueAt, length) => {
    headersBytes += nameLength + Math.max(0, length);
    if (headersBytes > fieldBytesMax) {
      isCut = true;
      return false;
    }
    const name = fieldText(bytes, nameAt, nameLength);
    headers.push({ name: typeof name === 'string' ? name : (name?.base64 ?? ''), value: fieldText(bytes, valueAt, length) });
    return true;
  });
  const key = fieldText(bytes, batch.keyOffset, keyLength, fieldBytesMax);
  const value = fieldText(bytes, batch.valueOffset, valueLength, fieldBytesMax);
  const named = topicHeaderOf(batch);
  const topicHeader = named === null ? null : fieldText(named, 0, named.length);
  const length = RECORD_BYTES + lengthOf(key) + lengthOf(value) + Math.min(headersBytes, fieldBytesMax) * 2;
  return { content: { offset, timestampMs, key, value, headers, topicHeader, bytes: Math.max(0, valueLength), isCut }, bytes: length };
}

/** Visits the headers of the record that the batch is at, until `visit` is false. A value without bytes has the length -1. @throws BatchError. */
export function forEachHeader(
  { recordsBytes: bytes, headersOffset, headersCount }: BatchView,
  visit: (nameAt: number, nameLength: number, valueAt: number, valueLength: number) => boolean,
): void {
  let at = headersOffset;
  const readLength = (): number => {
    let value = 0;
    let scale = 1;
    for (;;) {
      if (at >= bytes.length) throw new BatchError('bad-record', 'a header ends after its record');
      const byte = bytes[at];
      at += 1;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value % 2 === 0 ? value / 2 : -1;
      scale *= 128;
    }
  };
  for (let i = 0; i < headersCount; i += 1) {
    const nameLength = Math.max(0, readLength());
    const nameAt = at;
    at += nameLength;
    const valueLength = readLength();
    const valueAt = at;
    at += Math.max(0, valueLength);
    if (!visit(nameAt, nameLength, valueAt, valueLength)) return;
  }
}

function lengthOf(field: FieldText): number {
  if (field === null) return 0;
  return typeof field === 'string' ? field.length : field.base64.length;
}

/** JSON writes a control character with six: where there are many, UTF-8 is base64 too, so that an answer is not much longer than the record. */
function fieldText(bytes: Uint8Array, from: number, length: number, bytesMax: number = Number.POSITIVE_INFINITY): FieldText {
  if (length < 0) return null;
  if (from + length > bytes.length) throw new BatchError('bad-record', 'a part of a record ends after it');
  const shown = length <= bytesMax ? length : wholeCharacters(bytes, from, bytesMax);
  const field = bytes.subarray(from, from + shown);
  const buffer = Buffer.from(field.buffer, field.byteOffset, field.length);
  if (!isUtf8(field)) return { base64: buffer.toString('base64') };
  let more = 0;
  for (const byte of field) if (byte < 0x20) more += 5;
  return more <= ESCAPES_MAX + shown / 3 ? buffer.toString('utf8') : { base64: buffer.toString('base64') };
}

/** UTF-8 that is cut within a character is none: so many bytes that the last one is whole. Bytes that are no text stay as many as they are. */
function wholeCharacters(bytes: Uint8Array, from: number, length: number): number {
  let end = length;
  while (end > length - 3 && (bytes[from + end] & 0xc0) === 0x80) end -= 1;
  return end;
}

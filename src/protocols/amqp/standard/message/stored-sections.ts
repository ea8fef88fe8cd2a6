import type { Sections } from '../codec/sections.js';
import { bufferOf } from '../codec/values.js';

/*
  `Message.sections` has what a message of AMQP 1.0 has beside `Message.body`. This layout is part of the data format:

  | version:u8 = 1 | length of annotations:u32 | length of before:u32 | length of prefix:u32 | annotations | before | prefix | after |

  The bare message and its footer are `before`, `prefix`, the body and `after`, byte for byte. `prefix` is the descriptor and the size
  of a single data section, whose contents are the body. The header is not stored: its fields are in `Message.properties`.
*/

const VERSION = 1;
const HEAD_BYTES = 13;

export interface StoredSections {
  /** The encoded section, or no bytes. */
  readonly annotations: Uint8Array;
  readonly before: Uint8Array;
  readonly prefix: Uint8Array;
  readonly after: Uint8Array;
}

/** @param payload the bytes that `sections` was decoded from. */
export function storeSections(payload: Uint8Array, sections: Sections): Uint8Array {
  const annotationBytes = sections.encodedAnnotations?.length ?? 0;
  const beforeBytes = lengthOf(sections.before);
  const prefixBytes = sections.dataFrom < 0 ? 0 : sections.dataFrom - sections.bodyFrom;
  const stored = Buffer.allocUnsafe(HEAD_BYTES + annotationBytes + beforeBytes + prefixBytes + lengthOf(sections.after));
  stored[0] = VERSION;
  stored.writeUInt32BE(annotationBytes, 1);
  stored.writeUInt32BE(beforeBytes, 5);
  stored.writeUInt32BE(prefixBytes, 9);
  if (sections.encodedAnnotations !== undefined) stored.set(sections.encodedAnnotations, HEAD_BYTES);
  const prefixAt = copyAll(sections.before, stored, HEAD_BYTES + annotationBytes);
  for (let i = 0; i < prefixBytes; i += 1) stored[prefixAt + i] = payload[sections.bodyFrom + i];
  copyAll(sections.after, stored, prefixAt + prefixBytes);
  return stored;
}

/** Returns null if the bytes do not have this layout. A client of another protocol can put any bytes into a stream. */
export function loadSections(bytes: Uint8Array | null): StoredSections | null {
  if (bytes === null || bytes.length < HEAD_BYTES || bytes[0] !== VERSION) return null;
  const stored = bufferOf(bytes);
  const beforeAt = HEAD_BYTES + stored.readUInt32BE(1);
  const prefixAt = beforeAt + stored.readUInt32BE(5);
  const afterAt = prefixAt + stored.readUInt32BE(9);
  if (afterAt > stored.length) return null;
  return {
    annotations: slice(stored, HEAD_BYTES, beforeAt),
    before: slice(stored, beforeAt, prefixAt),
    prefix: slice(stored, prefixAt, afterAt),
    after: slice(stored, afterAt, stored.length),
  };
}

export const NO_BYTES: Uint8Array = Buffer.alloc(0);

function slice(bytes: Buffer, from: number, to: number): Uint8Array {
  return from === to ? NO_BYTES : bytes.subarray(from, to);
}

function lengthOf(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

function copyAll(parts: readonly Uint8Array[], target: Uint8Array, from: number): number {
  let at = from;
  for (const part of parts) {
    target.set(part, at);
    at += part.length;
  }
  return at;
}

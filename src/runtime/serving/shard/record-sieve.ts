import { matchesFilter } from '../../../base/filter-match.js';
import { plainName } from '../../../base/tenant-names.js';
import { HEADER } from '../../../broker/topics/messages/header-names.js';
import type { ReplayLog } from '../../../broker/topics/replay/ports.js';
import { namedTopicOf } from '../../../broker/topics/replay/scan-messages.js';
import type { BatchView } from '../../../journal/batch/batch-view.js';
import { CODEC } from '../../../journal/batch/layout.js';
import type { RecordLook } from './questions.js';
import { forEachHeader } from './record-fields.js';

/** Headers that the broker writes for itself: nobody looks for them. */
export const HEADERS_OF_BROKER: ReadonlySet<string> = new Set([HEADER.order, HEADER.source, HEADER.notFor, HEADER.own, HEADER.wrote]);

const NOTHING: Buffer = Buffer.alloc(0);

/** Tells which records somebody looks for. Bytes of many records are searched at once: most often there is nothing in them. */
export class RecordSieve {
  readonly #key: Buffer;
  readonly #text: Buffer;
  readonly #filter: string;
  /** The bytes that were searched, to the end of their batch, and where the text is next. */
  #bytes: Buffer = NOTHING;
  #foundAt = -1;

  constructor({ key, search, filter = '' }: RecordLook) {
    this.#filter = filter;
    this.#key = Buffer.from(key);
    this.#text = Buffer.from(search);
  }

  /** Another batch comes. */
  begin(): void {
    this.#bytes = NOTHING;
  }

  /** The record that the batch is at. @param source null for the retained messages, whose keys are routing names. */
  isWanted(batch: BatchView, source: ReplayLog | null): boolean {
    if (this.#filter !== '' && !this.#hasTopic(batch, source)) return false;
    return (this.#key.length === 0 || this.#hasKey(batch)) && (this.#text.length === 0 || this.#hasText(batch));
  }

  #hasTopic(batch: BatchView, source: ReplayLog | null): boolean {
    const { recordsBytes: bytes, keyOffset, keyLength } = batch;
    const topic =
      source === null
        ? plainName(Buffer.from(bytes.subarray(keyOffset, keyOffset + Math.max(0, keyLength))).toString())
        : source.topicOf(namedTopicOf(batch));
    return topic !== null && topic !== '' && matchesFilter(this.#filter, topic);
  }

  #hasKey({ recordsBytes: bytes, keyOffset, keyLength }: BatchView): boolean {
    return keyLength === this.#key.length && this.#key.equals(bytes.subarray(keyOffset, keyOffset + keyLength));
  }

  #hasText(batch: BatchView): boolean {
    const { recordsBytes, keyOffset, keyLength, valueOffset, valueLength, headersOffset, headersLength } = batch;
    if (this.#bytes === NOTHING) this.#open(batch);
    if (this.#foundAt < keyOffset) this.#foundAt = this.#next(keyOffset);
    if (this.#foundAt + this.#text.length > headersOffset + headersLength) return false;
    if (this.#isIn(recordsBytes, keyOffset, keyLength) || this.#isIn(recordsBytes, valueOffset, valueLength)) return true;
    let isFound = false;
    forEachHeader(batch, (nameAt, nameLength, valueAt, length) => {
      const name = Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset + nameAt, nameLength).toString();
      if (!HEADERS_OF_BROKER.has(name)) isFound = this.#isIn(recordsBytes, nameAt, nameLength) || this.#isIn(recordsBytes, valueAt, length);
      return !isFound;
    });
    return isFound;
  }

  /** Its records are inflated by now. */
  #open({ recordsBytes: bytes, codec, stored }: BatchView): void {
    const end = codec === CODEC.none ? stored.byteOffset + stored.length - bytes.byteOffset : bytes.length;
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, end);
    this.#foundAt = -1;
  }

  #next(from: number): number {
    const at = this.#bytes.indexOf(this.#text, from);
    return at < 0 ? Number.POSITIVE_INFINITY : at;
  }

  #isIn(bytes: Uint8Array, at: number, length: number): boolean {
    return length >= this.#text.length && Buffer.from(bytes.buffer, bytes.byteOffset + at, length).includes(this.#text);
  }
}

import assert from 'node:assert/strict';
import { murmur2 } from '../../../../src/base/murmur2.js';
import { BatchError } from '../../../../src/journal/batch/batch-error.js';
import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { validateBatch } from '../../../../src/journal/batch/validate.js';
import { crc32c } from '../../../../src/wire/crc32c.js';

type Part = string | { readonly hex: string } | null;

/** A record batch as a client sent it, or as a Kafka gave it out. */
export interface RecordedBatch {
  readonly client: string;
  readonly seenIn: string;
  readonly baseOffset: number;
  readonly attributes: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly records: readonly {
    readonly offsetDelta: number;
    readonly timestampDelta: number;
    readonly key: Part;
    readonly value: Part;
    readonly headers: readonly (readonly [name: string, value: Part])[];
  }[];
  readonly batch: string;
}

export interface RecordedKey {
  readonly key: string;
  readonly murmur2: number;
  readonly partitionOf: Readonly<Record<string, number>>;
  readonly crc32c: number;
}

const view = new BatchView();

function partOf(bytes: Uint8Array, at: number, length: number, recorded: Part): Part {
  if (length < 0) return null;
  const part = Buffer.from(bytes.subarray(at, at + length));
  return typeof recorded === 'object' && recorded !== null ? { hex: part.toString('hex') } : part.toString();
}

/** Its head and its records are read as the recording says, and what a producer sent is taken. @throws Error if not. */
export function checkBatch({ batch, records, ...head }: RecordedBatch): void {
  const bytes = Buffer.from(batch, 'hex');
  view.reset(bytes, 0, bytes.length);
  assert.ok(view.isIntact);
  for (const name of ['baseOffset', 'attributes', 'lastOffsetDelta', 'baseTimestamp', 'maxTimestamp'] as const)
    assert.equal(view[name], head[name], name);
  for (const name of ['producerId', 'producerEpoch', 'baseSequence'] as const) assert.equal(view[name], head[name], name);
  assert.equal(view.recordCount, records.length);
  for (const { offsetDelta, key, value, headers } of records) {
    assert.ok(view.next());
    assert.equal(view.offsetDelta, offsetDelta);
    assert.deepEqual(partOf(view.recordsBytes, view.keyOffset, view.keyLength, key), key);
    assert.deepEqual(partOf(view.recordsBytes, view.valueOffset, view.valueLength, value), value);
    assert.equal(view.headersCount, headers.length);
    view.checkHeaders();
  }
  assert.ok(!view.next() && view.isAtEnd);
  if (view.isControl) assert.throws(() => validateBatch(view, bytes, 0, bytes.length), BatchError, 'none that a producer may send');
  else validateBatch(view, bytes, 0, bytes.length);
  for (let end = 0; end < bytes.length; end += 1) assert.throws(() => validateBatch(view, bytes, 0, end), BatchError, `cut at ${end}`);
}

/** A key lands where Java's client puts it. @throws Error if not. */
export function checkKey(recorded: RecordedKey): void {
  const key = Buffer.from(recorded.key, 'hex');
  assert.equal(murmur2(key), recorded.murmur2);
  for (const [count, partition] of Object.entries(recorded.partitionOf))
    assert.equal((murmur2(key) & 0x7fff_ffff) % Number(count), partition);
  assert.equal(crc32c(key, 0, key.length), recorded.crc32c);
}

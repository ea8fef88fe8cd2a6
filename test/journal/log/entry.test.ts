import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkEntry, ENTRY_HEAD_BYTES, sealEntry, termOf, writeU32 } from '../../../src/journal/log/entry.js';
import { checksum } from '../../../src/storage/checksum.js';

const VERSION_AT = 8;

function entryOf(term: number, version: number): Uint8Array {
  const bytes = new Uint8Array(ENTRY_HEAD_BYTES);
  sealEntry(bytes, bytes.length, { place: { segment: 1, group: 3, index: 9 }, term, firstSequence: 1, span: 0, kind: 0 });
  bytes[VERSION_AT] = version;
  writeU32(bytes, 4, checksum(bytes, VERSION_AT, bytes.length));
  return bytes;
}

test('entry: it has its term; one of version 1 is older than any term, and one of a later version is not taken', () => {
  const entries = [2, 1, 3].map((version) => entryOf(2 ** 40 + 7, version));
  assert.deepEqual(
    entries.map((bytes) => checkEntry(bytes, 3, 9)),
    [null, null, 'unknown-version'],
  );
  assert.deepEqual(entries.slice(0, 2).map(termOf), [2 ** 40 + 7, 0]);
});

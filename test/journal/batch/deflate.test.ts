import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { deflateRecords } from '../../../src/journal/batch/deflate.js';
import { inflateRecords } from '../../../src/journal/batch/inflate.js';
import { CODEC } from '../../../src/journal/batch/layout.js';
import { TEST_SEED } from '../../seed.js';

const INFLATED_MAX = 2 ** 26;
const LINES = Buffer.from(
  Array.from({ length: 5000 }, (_, i) => `{"sensor":${i % 97},"celsius":${(i * 7) % 40}.5,"site":"north"}\n`).join(''),
);
const { gzip, snappy, lz4, zstd } = CODEC;
const CODECS = Object.entries({ gzip, snappy, lz4, zstd });

const random = new SeededRandom(TEST_SEED);

function randomBytes(length: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length; at += 1) bytes[at] = random.below(256);
  return bytes;
}

/** Texts whose parts come again near and far, between others that never do. */
function randomText(length: number): Uint8Array {
  const text = randomBytes(length);
  for (let at = 8; at < length;) {
    const count = Math.min(length - at, 1 + Math.floor(random.nextFraction() ** 3 * 600));
    if (random.nextFraction() < 0.6) text.copyWithin(at, at - 1 - Math.floor(random.nextFraction() * (at - 1)), at);
    at += count;
  }
  return text;
}

for (const [name, codec] of CODECS) {
  test(`deflate ${name}: what is written inflates to the same, whatever its length`, () => {
    const lengths = [0, 1, 4, 5, 12, 13, 14, 60, 61, 256, 257, 65_535, 65_536, 65_537, 65_541, 131_072, 200_000];
    for (const length of lengths)
      for (const text of [randomBytes(length), Buffer.alloc(length), Buffer.alloc(length, LINES), randomText(length)]) {
        const inflated = inflateRecords(codec, deflateRecords(codec, text), INFLATED_MAX);
        assert.ok(Buffer.from(inflated).equals(text), `${length} bytes`);
      }
    for (let round = 0; round < 200; round += 1) {
      const text = randomText(Math.floor(random.nextFraction() * 3000));
      assert.ok(
        Buffer.from(inflateRecords(codec, deflateRecords(codec, text), INFLATED_MAX)).equals(text),
        Buffer.from(text).toString('hex'),
      );
    }
  });

  test(`deflate ${name}: records get shorter, and what cannot hardly longer`, () => {
    assert.ok(deflateRecords(codec, LINES).length < LINES.length / 5);
    const noise = randomBytes(300_000);
    assert.ok(deflateRecords(codec, noise).length < noise.length * 1.001 + 100);
  });
}

test('deflate: levels of gzip and zstd trade time for length', () => {
  const lengthOf = (codec: number, level: number): number => deflateRecords(codec, LINES, level).length;
  assert.ok(lengthOf(gzip, 9) < lengthOf(gzip, 1));
  assert.ok(lengthOf(zstd, 19) < lengthOf(zstd, -20));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../src/base/random.js';
import { ShortCopier, wordsOf } from '../../src/base/short-copier.js';

test('short copier: any range arrives bit for bit, also where its words are NaN, and its neighbours stay', () => {
  const random = new SeededRandom(3);
  const source = Uint8Array.from({ length: 1003 }, () => [0xff, 0x7f, 0xf0, 0xf4, 0, 0x80, 1][random.below(7)]).subarray(3);
  const copier = new ShortCopier();
  for (let round = 0; round < 20_000; round += 1) {
    const [from, at, length] = [random.below(600), random.below(16), random.below(400)];
    const target = new Uint8Array(420).fill(9);
    const expected = target.slice();
    expected.set(source.subarray(from, from + length), at);
    copier.copy(target, wordsOf(target), at, source, from, length);
    assert.equal(Buffer.compare(target, expected), 0, `round ${round}`);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawUuid, SeededRandom, SystemRandom } from '../../src/base/random.js';

test('random: the same seed gives the same sequence, another seed another', () => {
  const draw = (seed: number): number[] => {
    const random = new SeededRandom(seed);
    return Array.from({ length: 8 }, () => random.nextU32());
  };
  assert.deepEqual(draw(42), draw(42));
  assert.notDeepEqual(draw(42), draw(43));
});

test('random: the sequence of seed 1 stays what it was, so that old seeds still replay', () => {
  const random = new SeededRandom(1);
  assert.deepEqual([random.nextU32(), random.nextU32(), random.nextU32()], GOLDEN);
});

test('random: words are 32 bits, fractions below 1, and below() reaches every value evenly', () => {
  for (const random of [new SeededRandom(7), new SystemRandom()]) {
    const hits = new Array<number>(10).fill(0);
    for (let i = 0; i < 20_000; i += 1) {
      const word = random.nextU32();
      assert.ok(Number.isInteger(word) && word >= 0 && word < 2 ** 32);
      const fraction = random.nextFraction();
      assert.ok(fraction >= 0 && fraction < 1);
      hits[random.below(10)] += 1;
    }
    for (const count of hits) assert.ok(count > 1700 && count < 2300, `expected about 2000, got ${count}`);
  }
});

test('random: below() refuses a limit that is none', () => {
  const random = new SeededRandom(1);
  for (const limit of [0, -1, 1.5, 2 ** 32 + 1, Number.NaN]) assert.throws(() => random.below(limit), /limit/);
  assert.equal(random.below(1), 0);
});

// Computed once by this implementation; a change here breaks every recorded seed.
const GOLDEN = [393288148, 2174103013, 3814759091];

test('random: a drawn UUID has version 4, and the same seed gives the same one', () => {
  for (let seed = 0; seed < 50; seed += 1) {
    const uuid = drawUuid(new SeededRandom(seed));
    assert.match(uuid, /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    assert.equal(drawUuid(new SeededRandom(seed)), uuid);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { HashOwners } from '../../../../src/broker/topics/routes/hash-owners.js';
import { TEST_SEED } from '../../../seed.js';

test('hash owners: it answers as a plain set for each owner does, while it grows and shrinks', async () => {
  const step = fc.tuple(fc.nat(99), fc.nat(2), fc.oneof(fc.integer({ min: 1, max: 200 }), fc.constant(0xffff_ffff)));
  const property = fc.property(fc.integer(), fc.array(step, { maxLength: 2000, size: 'max' }), (seed, steps) => {
    const table = new HashOwners(seed);
    const model = [new Set<number>(), new Set<number>(), new Set<number>()];
    for (const [odds, owner, hash] of steps) {
      if (odds === 0) {
        table.deleteOwner(owner);
        model[owner].clear();
      } else if (odds < 40) {
        table.delete(hash, owner);
        model[owner].delete(hash);
      } else {
        assert.equal(table.add(hash, owner), !model[owner].has(hash));
        model[owner].add(hash);
      }
      assert.equal(
        table.has(hash),
        model.some((hashes) => hashes.has(hash)),
      );
    }
    assert.equal(table.size, model.flatMap((hashes) => [...hashes]).length);
    for (const [owner, hashes] of model.entries()) {
      assert.deepEqual(new Set(table.hashesOf(owner)), hashes);
      assert.ok(hashes.values().every((hash) => table.has(hash)));
    }
  });
  await fc.assert(property, { seed: TEST_SEED, numRuns: 100 });
});

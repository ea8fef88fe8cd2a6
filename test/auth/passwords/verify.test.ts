import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hashSync } from '@node-rs/argon2';
import { verifyPassword } from '../../../src/auth/passwords/verify.js';
import { SeededRandom } from '../../../src/base/random.js';
import { parseStoredPassword } from '../../../src/base/stored-password.js';
import { TEST_SEED } from '../../seed.js';

test(`an Argon2 hash of any variant and cost accepts its password and no other (TEST_SEED=${TEST_SEED})`, () => {
  const random = new SeededRandom(TEST_SEED);
  const bytes = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.below(256)));
  for (let round = 0; round < 60; round += 1) {
    const [algorithm, parallelism, timeCost] = [random.below(3), 1 + random.below(4), 1 + random.below(4)];
    const memoryCost = 8 * parallelism + random.below(1200);
    const password = bytes(random.below(300));
    const costs = { algorithm, parallelism, timeCost, memoryCost, salt: bytes(8 + random.below(40)), outputLen: 4 + random.below(100) };
    const phc = hashSync(password, costs);
    const stored = parseStoredPassword(phc);
    assert.ok(stored !== null, phc);
    assert.equal(verifyPassword(stored, password), true, phc);
    assert.equal(verifyPassword(stored, Buffer.concat([password, Buffer.of(0)])), false, phc);
  }
});

test("an Argon2id hash with the catalogue's costs accepts its password", () => {
  const stored = parseStoredPassword(
    hashSync('password', { memoryCost: 19_456, timeCost: 2, parallelism: 1, salt: Buffer.from('somesalt') }),
  );
  assert.ok(stored?.kind === 'argon2');
  assert.equal(verifyPassword(stored, Buffer.from('password')), true);
});

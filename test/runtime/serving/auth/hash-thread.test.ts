import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hashSync } from '@node-rs/argon2';
import { SeededRandom } from '../../../../src/base/random.js';
import { parseStoredPassword } from '../../../../src/base/stored-password.js';
import { loadNative } from '../../../../src/native/binding.js';
import { Hasher } from '../../../../src/runtime/serving/auth/hash-thread.js';
import { TEST_SEED } from '../../../seed.js';

const native = loadNative();

test(`hasher: what the library of argon2 hashed is verified, and nothing else (TEST_SEED=${TEST_SEED})`, () => {
  const random = new SeededRandom(TEST_SEED);
  const bytes = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.below(256)));
  const hasher = new Hasher();
  for (let round = 0; round < 60; round += 1) {
    const [algorithm, parallelism, timeCost] = [random.below(3), 1 + random.below(4), 1 + random.below(4)];
    const memoryCost = 8 * parallelism + random.below(1200);
    const password = bytes(random.below(300));
    const costs = { algorithm, parallelism, timeCost, memoryCost, salt: bytes(8 + random.below(40)), outputLen: 4 + random.below(100) };
    const phc = hashSync(password, costs);
    const stored = parseStoredPassword(phc);
    assert.ok(stored !== null, phc);
    assert.equal(hasher.verify({ stored, password }), true, phc);
    assert.equal(hasher.verify({ stored, password: Buffer.concat([password, Buffer.of(0)]) }), false, phc);
    if ('unavailable' in native) continue;
    const [plain, wide] = [new Uint8Array(costs.outputLen), new Uint8Array(costs.outputLen)];
    const memory = new Uint8Array(memoryCost * 1024 + 64);
    const cost = Uint32Array.of(algorithm, memoryCost, timeCost, parallelism);
    native.argon2(memory, cost, password, costs.salt, plain, true);
    native.argon2(memory, cost, password, costs.salt, wide, false);
    assert.deepEqual([plain, wide], [wide, plain], 'with and without wide registers');
  }
});

test('hasher: a hash of argon2id as every user of the catalogue has it', () => {
  const stored = parseStoredPassword(
    hashSync('password', { memoryCost: 19_456, timeCost: 2, parallelism: 1, salt: Buffer.from('somesalt') }),
  );
  assert.ok(stored?.kind === 'argon2');
  assert.equal(new Hasher().verify({ stored, password: Buffer.from('password') }), true);
});

test('argon2: costs that are none are refused, and so is too little memory', { skip: 'unavailable' in native }, () => {
  assert.ok(!('unavailable' in native));
  const run = (memory: number, ...costs: number[]): void =>
    native.argon2(new Uint8Array(memory), Uint32Array.from(costs), Buffer.of(1), Buffer.alloc(8), new Uint8Array(32), false);
  run(8 * 1024 + 64, 2, 8, 1, 1);
  for (const costs of [
    [3, 8, 1, 1],
    [2, 7, 1, 1],
    [2, 8, 0, 1],
    [2, 8, 1, 0],
    [2, 8, 1, 2],
    [2, 16, 1, 1],
    [2, 8, 1],
  ])
    assert.throws(() => run(8 * 1024 + 64, ...costs), TypeError, costs.join(' '));
});

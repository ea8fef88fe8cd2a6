import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { Attempt } from '../../../src/auth/chain/attempt.js';
import { type HashPool, PasswordChecker } from '../../../src/auth/passwords/password-checker.js';
import { makeVerified, VERIFIED, VerifiedMemory, verifiedCounts } from '../../../src/auth/passwords/verified-memory.js';
import { TooBusy } from '../../../src/auth/sources/source.js';
import { ManualClock } from '../../../src/base/clock.js';
import type { StoredPassword } from '../../../src/base/stored-password.js';

const ASKER = { address: '10.0.0.1' };
const HOUR = 3_600_000;

/** A hash that `password` alone has, as far as the pool below is concerned. */
function storedFor(password: string): StoredPassword {
  return { kind: 'argon2', phc: `hash of ${password}` };
}

/** Hashes when it is told to. */
class SlowPool implements HashPool {
  hashed = 0;
  readonly #waiting: { readonly finish: () => void; readonly refuse: () => void }[] = [];

  get waiting(): number {
    return this.#waiting.length;
  }

  verify(...[stored, password]: Parameters<HashPool['verify']>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const isRight = stored.kind === 'argon2' && stored.phc === `hash of ${Buffer.from(password).toString()}`;
      this.#waiting.push({ finish: () => resolve(isRight), refuse: () => reject(new TooBusy('full')) });
    });
  }

  finish(): void {
    this.hashed += 1;
    this.#waiting.shift()?.finish();
  }

  refuse(): void {
    this.#waiting.shift()?.refuse();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

test('password checker: what was verified is known to the next thread too, for a day if it was right; another hash is not', async () => {
  const clock = new ManualClock();
  const verified = makeVerified();
  const pool = new SlowPool();
  const next = (): PasswordChecker => new PasswordChecker(pool, verified, () => clock.nowMs());
  const verify = async (checker: PasswordChecker, password: string, stored = 'secret'): Promise<[boolean, hashes: number]> => {
    const before = pool.hashed;
    const checking = checker.check(storedFor(stored), Buffer.from(password), ASKER);
    while (pool.waiting > 0) pool.finish();
    return [await checking, pool.hashed - before];
  };
  assert.deepEqual(await verify(next(), 'secret'), [true, 1]);
  assert.deepEqual(await verify(next(), 'guess'), [false, 1]);
  assert.deepEqual(await verify(next(), 'secret'), [true, 0]);
  assert.deepEqual(await verify(next(), 'guess'), [false, 0]);
  assert.deepEqual(await verify(next(), 'secret', 'new'), [false, 1], 'the user got another password');
  clock.advance(20 * HOUR);
  assert.deepEqual(await verify(next(), 'secret'), [true, 0]);
  assert.deepEqual(await verify(next(), 'guess'), [false, 1]);
  clock.advance(20 * HOUR);
  assert.deepEqual(await verify(next(), 'secret'), [true, 0], 'it was there in between');
  clock.advance(25 * HOUR);
  assert.deepEqual(await verify(next(), 'secret'), [true, 1]);
  assert.deepEqual([...verifiedCounts(verified)].slice(VERIFIED.hashed, VERIFIED.remembered + 1), [5, 4]);
  assert.equal(Buffer.from(verified.memory).includes('secret'), false);
});

test('password checker: clients that share an account need one hash; if the first of them gives up, the next has a turn of its own', async () => {
  const verified = makeVerified();
  const pool = new SlowPool();
  const checker = new PasswordChecker(pool, verified, () => 0);
  const first = new Attempt();
  const ask = (attempt?: Attempt): Promise<boolean> => checker.check(storedFor('shared'), Buffer.from('shared'), { ...ASKER, attempt });
  const refused = assert.rejects(ask(first), TooBusy);
  const others = Array.from({ length: 100 }, () => ask());
  assert.equal(pool.waiting, 1);
  first.end();
  pool.refuse();
  await refused;
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(pool.waiting, 1, 'another one');
  pool.finish();
  assert.ok((await Promise.all(others)).every((isRight) => isRight));
  assert.equal(pool.hashed, 1);
  assert.equal(verifiedCounts(verified)[VERIFIED.gone], 1);
});

test('verified memory: guesses, however many, drive out nobody who is known', () => {
  const memory = new VerifiedMemory(makeVerified(), () => 0);
  const tagOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  for (let i = 0; i < 1000; i += 1) memory.set(tagOf(`right ${i}`), true, HOUR);
  for (let i = 0; i < 300_000; i += 1) memory.set(tagOf(`wrong ${i}`), false, 2 * HOUR);
  for (let i = 0; i < 1000; i += 1) assert.equal(memory.get(tagOf(`right ${i}`)), true);
  assert.equal(memory.get(tagOf('wrong 299999')), false);
  assert.equal(memory.get(tagOf('nobody')), undefined);
});

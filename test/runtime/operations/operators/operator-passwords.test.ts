import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeCredentials } from '../../../../src/auth/passwords/credentials.js';
import type { HashPool } from '../../../../src/auth/passwords/password-checker.js';
import { verifyPassword } from '../../../../src/auth/passwords/verify.js';
import { ManualClock } from '../../../../src/base/clock.js';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { OperatorPasswords } from '../../../../src/runtime/operations/operators/operator-passwords.js';

const BACK_OFF = { failures_max: 3, backoff: 1000, backoff_max: 60_000 };

test('operator passwords: after some wrong ones even the right one has to wait, at this address, and guesses made at once count, too', async () => {
  let verified = 0;
  const pool: HashPool = {
    waiting: 0,
    verify: async (stored, password) => {
      verified += 1;
      return verifyPassword(stored, password);
    },
    close: async () => {},
  };
  const clock = new ManualClock();
  const log = new RecordingLogger();
  const passwords = new OperatorPasswords({ clock, log, backOff: () => BACK_OFF, pool });
  const { passwordHash } = await makeCredentials('right');
  const sign = (password: string, { name = 'ann', hash = passwordHash, address = '10.0.0.1' } = {}): Promise<string> =>
    passwords.check({ name, passwordHash: hash, password, address }).then(
      () => 'in',
      (error: { code: string }) => error.code,
    );

  assert.equal(await sign('right'), 'in');
  assert.equal(await sign('', { name: 'nobody', hash: '' }), 'RMQ-1032', 'who is not there has no password');
  assert.equal(verified, 2, 'and takes as long');
  const guesses = await Promise.all(Array.from({ length: 10 }, (_, index) => sign(index === 9 ? 'right' : `wrong ${index}`)));
  assert.deepEqual(guesses.slice(3), Array(7).fill('RMQ-1033'), 'the last guess was right, and does not learn it');
  assert.equal(await sign('right'), 'RMQ-1033');
  assert.equal(await sign('right', { address: '10.0.0.2' }), 'in');
  assert.ok(log.records.some(({ event }) => event === 'http.back-off'));
  clock.advance(BACK_OFF.backoff);
  assert.equal(await sign('right'), 'in');
});

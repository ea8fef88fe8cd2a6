import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutEndedPassword } from '../../src/metadata/ended-passwords.js';

test('ended passwords: a write of a user keeps its old password until that ends, and drops it from then on', () => {
  const user = { tenant: 'default', name: 'fleet', passwordHash: 'new', scram: [], isSuperuser: false, comment: '', roles: ['device'] };
  const oldPassword = { passwordHash: 'old', scram: [], untilMs: 1000 };
  const envelope = { command: { kind: 'put-user', value: { ...user, oldPassword }, expected: 7 }, requestId: null } as const;
  assert.equal(withoutEndedPassword(envelope, 999), envelope);
  assert.deepEqual(withoutEndedPassword(envelope, 1000), { command: { kind: 'put-user', value: user, expected: 7 }, requestId: null });
});

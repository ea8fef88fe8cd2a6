import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoginDeadlines } from '../../src/base/before-login.js';

test('login deadlines: a silent connection is closed after 30 s if it must log in, after 10 minutes if not, and never once it is in', () => {
  const closed: string[] = [];
  const [open, guarded, admitted] = ['open', 'guarded', 'admitted'].map((name) => ({ close: () => closed.push(name) }));
  const deadlines = new LoginDeadlines();
  deadlines.add(open, false, 0);
  deadlines.add(guarded, true, 0);
  deadlines.add(admitted, true, 0);
  deadlines.delete(admitted);
  const closedAt = (nowMs: number): string => {
    deadlines.closeLate(nowMs);
    return closed.join();
  };
  assert.deepEqual([29_999, 30_000, 599_999, 600_000].map(closedAt), ['', 'guarded', 'guarded', 'guarded,open']);
});

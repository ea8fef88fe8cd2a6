import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { judgeMessage } from '../../../../src/broker/topics/observe/message-state.js';
import { subscriptionsOfRow } from '../../../../src/broker/topics/sessions/from-rows.js';
import { fromShortRow } from '../../../../src/broker/topics/sessions/short-row.js';
import { BareSession } from '../sessions/bare-session.js';

test('message state: a subscription from before format 22 has acknowledged only what came after its client was last seen', () => {
  const context = { nowMs: 900_000 } as ShardContext;
  const stateOf = (endsAtMs: number, publishedMs: number): string | undefined => {
    const row = fromShortRow([1, null, false, 0, 5, 60, endsAtMs, ['notices/#', 1]]);
    const view = { session: new BareSession('old'), subscriptions: subscriptionsOfRow(context, row) };
    const names = { tenant: 'default', topic: 'notices/a', routing: 'notices/a' };
    const message = { ...names, group: 0, sequence: 0, orderUs: publishedMs * 1000, isTimedHere: true, expiresAtMs: 0, notFor: 0 };
    return judgeMessage(context, view, message)?.state;
  };
  assert.deepEqual([stateOf(560_000, 499_000), stateOf(560_000, 501_000)], ['unknown', 'acknowledged']);
  assert.deepEqual([stateOf(0, 899_000), stateOf(0, 901_000)], ['unknown', 'acknowledged']); // It was online until the upgrade.
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Session } from '../../../src/broker/clients/session.js';
import type { ShardContext } from '../../../src/broker/context.js';
import { pull } from '../../../src/broker/cursors/pull.js';
import { DurableSession } from '../../../src/broker/sessions/durable-session.js';

const PAGES = 100_000;

test('pull: pages of the own shard that have nothing for the session follow each other in turns, not on the stack', () => {
  const durable = new DurableSession(1);
  durable.cursorAt(0, 0, 1);
  const session = { durable, slot: 0, isCongested: false, queue: null } as unknown as Session; // As far as it goes.
  const spare: (() => void)[] = [];
  let pages = 0;
  const sendQueueMessage = (): void => {
    pages += 1;
    durable.pulls.clear();
    if (pages < PAGES) pull(context, session);
  };
  const parts = {
    broker: { shard: 0, sendQueueMessage },
    pulls: new Map(),
    takeTicket: () => 1,
    later: (run: () => void) => spare.push(run),
  };
  const context = parts as unknown as ShardContext;
  pull(context, session);
  while (spare.length > 0) spare.shift()?.();
  assert.equal(pages, PAGES);
});

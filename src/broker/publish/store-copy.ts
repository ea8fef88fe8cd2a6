import { topicBytesOf } from '../../wire/frame/frame.js';
import type { ShardContext } from '../context.js';
import { APPENDED } from './appended.js';
import { copyTarget } from './copies.js';
import { logFrame } from './log-publish.js';
import type { Copy } from './ports.js';
import { routeOf, takeFrame } from './spread.js';

/*
  A copy of a record that is durable cannot be given up: its producer could only send the record once more. So one that is refused waits, with those
  behind it, and so does the answer to the producer. Meanwhile no batch is taken that may need more of them.
*/

/** `done` when it is durable, however long that takes. */
export function storeCopy(context: ShardContext, copy: Copy): void {
  const { refusedCopies } = context;
  if (refusedCopies.length > 0) refusedCopies.push(copy);
  else sendCopy(context, copy, (isStored) => (isStored ? copy.done() : refusedCopies.push(copy)));
}

/** Each tick. The first is tried; when it is taken, the others follow. */
export function retryCopies(context: ShardContext): void {
  const { refusedCopies } = context;
  if (refusedCopies.length === 0 || context.isRetryingCopy) return;
  context.isRetryingCopy = true;
  sendCopy(context, refusedCopies[0], (isStored) => {
    context.isRetryingCopy = false;
    if (!isStored) return;
    const [first, ...others] = refusedCopies.splice(0);
    for (const copy of others) storeCopy(context, copy);
    first.done();
  });
}

/** One try. */
export function sendCopy(context: ShardContext, { tenant: name, frame }: Omit<Copy, 'done'>, done: (isStored: boolean) => void): void {
  const tenant = context.tenantOf(name);
  const topicBytes = topicBytesOf(frame, 0);
  const topic = takeFrame(context, null, topicBytes, frame, 5);
  const { log } = routeOf(context, tenant, topic);
  // Without a log its tenant is gone, with all sessions.
  if (log === null) done(true);
  else logFrame(context, tenant, topic, copyTarget(context.journal, log, topicBytes), (outcome) => done(outcome === APPENDED.durable));
}

import { assert } from '../../../base/assert.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { contentLength, frameLength, framesLength } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { dropFor } from '../observe/drop-for.js';
import type { DurableSession } from '../sessions/durable-session.js';
import type { GroupCursor } from './group-cursor.js';

/*
  A session that was away gets what waited in the order of publishing, over all topics, partitions and shards:

    group 3   a5  a9 ...            the earliest first, as long as every group that is
    group 7   b2  b6  b7 ...  --->  still behind has something here: else an earlier one     --->  queue of the session
    group 9   caught up             may come from it, and it is asked (pull.ts)

  Groups that have caught up are pushed what is committed, which waits here too. When all have, and nothing waits, the session is live.
*/

/** Moves what is next into the queue, as far as that is known. */
export function mergeArrivals(context: ShardContext, session: Session, durable: DurableSession): void {
  for (;;) {
    let first: GroupCursor | null = null;
    let order = Number.POSITIVE_INFINITY;
    let until = Number.POSITIVE_INFINITY;
    for (const cursor of durable.cursors.active()) {
      const of = cursor.arrivals.order;
      if (of === Number.POSITIVE_INFINITY) {
        if (!cursor.isLive) return;
      } else if (of < order) {
        until = order;
        order = of;
        first = cursor;
      } else if (of < until) until = of;
    }
    if (first === null) {
      durable.becomeLive(context.gathering.serialLast);
      return;
    }
    moveSome(context, session, durable, first, until);
    if (first.arrivals.length === 0) first.passTo(first.fetched);
  }
}

/** The first run of a group, as far as nothing of another group comes between. */
function moveSome(context: ShardContext, session: Session, durable: DurableSession, cursor: GroupCursor, until: number): void {
  const { arrivals } = cursor;
  const { delivery, frame, offset } = arrivals;
  const { bytes, memory } = delivery.run;
  const sequences = delivery.log?.sequences;
  assert(sequences !== undefined, 'what comes from a log has a place in it');
  let count = 1;
  let length = 0;
  if (durable.room !== null && sequences[frame] < cursor.waitedBelow) {
    length = frameLength(bytes, offset);
    if (!durable.room.admits(contentLength(bytes, offset, length))) {
      arrivals.shift(1, length);
      memory?.release(1);
      cursor.passTo(sequences[frame] + 1);
      durable.noteGap(1);
      dropFor(context, session, DROP.queueFull, 1);
      return;
    }
  } else {
    count = arrivals.countUntil(until);
    length = framesLength(bytes, offset, count);
  }
  for (let i = frame; i < frame + count; i += 1) cursor.take(sequences[i]);
  session.openQueue(context.limits).admit(delivery, offset, count, frame, length);
  arrivals.shift(count, length);
}

import { eachInSteps } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import { coalesceRuns } from '../../core/task-queue.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { pull } from './pull.js';
import type { PushGap } from './push-gap.js';

const PULL_STEP = 64;

/** Makes persistent sessions pull what a group may not have pushed, after its leader has died or a link has dropped its runs. */
export function pullAfterGaps(context: ShardContext): void {
  const pullAll = coalesceRuns(context, () => eachInSteps(context.sessions.values(), PULL_STEP, (session) => pullAgain(context, session)));
  const onGap = (groups: readonly GroupId[], hasNewLeader: boolean): void => {
    context.gathering.flushAll(); // A run from before the gap may give a new subscription its first cursor.
    // A session applies the gap before it next uses its cursors, so it never takes a later push as the next record.
    const gap: PushGap = { groups, restarted: hasNewLeader ? groups.filter((group) => context.journal.isVolatile(group)) : [], next: null };
    context.cursors.addPushGap(gap);
    pullAll();
  };
  context.peers.onPushesDropped((groups) => onGap(groups, false));
  context.peers.onNewLeader({ after: (groups, hasKeptMemory) => onGap(groups, !hasKeptMemory) });
}

function pullAgain(context: ShardContext, session: Session): void {
  if (session.durable === null) return;
  pull(context, session);
  session.drain();
}

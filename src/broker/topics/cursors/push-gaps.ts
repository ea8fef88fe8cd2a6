import { eachInSteps, type Steps } from '../../../base/steps.js';
import type { GroupId } from '../../../journal/ports.js';
import { StepQueue } from '../../core/step-queue.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { pull } from './pull.js';

const PULL_STEP = 64;

/** Makes persistent sessions pull what a group may not have pushed, after its leader has died or a link has dropped its runs. */
export function pullAfterGaps(context: ShardContext): void {
  const pulls = new StepQueue((run) => context.later(run));
  let isPassWaiting = false;
  function* pullAll(): Steps {
    isPassWaiting = false;
    yield* eachInSteps(context.sessions.values(), PULL_STEP, (session) => pullAgain(context, session));
  }
  const onGap = (groups: readonly GroupId[], hasNewLeader: boolean): void => {
    // No session may take a later push as the next record, so all are marked in this turn. Only the pulls can wait.
    markBehind(context, groups, hasNewLeader);
    if (isPassWaiting) return;
    isPassWaiting = true;
    pulls.add(pullAll());
  };
  context.peers.onPushesDropped((groups) => onGap(groups, false));
  context.peers.onNewLeader({ after: (groups, hasKeptMemory) => onGap(groups, !hasKeptMemory) });
}

function markBehind(context: ShardContext, groups: readonly GroupId[], hasNewLeader: boolean): void {
  const withGap = new Set(groups);
  for (const { durable } of context.sessions.values()) {
    if (durable === null) continue;
    for (const cursor of durable.cursors.values()) {
      if (!withGap.has(cursor.group)) continue;
      durable.isLive = false;
      cursor.isLive = false;
      if (hasNewLeader && context.journal.isVolatile(cursor.group)) durable.forgetGroup(cursor.group);
    }
  }
}

function pullAgain(context: ShardContext, session: Session): void {
  if (session.durable === null) return;
  pull(context, session);
  session.drain();
}

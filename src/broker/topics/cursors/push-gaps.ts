import type { GroupId } from '../../../journal/ports.js';
import type { ShardContext } from '../context.js';
import { pull } from './pull.js';

/** Makes persistent sessions pull what a group may not have pushed, after its leader has died or a link has dropped its runs. */
export function pullAfterGaps(context: ShardContext): void {
  context.peers.onPushesDropped((groups) => onGap(context, groups, false));
  context.peers.onNewLeader({ after: (groups, hasKeptMemory) => onGap(context, groups, !hasKeptMemory) });
}

function onGap(context: ShardContext, groups: readonly GroupId[], hasNewLeader: boolean): void {
  for (const session of context.sessions.values()) {
    const { durable } = session;
    if (durable === null) continue;
    for (const group of groups) {
      const cursor = durable.cursors.get(group);
      if (cursor === undefined) continue;
      durable.isLive = false;
      cursor.isLive = false;
      if (hasNewLeader && context.journal.isVolatile(group)) durable.forgetGroup(group);
    }
    pull(context, session);
    session.drain();
  }
}

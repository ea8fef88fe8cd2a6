import { runTask } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import { CAUSE, LANE_DOWN } from '../cause.js';
import { eachSession } from '../clients/passes.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { hasUnavailableFlights } from '../cursors/flights.js';
import { resumeReleases } from '../cursors/received-ids.js';
import { goOnWithReplays } from '../replay/replay.js';
import { goOnWithRetained } from '../retained/retained-replay.js';

/** Lets the sessions of this shard go on while a lane is down, and catch up when it is back. Called once, before the shard starts. */
export function followDownLanes(context: ShardContext): void {
  const { peers } = context;
  const down = new Set<GroupId>();
  peers.onDown((groups) => {
    for (const group of groups) down.add(group);
    runTask(
      context,
      eachSession(context, (session) => endIfLaneIsNeeded(context, session)),
    );
    context.publishes.remoteAppends.onLaneDown(groups[0]);
  });
  peers.onNewLeader({
    after: (groups) => {
      const returned = groups.filter((group) => down.delete(group));
      if (returned.length === 0) return;
      const { versions } = context.broker.filters;
      context.homes.relocate((filter) => versions.groupsOf(filter).some((group) => returned.includes(group)));
      context.streamChanges.onLaneBack(returned);
      runTask(
        context,
        eachSession(context, (session) => resume(context, session)),
      );
    },
  });
}

function endIfLaneIsNeeded(context: ShardContext, session: Session): void {
  if (needsDownLane(context, session)) session.connection?.end(CAUSE.unavailable, LANE_DOWN);
  else goOnWithReplays(context, session);
}

function resume(context: ShardContext, session: Session): void {
  resumeReleases(context, session);
  if (session.retainedDelivery !== null) goOnWithRetained(context, session);
}

/** A clean session without a will stores nothing in its home, so its client can stay. */
function needsDownLane(context: ShardContext, session: Session): boolean {
  const { holding, durable, connection } = session;
  if (holding === null || connection === null) return false;
  const isStored = holding.hasRows || durable !== null || connection.will !== null;
  return (isStored && context.peers.isDown(holding.home)) || hasUnavailableFlights(context, session);
}

import type { GroupId } from '../../journal/ports.js';
import type { ContextFeatures, ShardContext } from './context.js';
import { BacklogSurvey } from './cursors/survey.js';
import { DirectLine } from './direct/direct-line.js';
import { ShardGate } from './gate/shard-gate.js';
import { SessionHomes } from './homes/session-homes.js';
import { LinkWaiters } from './links/link-waiters.js';
import { RemoteAppends } from './links/remote-appends.js';
import { BatchedDeliveries } from './publish/batched-deliveries.js';
import { GroupAppends } from './publish/group-appends.js';
import { storeBatch } from './publish/publish-batch.js';
import { LaggingReceivers } from './routes/lagging-receivers.js';
import { ShardPlans } from './routes/plans.js';
import { viewOfSleeping } from './sessions/from-rows.js';
import { SessionHolder } from './sessions/holder.js';
import { GroupPartitions } from './streams/group-partitions.js';

/** Makes the parts of the context that need the context themselves. The plans come first, because they must hear of every filter. */
export function openFeatures(context: ShardContext, leaderOf: (group: GroupId) => number): ContextFeatures {
  return {
    plans: new ShardPlans(context),
    gate: new ShardGate(context),
    deliveries: new BatchedDeliveries(context),
    receiverLag: new LaggingReceivers(context),
    homes: new SessionHomes(context),
    holder: new SessionHolder(context),
    survey: new BacklogSurvey((key) => viewOfSleeping(context, key)?.session.durable ?? null),
    remoteAppends: new RemoteAppends(context, leaderOf),
    linkWaiters: new LinkWaiters(context),
    direct: new DirectLine(context),
    led: context.leadership.addLasting((log) => ({
      appends: new GroupAppends(context, log),
      storeBatch: (request, done) => storeBatch(context, log, request, done),
      partitions: new GroupPartitions(context.leadership, log),
    })),
  };
}

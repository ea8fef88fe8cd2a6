import type { GroupId } from '../../journal/ports.js';
import { Receipts } from './clients/receipts.js';
import type { BrokerParts, ContextFeatures, ShardContext } from './context.js';
import { FrontCursors } from './cursors/front-cursors.js';
import { BacklogSurvey } from './cursors/survey.js';
import { DirectLine } from './direct/direct-line.js';
import { Overload } from './flow/overload.js';
import { Patience } from './flow/patience.js';
import { Throttle } from './flow/throttle.js';
import { ShardGate } from './gate/shard-gate.js';
import { ShardGathering } from './gather/gathering.js';
import { PAUSE_RULES } from './gather/write-pause.js';
import { SessionHomes } from './homes/session-homes.js';
import { LargeDeliveries } from './large/large-deliveries.js';
import { LargeLoads } from './large/large-loads.js';
import { ShardLatest } from './latest/shard-latest.js';
import { AnswerWaits } from './links/answer-waits.js';
import { LinkWaiters } from './links/link-waiters.js';
import { RemoteAppends } from './links/remote-appends.js';
import { BatchedDeliveries } from './publish/batched-deliveries.js';
import { GroupAppends } from './publish/group-appends.js';
import { storeBatch } from './publish/publish-batch.js';
import { Publishes } from './publish/publishes.js';
import { OutgoingBatches } from './retained/outgoing-batches.js';
import { LaggingReceivers } from './routes/lagging-receivers.js';
import { ShardPlans } from './routes/plans.js';
import { viewOfSleeping } from './sessions/from-rows.js';
import { SessionHolder } from './sessions/holder.js';
import { GroupPartitions } from './streams/group-partitions.js';

/** Makes the parts of the context that need the context themselves. The plans come first, because they must hear of every filter. */
export function openFeatures(
  context: ShardContext,
  parts: Pick<BrokerParts, 'overload' | 'retained' | 'pauseRules' | 'sessionPlaces'>,
  leaderOf: (group: GroupId) => number,
): ContextFeatures {
  const { transport, outbox, peers, broker, limits } = context;
  const receipts = new Receipts();
  return {
    plans: new ShardPlans(context),
    gate: new ShardGate(context),
    deliveries: new BatchedDeliveries(context),
    gathering: new ShardGathering(context, receipts, parts.pauseRules ?? PAUSE_RULES),
    flow: {
      overload: new Overload(parts.overload, context.clock.monotonicMs()),
      throttle: new Throttle(context),
      patience: new Patience(context),
      receiverLag: new LaggingReceivers(context),
      linkWaiters: new LinkWaiters(context),
      answerWaits: new AnswerWaits(context),
      largeDeliveries: new LargeDeliveries(transport),
      largeLoads: new LargeLoads(context),
    },
    latest: new ShardLatest(context),
    homes: new SessionHomes(context),
    holder: new SessionHolder(context, parts.sessionPlaces ?? null),
    cursors: new FrontCursors(context, new BacklogSurvey((key) => viewOfSleeping(context, key)?.session.durable ?? null)),
    publishes: new Publishes(transport, {
      receipts,
      remoteAppends: new RemoteAppends(context, leaderOf),
      direct: new DirectLine(context),
      retainedBatches: new OutgoingBatches({ stream: parts.retained, outbox, peers, inFlight: broker.retained.inFlight, limits }),
      resolveRetained: parts.retained.resolve,
    }),
    led: context.leadership.addLasting((log) => ({
      appends: new GroupAppends(context, log),
      storeBatch: (request, done) => storeBatch(context, log, request, done),
      partitions: new GroupPartitions(context.leadership, log),
    })),
  };
}

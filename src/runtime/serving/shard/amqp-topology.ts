import type { ShardContext } from '../../../broker/topics/context.js';
import type { TopologyHost } from '../../../protocols/amqp/topology/requests.js';
import { ShardTopology } from '../../../protocols/amqp/topology/shard-topology.js';

/** Call it while the shard is built. */
export function openAmqpTopology(context: ShardContext, parts: Pick<TopologyHost, 'queues' | 'vhosts'>): ShardTopology {
  const { peers, leadership, outbox, journal, clock, random, log, broker } = context;
  // Only a shard that starts together with all others knows their subscriptions from the beginning.
  const isRestart = broker.knowsLiveInterest;
  return new ShardTopology({
    ...parts,
    peers,
    leads: leadership,
    outbox,
    journal,
    clock,
    random,
    log,
    isRestart,
    turnBeganMs: () => context.nowMs,
    later: (run) => context.later(run),
  });
}

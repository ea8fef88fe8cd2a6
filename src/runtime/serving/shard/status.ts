import type { BridgeReport } from '../../../connectors/mqtt/bridge.js';
import type { ShardStatus } from './orders.js';
import type { ShardParts } from './parts.js';

/** The status that a shard sends to the main thread each second, and soon after a message crossed a bridge. @param all its parts, and those of its thread's lanes. */
export function shardStatus(
  all: readonly ShardParts[],
  bridges: readonly BridgeReport[],
): Omit<ShardStatus, 'tiering' | 'damage' | 'limits'> {
  const [{ connections, engine, links }] = all;
  const sumOf = (count: (parts: ShardParts) => number): number => all.reduce((sum, parts) => sum + count(parts), 0);
  return {
    connections: connections.count,
    sessions: sumOf((parts) => parts.engine.sessionCount),
    subscriptions: sumOf((parts) => parts.engine.subscriptionCount),
    retained: sumOf(({ broker }) => broker.retainedCount),
    linkBytesWaiting: links.bytesWaiting,
    linkDroppedMessages: sumOf((parts) => parts.links.droppedMessages),
    shedLevel: engine.shedLevel,
    isJournalFull: all.some(({ journal }) => journal.state === 'full'),
    bridges,
  };
}

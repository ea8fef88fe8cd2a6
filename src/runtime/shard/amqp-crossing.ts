import type { ShardContext } from '../../broker/context.js';
import type { ShardQueues } from '../../broker/queues/shard-queues.js';
import type { ShardRecords } from '../../broker/records/shard-records.js';
import { ShardRelays } from '../../broker/relays/shard-relays.js';
import type { Streams } from '../../broker/streams/ports.js';
import type { CrossingParts } from '../../protocols/amqp/crossing/parts.js';
import { ShardCrossing } from '../../protocols/amqp/crossing/shard-crossing.js';

/** Call it while the shard is built. It sends nothing to other shards until an AMQP client has done something. */
export function openAmqpCrossing(
  { context, streams, records }: { readonly context: ShardContext; readonly streams: Streams; readonly records: ShardRecords },
  queues: ShardQueues,
  parts: Pick<CrossingParts, 'topology' | 'vhosts'>,
): ShardCrossing {
  const relays = new ShardRelays(context, records, queues);
  return new ShardCrossing({ ...parts, streams, records, relays, clock: context.clock, log: context.log });
}

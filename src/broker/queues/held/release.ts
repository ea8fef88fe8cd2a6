import type { GroupLog } from '../../../journal/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { TopicsPort } from '../topics-port.js';

/** Whether the leader can append held records to their partitions now. Subscribers on other shards must not miss them. */
export function mayRelease({ journal, outbox }: ShardCore, topics: TopicsPort, log: GroupLog): boolean {
  return journal.state === 'writable' && topics.knowsSubscribers() && outbox.hasRoom(log);
}

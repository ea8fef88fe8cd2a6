import type { GroupLog } from '../../../journal/ports.js';
import { OpenBatches } from '../../streams/records/open-batches.js';
import type { ShardContext } from '../../topics/context.js';
import { appendMadeBatch } from '../../topics/publish/publish-batch.js';

/** Whether the leader can append held records to their partitions now. Subscribers on other shards must not miss them. */
export function mayRelease({ journal, broker, outbox }: ShardContext, log: GroupLog): boolean {
  return journal.state === 'writable' && broker.knowsLiveInterest && outbox.hasRoom(log);
}

/** Batches that go into the open entry of the log group. */
export function releasedBatches(context: ShardContext, log: GroupLog): OpenBatches<null> {
  return new OpenBatches((request) => appendMadeBatch(context, log.holderOf(request.target.stream), request));
}

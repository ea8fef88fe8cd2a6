import { durableSiblingOf } from '../../journal/placement.js';
import type { ShareProgress } from '../queues/shares/ports.js';
import { INSPECT_SHARE } from '../queues/shares/requests.js';
import type { ShardContext } from '../topics/context.js';
import type { PartitionPlace } from '../topics/groups/ports.js';

/** @returns one element for each place: null if another shard leads the partition, or if the share group has no offset in it. */
function readShareProgress(
  { journal, peers }: ShardContext,
  { places }: { readonly places: readonly PartitionPlace[] },
): Promise<(ShareProgress | null)[]> {
  const read = ({ topic, stream, partition, share }: PartitionPlace): Promise<ShareProgress | null> | null => {
    const home = durableSiblingOf(journal.groupOf(stream, partition));
    if (share === undefined || !peers.isLedHere(home)) return null;
    const { tenant, group, topicId } = share;
    const name = { group, address: { tenant, stream: topic, topicId, partition } };
    return new Promise((resolve) =>
      peers.ask(INSPECT_SHARE, home, name, (progress) => resolve(progress === null || progress.startOffset < 0 ? null : progress)),
    );
  };
  return Promise.all(places.map(read));
}

export const SHARE_PROGRESS_QUERIES = [{ name: 'share-progress', on: 'lanes', isRepeatable: true, run: readShareProgress }] as const;

import type { Random } from '../../../base/random.js';
import { newCheckpointName, sealCheckpoint } from '../../../journal/checkpoints/checkpoint-object.js';
import { encodeGroupCheckpoint } from '../../../journal/checkpoints/group-checkpoint.js';
import { type HistoryRow, newHistory } from '../../../journal/checkpoints/history-row.js';
import type { GroupId } from '../../../journal/ports.js';
import type { RemoteStorage } from '../../../storage/objects/ports.js';
import { encodeCatalogueCheckpoint } from '../../serving/storage/catalogue-checkpoints.js';
import { CATALOGUE_FOLDER, groupFolderOf, historyOf } from '../../serving/storage/checkpoint-folders.js';
import type { RestorePlan } from './plan-restore.js';

/**
 * Writes the first checkpoints of the new cluster, so that it can be restored in turn before it has ever run. The catalogue's comes last:
 * until it is there, a restore still finds the old cluster's. It rejects with an ObjectError.
 * @returns the histories that the log groups continue.
 */
export async function writeFirstCheckpoints(
  remote: Pick<RemoteStorage, 'upload'>,
  { cluster, catalogue, groups }: RestorePlan,
  random: Random,
): Promise<Map<GroupId, HistoryRow>> {
  const histories = new Map<GroupId, HistoryRow>();
  for (const [id, { name: old, content }] of groups) {
    // The name keeps the old time, because that is when these records ended.
    const { name, history, number } = newCheckpointName(groupFolderOf(cluster), newHistory(id, random), 1, old.writtenMs, random);
    await remote.upload(name, sealCheckpoint([encodeGroupCheckpoint(content)]));
    histories.set(id, { history, number, setAside: 0 });
  }
  const { name } = newCheckpointName(CATALOGUE_FOLDER, historyOf(cluster), catalogue.head.revision, cluster.createdAtMs, random);
  await remote.upload(name, sealCheckpoint(encodeCatalogueCheckpoint({ clusterName: cluster.name, chunks: catalogue.encode() })));
  return histories;
}

import { OFFSET_TABLE } from '../../../broker/topics/groups/group-offsets.js';
import type { CheckpointTarget } from '../../../journal/checkpoints/ports.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { ClusterValue } from '../../../metadata/catalogue/resources.js';
import { wasEverTiered } from '../../../metadata/catalogue/stream-tier.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/*
  Where checkpoints are in the store:

    checkpoints/catalogue/CREATED-CLUSTER.REVISION.TIME.RANDOM
    checkpoints/CREATED/GROUP-TOKEN.NUMBER.TIME.RANDOM

  CREATED is the time at which the catalogue was made. It ties the log groups' checkpoints to the catalogue that numbered their streams.
  The cluster id is no key for the catalogue: erased nodes before version 0.10 derived the same id again, and `cluster begin-anew` changes the id.
*/
export const CATALOGUE_FOLDER = 'checkpoints/catalogue/';

type Cluster = Pick<ClusterValue, 'id' | 'createdAtMs'>;

export function groupFolderOf({ createdAtMs }: Cluster): string {
  return `checkpoints/${createdAtMs}/`;
}

export function historyOf({ id, createdAtMs }: Cluster): string {
  return `${createdAtMs}-${id}`;
}

export function clusterOfHistory(history: string): Cluster {
  return { id: history.slice(history.indexOf('-') + 1), createdAtMs: Number.parseInt(history, 10) };
}

export function checkpointTargetOf(reader: CatalogueReader): CheckpointTarget | null {
  const cluster = reader.get('cluster', {});
  return cluster && { folder: groupFolderOf(cluster), isTiered: hasTieredStream(reader), tables: [OFFSET_TABLE] };
}

export function hasTieredStream(reader: CatalogueReader): boolean {
  return reader.list('stream', { limit: RECORDS_MAX.stream }).some(wasEverTiered);
}

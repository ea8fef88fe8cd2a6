import type { RestoreRequest } from '../../../admin/restore-report.js';
import { BrokerError } from '../../../base/errors.js';
import { type CheckpointName, listCheckpoints } from '../../../journal/checkpoints/checkpoint-object.js';
import { decodeGroupCheckpoint, type GroupCheckpoint } from '../../../journal/checkpoints/group-checkpoint.js';
import { groupOfHistory } from '../../../journal/checkpoints/history-row.js';
import type { GroupId } from '../../../journal/ports.js';
import type { RemoteStorage } from '../../../storage/objects/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import { type CatalogueCheckpoint, decodeCatalogueCheckpoint } from '../../serving/storage/catalogue-checkpoints.js';
import { CATALOGUE_FOLDER, clusterOfHistory, groupFolderOf } from '../../serving/storage/checkpoint-folders.js';

export interface Found<Content> {
  readonly name: CheckpointName;
  readonly content: Content;
}

export interface FoundCheckpoints {
  readonly catalogue: Found<CatalogueCheckpoint>;
  readonly groups: ReadonlyMap<GroupId, Found<GroupCheckpoint>>;
}

export interface Search extends Omit<RestoreRequest, 'isDryRun' | 'keyFile'> {
  readonly remote: Pick<RemoteStorage, 'list' | 'read'>;
  readonly warn: (sentence: string) => void;
}

export function refusal(why: string, cure?: string): BrokerError {
  return new BrokerError('RMQ-1042', `(${why})`, cure === undefined ? {} : { cure });
}

/**
 * Chooses and reads the checkpoints of the catalogue and of its log groups. It rejects with an ObjectError or with RMQ-1042.
 * @param owner the id of the cluster that the store belongs to.
 */
export async function findCheckpoints(search: Search, owner: string | null): Promise<FoundCheckpoints> {
  const isEarly = ({ writtenMs }: CheckpointName): boolean => search.beforeMs === null || writtenMs <= search.beforeMs;
  const all = (await listCheckpoints(search.remote, CATALOGUE_FOLDER)).filter(isEarly);
  if (all.length === 0)
    throw refusal(
      `the store has no checkpoint${search.beforeMs === null ? '' : ' from before that time'}`,
      'Check storage.remote.url. Only a cluster with a tiered stream writes checkpoints',
    );
  // The owner has no checkpoint if it is a restore that was interrupted, or if the store was just handed over to it.
  const idOf = ({ history }: CheckpointName): string => clusterOfHistory(history).id;
  const id = search.beforeMs === null && all.some((name) => idOf(name) === owner) ? owner : idOf(latestOf(all));
  const ofCluster = all.filter((name) => idOf(name) === id);
  const catalogue = await readNewest(search, 'the catalogue', ofCluster, decodeCatalogueCheckpoint);
  if (catalogue === null) throw refusal('no checkpoint of the catalogue can be read', 'Put one back from an earlier version of the bucket');

  const names = await listCheckpoints(search.remote, groupFolderOf(clusterOfHistory(catalogue.name.history)));
  const groups = new Map<GroupId, Found<GroupCheckpoint>>();
  for (const group of new Set(names.map(({ history }) => groupOfHistory(history)).sort((a, b) => a - b))) {
    const own = names.filter(({ history }) => groupOfHistory(history) === group).filter(isEarly);
    if (own.length === 0) {
      search.warn(`Log group ${group} has checkpoints only from after that time, so its records and offsets do not come back.`);
      continue;
    }
    const found = await readNewest(search, `log group ${group}`, own, decodeGroupCheckpoint);
    if (found !== null) groups.set(group, found);
    else if (search.skipsMissing) search.warn(`No checkpoint of log group ${group} can be read. Its records and offsets are given up.`);
    else throw refusal(`no checkpoint of log group ${group} can be read`, 'Put one back, or pass --skip-missing to give up its records');
  }
  return { catalogue, groups };
}

export function latestOf(names: readonly CheckpointName[]): CheckpointName {
  return names.reduce((latest, name) => (name.writtenMs > latest.writtenMs ? name : latest));
}

/** @param names the highest number first. @returns null if none of the chosen history can be read. */
async function readNewest<Content>(
  { remote, beforeMs, skipsMissing, warn }: Search,
  what: string,
  names: readonly CheckpointName[],
  decode: (object: Uint8Array) => Content,
): Promise<Found<Content> | null> {
  const histories = [...new Set(names.map(({ history }) => history))].map((history) => names.filter((name) => name.history === history));
  if (histories.length > 1 && beforeMs === null) {
    const ends = histories.map((history) => new Date(latestOf(history).writtenMs).toISOString()).sort();
    throw refusal(
      `${what} has ${ends.length} histories, because a node went on after it had lost data; they end at ${ends.join(' and ')}`,
      'Pass --before with a time just before the loss to get what was lost, or --before now to get what came after it',
    );
  }
  const chosen = latestOf(names).history;
  for (const name of names.filter(({ history }) => history === chosen)) {
    const object = await remote.read(name.name);
    try {
      if (object !== null) return { name, content: decode(object) };
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      const fault = `checkpoint ${name.name} cannot be used, because ${error.message}`;
      if (!skipsMissing) throw refusal(`the ${fault}`, `Put it back, or pass --skip-missing to use an older checkpoint of ${what}`);
      warn(`The ${fault}. An older one of ${what} is used if there is one.`);
    }
  }
  return null;
}

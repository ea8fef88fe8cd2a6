import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { RestoreReport, RestoreRequest } from '../../../admin/restore-report.js';
import { SystemClock } from '../../../base/clock.js';
import { BrokerError, describeError, systemCodeOf } from '../../../base/errors.js';
import { SILENT_LOGGER } from '../../../base/logger.js';
import { SystemRandom } from '../../../base/random.js';
import type { Settings } from '../../../settings/schema.js';
import { openObjectStore } from '../../../storage/objects/open-store.js';
import { ObjectError, type ObjectStore } from '../../../storage/objects/ports.js';
import { StoreError } from '../../../storage/ports.js';
import { keepKeys } from '../../core/data-directory/key-file.js';
import { storageConfigOf } from '../../serving/storage/config.js';
import { GuardedStorage } from '../../serving/storage/guarded-storage.js';
import { claimIdentity, readIdentity } from '../../serving/storage/identity.js';
import type { StorageConfig } from '../../serving/storage/orders.js';
import { contactsOf, pauseContacts } from './contacts.js';
import { expectEmpty, expectSingleNode, fillDirectory, STAGE } from './fill-directory.js';
import { refusal } from './find-checkpoints.js';
import { planRestore } from './plan-restore.js';
import { readRestoredKeys } from './restored-keys.js';
import { writeFirstCheckpoints } from './write-checkpoints.js';

/** Reading or claiming the identity takes up to three requests. */
const IDENTITY_REQUESTS = 3;

/**
 * `robust-server restore --from-store`. See src/journal/checkpoints/README.md. Unless it is a dry run, the caller has locked `data_path`.
 * It rejects with a BrokerError.
 */
export async function restoreFromStore(settings: Settings, request: RestoreRequest): Promise<RestoreReport> {
  const config = storageConfigOf(settings);
  if (config === null) throw refusal('storage.remote.url is not set', 'Give the settings of the store that the lost cluster used');
  expectSingleNode(settings);
  let store: ObjectStore | null = null;
  try {
    if (!request.isDryRun) expectEmpty(settings.data_path);
    store = await openObjectStore(config.store);
    return await restore(settings, config, store, request);
  } catch (error) {
    if (error instanceof ObjectError) throw new BrokerError('RMQ-1042', `(the store failed: ${error.message})`, { cause: error });
    if (error instanceof BrokerError || !(error instanceof StoreError || systemCodeOf(error) !== '')) throw error;
    throw new BrokerError('RMQ-1042', `(${settings.data_path} cannot be written: ${describeError(error)})`, { cause: error });
  } finally {
    store?.close();
  }
}

async function restore(settings: Settings, config: StorageConfig, store: ObjectStore, request: RestoreRequest): Promise<RestoreReport> {
  const { isDryRun } = request;
  const keys = readRestoredKeys(settings, request.keyFile);
  const [clock, random] = [new SystemClock(), new SystemRandom()];
  const remote = new GuardedStorage({
    askOtherNodes: async () => ({ seenBy: [], missedBy: [] }),
    store: () => Promise.resolve(store),
    limits: () => ({ ...config, cacheBytes: 0 }),
    cacheDirectory: join(settings.data_path, STAGE, 'no-cache'),
    freeBytes: () => null,
    clock,
    random,
    log: SILENT_LOGGER,
  });
  const deadline = (): AbortSignal => AbortSignal.timeout(IDENTITY_REQUESTS * config.requestTimeoutMs);
  const owner = await readIdentity(store, deadline());
  const warnings: string[] = [];
  const search = { ...request, remote, warn: (sentence: string) => void warnings.push(sentence) };
  const plan = await planRestore(search, owner?.cluster ?? null, randomUUID(), Math.floor(clock.nowMs()));
  const { id } = plan.cluster;
  pauseContacts(plan.catalogue);
  if (!isDryRun) {
    keepKeys(settings.data_path, keys.given);
    const { cluster } = await claimIdentity(store, { number: (owner?.number ?? 0) + 1, cluster: id }, deadline());
    if (cluster !== id) throw refusal(`cluster ${cluster} has just taken over the store`, 'Run only one restore at a time');
    remote.ownership.clusterId = id;
    await fillDirectory(settings, plan, await writeFirstCheckpoints(remote, plan, random));
  }
  return {
    isDryRun,
    url: config.store.url,
    dataPath: settings.data_path,
    clusterId: isDryRun ? null : id,
    ...plan.report,
    contacts: contactsOf(plan.catalogue, settings),
    encryptionKeys: plan.catalogue.tryKeys(keys.all),
    warnings,
  };
}

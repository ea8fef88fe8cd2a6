import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { BackupProgress, BackupReport, BackupRestoreRequest } from '../../admin/backup-report.js';
import { makeDurableDirectory } from '../../base/durable-file.js';
import { SILENT_LOGGER } from '../../base/logger.js';
import type { Settings } from '../../settings/schema.js';
import { type ArchiveItem, type BackupHeader, readArchive } from '../backup/archive.js';
import { withLocation } from '../backup/open-location.js';
import type { BackupLocation } from '../backup/ports.js';
import { StoreClient } from '../backup/store-client.js';
import { writeShape } from '../data-directory/journal-shape.js';
import { openLaneStore } from '../data-directory/lane-migration.js';
import { readIdentity } from '../storage/identity.js';
import { expectEmpty, expectSingleNode, foundMetadata, moveIntoPlace, STAGE } from './fill-directory.js';
import { refusal } from './find-checkpoints.js';
import { LaneWriter } from './lane-writer.js';
import { RestoredCatalogue } from './restored-catalogue.js';

const NEW_STORE = 'Set storage.remote.url to a new, empty folder. The restore uploads the tiered records there';

/** `robust-server restore FILE`. Unless it is a dry run, the caller has locked `data_path`. It rejects with a BrokerError. */
export function restoreBackup(settings: Settings, request: BackupRestoreRequest, onProgress: BackupProgress): Promise<BackupReport> {
  const { data_path: dataPath } = settings;
  const restore = async (location: BackupLocation): Promise<BackupReport> => {
    if (request.isDryRun)
      return await readArchive(location.read(), ({ header, bytes }) => onProgress('verifying', bytes, header.expectedBytes));
    expectSingleNode(settings);
    expectEmpty(dataPath);
    const stage = new Stage(settings);
    const report = await readArchive(location.read(), async (item) => {
      await stage.take(item);
      await onProgress('restoring', item.bytes, item.header.expectedBytes);
    })
      .finally(() => stage.close())
      .catch((error: unknown) => {
        rmSync(stage.path, { recursive: true, force: true });
        throw error;
      });
    moveIntoPlace(dataPath);
    return report;
  };
  return withLocation(request.location, () => settings, 'RMQ-1042', restore);
}

/** The data directory while it is built. */
class Stage {
  readonly path: string;
  readonly #settings: Settings;
  readonly #lanes: LaneWriter[] = [];
  readonly #catalogue: Uint8Array[] = [];
  #store: StoreClient | null = null;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.path = join(settings.data_path, STAGE);
  }

  async take({ header, content }: ArchiveItem): Promise<void> {
    switch (content.kind) {
      case 'header':
        await this.#openStore(header);
        return this.#createLanes(header);
      case 'catalogue':
        return void this.#catalogue.push(content.chunk);
      case 'part':
        return await this.#lanes[content.lane].write(content.operation);
      case 'object':
        return await this.#store?.putAndCompare(content.name, content.bytes);
      case 'end':
        for (const lane of this.#lanes) await lane.flush();
        return await this.#foundCluster(header);
    }
  }

  /** The cluster gets a new id, so that the nodes and the remote store of the original do not take it for their own. */
  #foundCluster({ cluster }: BackupHeader): Promise<void> {
    const id = randomUUID();
    const catalogue = new RestoredCatalogue(this.#catalogue, { ...cluster, id, tokenHash: '' });
    catalogue.keepTopicIds(cluster.id);
    return foundMetadata(this.#settings, id, catalogue);
  }

  async close(): Promise<void> {
    this.#store?.close();
    await Promise.all(this.#lanes.map((lane) => lane.close()));
  }

  /** The original's store is never taken over: the restored broker would delete every object from after the backup as an orphan. */
  async #openStore({ usesStore }: BackupHeader): Promise<void> {
    const { remote } = this.#settings.storage;
    if (remote.url === '') {
      if (usesStore) throw refusal('the backup has tiered streams, but storage.remote.url is not set', NEW_STORE);
      return;
    }
    this.#store = await StoreClient.open(remote);
    const owner = await this.#store.request(readIdentity);
    if (owner !== null) throw refusal(`${remote.url} has the objects of cluster ${owner.cluster}`, NEW_STORE);
  }

  /** The directory gets the backup's format, so the first start converts it like any other directory of that version. */
  #createLanes({ format, shape }: BackupHeader): void {
    makeDurableDirectory(this.path);
    writeShape(this.path, format, shape);
    for (let lane = 0; lane < shape.lanes; lane += 1) {
      const directory = join(this.path, 'journal', `lane-${lane}`);
      this.#lanes.push(new LaneWriter(openLaneStore(directory, this.#settings.journal.flush_deadline, SILENT_LOGGER)));
    }
  }
}

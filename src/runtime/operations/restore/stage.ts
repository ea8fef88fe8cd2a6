import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeDurableDirectory } from '../../../base/durable-file.js';
import { SILENT_LOGGER } from '../../../base/logger.js';
import type { Settings } from '../../../settings/schema.js';
import { writeShape } from '../../core/data-directory/journal-shape.js';
import { openLaneStore } from '../../core/data-directory/lane-store.js';
import { readIdentity } from '../../serving/storage/identity.js';
import type { Archive, ArchiveItem } from '../backup/archive.js';
import { damaged } from '../backup/frames.js';
import { StoreClient } from '../backup/store-client.js';
import { STAGE } from './fill-directory.js';
import { refusal } from './find-checkpoints.js';
import { JournalWriter } from './journal-writer.js';

const NEW_STORE = 'Set storage.remote.url to a new, empty folder. The restore uploads the tiered records there';

/** The journal and the remote store of a broker, while they are built from backups. */
export class Stage {
  readonly #path: string;
  readonly #settings: Settings;
  readonly #goal: Archive | null;
  readonly #journal: JournalWriter;
  readonly #missingObjects: Set<string>;
  #store: StoreClient | null = null;

  /** @param goal the last link of a verified chain. It is null for a full backup, which is read only once. */
  constructor(settings: Settings, goal: Archive | null) {
    this.#path = join(settings.data_path, STAGE);
    this.#settings = settings;
    this.#goal = goal;
    this.#missingObjects = new Set(goal?.manifest?.objects);
    this.#journal = new JournalWriter(
      (lane) => openLaneStore(this.#pathOf(lane), settings.journal.flush_deadline, SILENT_LOGGER),
      goal?.manifest ?? null,
    );
  }

  async take({ header, content }: ArchiveItem): Promise<void> {
    if (content.kind === 'header') {
      await this.#openStore((this.#goal?.header ?? header).usesStore);
      makeDurableDirectory(this.#path);
      // The directory gets the backup's format, so the first start converts it like any other directory of that version.
      writeShape(this.#path, header.format, header.shape);
      await this.#journal.beginPass(header.shape);
    } else if (content.kind !== 'object') await this.#journal.take(content);
    else if (this.#goal === null || this.#missingObjects.delete(content.name))
      await this.#store?.putAndCompare(content.name, content.bytes);
  }

  async finish({ header, manifest }: Archive): Promise<void> {
    await this.#journal.finish(manifest);
    const [missing] = this.#missingObjects;
    if (missing !== undefined) throw damaged(`no link has the object ${missing}`);
    await this.close();
    for (let lane = header.shape.lanes; lane < this.#journal.laneCount; lane += 1) rmSync(this.#pathOf(lane), { recursive: true });
  }

  async close(): Promise<void> {
    this.#store?.close();
    this.#store = null;
    await this.#journal.close();
  }

  #pathOf(lane: number): string {
    return join(this.#path, 'journal', `lane-${lane}`);
  }

  /** The original's store is never taken over: the restored broker would delete every object from after the backup as an orphan. */
  async #openStore(isNeeded: boolean): Promise<void> {
    const { remote } = this.#settings.storage;
    if (remote.url === '' && isNeeded) throw refusal('the backup has tiered streams, but storage.remote.url is not set', NEW_STORE);
    if (remote.url === '' || this.#store !== null) return;
    this.#store = await StoreClient.open(remote);
    const owner = await this.#store.request(readIdentity);
    if (owner !== null) throw refusal(`${remote.url} has the objects of cluster ${owner.cluster}`, NEW_STORE);
  }
}

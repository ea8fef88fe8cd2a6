import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { BackupProgress, BackupRestoreReport, BackupRestoreRequest } from '../../../admin/backup-report.js';
import type { Settings } from '../../../settings/schema.js';
import { keepKeys } from '../../core/data-directory/key-file.js';
import { type Archive, type ArchiveItem, type BackupHeader, readArchive, reportOf } from '../backup/archive.js';
import { withLink } from '../backup/links.js';
import { withSystemErrors } from '../backup/open-location.js';
import type { BackupLocation } from '../backup/ports.js';
import { contactsOf, pauseContacts } from './contacts.js';
import { expectEmpty, expectSingleNode, foundMetadata, moveIntoPlace, STAGE } from './fill-directory.js';
import { findChain, readChain, verifyChain } from './find-chain.js';
import { refusal } from './find-checkpoints.js';
import { RestoredCatalogue } from './restored-catalogue.js';
import { readRestoredKeys } from './restored-keys.js';
import { Stage } from './stage.js';

type Visit = (item: ArchiveItem) => Promise<void> | void;

/** Ends the first reading of a backup at its header, which names a base. */
class NeedsChain extends Error {
  readonly header: BackupHeader;

  constructor(header: BackupHeader) {
    super('the backup is incremental');
    this.header = header;
  }
}

/** `robust-server restore FILE`. Unless it is a dry run, the caller has locked `data_path`. It rejects with a BrokerError. */
export function restoreBackup(settings: Settings, request: BackupRestoreRequest, onProgress: BackupProgress): Promise<BackupRestoreReport> {
  return withSystemErrors('RMQ-1042', async () => {
    if (request.isDryRun) return await restore(settings, request, onProgress);
    expectSingleNode(settings);
    expectEmpty(settings.data_path);
    const report = await restore(settings, request, onProgress).catch((error: unknown) => {
      rmSync(join(settings.data_path, STAGE), { recursive: true, force: true });
      throw error;
    });
    moveIntoPlace(settings.data_path);
    return report;
  });
}

async function restore(settings: Settings, request: BackupRestoreRequest, onProgress: BackupProgress): Promise<BackupRestoreReport> {
  const keys = readRestoredKeys(settings, request.keyFile);
  const { archive, links } = await readAll(settings, request, onProgress);
  const { cluster, base, warnings } = archive.header;
  // The cluster gets a new id, so that the nodes and the remote store of the original do not take it for their own.
  const id = randomUUID();
  const catalogue = new RestoredCatalogue(archive.catalogue, { ...cluster, id, tokenHash: '' });
  catalogue.keepTopicIds(cluster.id);
  catalogue.noteVersion(archive.header.version);
  pauseContacts(catalogue);
  if (!request.isDryRun) {
    keepKeys(settings.data_path, keys.given);
    await foundMetadata(settings, id, catalogue);
  }
  const unchecked = base !== undefined && links.length === 1 ? ['Only this increment was checked, because it came from a pipe.'] : [];
  return {
    ...reportOf(archive),
    objects: archive.manifest?.objects.length ?? archive.objects,
    warnings: [...warnings, ...unchecked],
    links,
    encryptionKeys: catalogue.tryKeys(keys.all),
    contacts: contactsOf(catalogue, settings),
  };
}

/** Checks the backup or its whole chain, and fills the stage unless it is a dry run. */
async function readAll(
  settings: Settings,
  request: BackupRestoreRequest,
  onProgress: BackupProgress,
): Promise<{ readonly archive: Archive; readonly links: readonly string[] }> {
  const readOne = (visit: Visit): Promise<Archive> =>
    withLink(
      request.location,
      () => settings,
      'RMQ-1042',
      (location) => readAlone(location, request, visit),
    );
  try {
    const archive = request.isDryRun
      ? await readOne(({ header, bytes }) => onProgress('verifying', bytes, header.expectedBytes))
      : await fillStage(settings, null, readOne, onProgress);
    return { archive, links: [request.location] };
  } catch (error) {
    if (!(error instanceof NeedsChain)) throw error;
    const chain = await findChain(settings, request, error.header);
    const archive = await verifyChain(settings, chain, onProgress);
    if (!request.isDryRun) await fillStage(settings, archive, (visit) => readChain(settings, chain, visit), onProgress);
    return { archive, links: chain.map(({ name }) => name) };
  }
}

/** A full backup may come from a pipe, so there is no separate look at the header. @throws NeedsChain before it visits anything. */
function readAlone(location: BackupLocation, request: BackupRestoreRequest, visit: Visit): Promise<Archive> {
  return readArchive(location.read(), async (item) => {
    const { header, content } = item;
    if (header.base === undefined && request.bases.length > 0)
      throw refusal(`${request.location} is a full backup, and has no base`, 'Name the newest backup first, or leave out --base');
    if (content.kind === 'header' && header.base !== undefined) {
      if (await location.exists()) throw new NeedsChain(header);
      if (!request.isDryRun)
        throw refusal('an incremental backup cannot be restored from a pipe', 'Write each link to a file, and name the newest');
    }
    await visit(item);
  });
}

async function fillStage(
  settings: Settings,
  goal: Archive | null,
  read: (visit: Visit) => Promise<Archive>,
  onProgress: BackupProgress,
): Promise<Archive> {
  const stage = new Stage(settings, goal);
  try {
    const archive = await read(async (item) => {
      await stage.take(item);
      await onProgress('restoring', item.bytes, goal?.bytes ?? item.header.expectedBytes);
    });
    await stage.finish(archive);
    return archive;
  } finally {
    await stage.close();
  }
}

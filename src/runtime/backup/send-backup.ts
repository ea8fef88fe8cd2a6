import type { Clock } from '../../base/clock.js';
import { BrokerError, describeError } from '../../base/errors.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import type { DirectObjects } from '../../journal/direct/direct-lane.js';
import { epochOfName } from '../../journal/direct/epochs.js';
import type { SnapshotExtent } from '../../journal/snapshot/journal-snapshot.js';
import { dataNodes, unionOf } from '../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../metadata/ports.js';
import { checksum } from '../../storage/checksum.js';
import { ObjectError, type ObjectPage, type RemoteStorage } from '../../storage/objects/ports.js';
import { FORMAT_NEWEST } from '../data-directory/journal-shape.js';
import { BufferGarbage } from '../threads/buffer-garbage.js';
import type { BackupHeader } from './archive.js';
import type { BackupHistory } from './backup-history.js';
import { BackupFailure, BrokerSnapshot, type SnapshotSources } from './broker-snapshot.js';
import { FrameWriter, SIGNATURE } from './frames.js';

export interface BackedUpNode extends SnapshotSources {
  readonly reader: CatalogueReader;
  readonly remote: RemoteStorage | null;
  readonly clock: Clock;
  readonly history: BackupHistory;
  /** Writes to the log and to the audit log. */
  readonly note: (event: 'started' | 'sent' | 'failed', fields: { readonly id: string; readonly why?: string }) => void;
}

/** The bytes of a backup, read as fast as the caller takes them. If the broker gives up, the last frame says why. */
export async function* sendBackup(node: BackedUpNode): AsyncGenerator<Uint8Array> {
  const snapshot = new BrokerSnapshot(node);
  const { id } = snapshot;
  const frames = new FrameWriter();
  let why: string | null = 'the client went away';
  node.note('started', { id });
  node.history.begin({ id, kind: 'full', location: '', resumes: 0, copiedBytes: 0 });
  let bytes = 0;
  try {
    yield SIGNATURE;
    const garbage = new BufferGarbage(2);
    for await (const piece of contentFrames(node, snapshot, frames)) {
      yield piece;
      bytes += piece.length;
      node.history.onProgress(id, bytes, 0);
      garbage.onReceived(piece.length);
    }
    why = null;
  } catch (error) {
    const isExpected = error instanceof BackupFailure || error instanceof BrokerError || error instanceof ObjectError;
    why = isExpected ? error.message : describeError(error);
  } finally {
    await snapshot.release();
    node.history.end(id, why === null ? 'sent' : 'failed', why ?? '');
    if (why === null) node.note('sent', { id });
    else node.note('failed', { id, why });
  }
  yield* why === null ? frames.encode('end', []) : frames.encode('failure', [Buffer.from(why)]);
}

async function* contentFrames(node: BackedUpNode, snapshot: BrokerSnapshot, frames: FrameWriter): AsyncGenerator<Uint8Array> {
  const takenAtMs = Math.floor(node.clock.nowMs());
  const { extents, catalogue } = await snapshot.take();
  const cluster = node.reader.get('cluster', {});
  if (cluster?.id !== catalogue.clusterId) throw new BackupFailure('this node is joining a cluster');
  const header: BackupHeader = {
    id: snapshot.id,
    version: PRODUCT_VERSION,
    format: FORMAT_NEWEST,
    takenAtMs,
    cluster: { id: cluster.id, name: cluster.name, createdAtMs: cluster.createdAtMs },
    shape: node.shards.shape,
    expectedBytes: extents.reduce((sum, { bytes }) => sum + bytes, 0),
    usesStore: extents.some(({ usesStore }) => usesStore),
    warnings: warningsOf(node.reader, extents),
  };
  yield* frames.encode('header', [Buffer.from(JSON.stringify(header))]);
  for (const chunk of catalogue.chunks) yield* frames.encode('catalogue', [chunk]);
  for await (const item of snapshot.items()) {
    if (item.kind === 'part') yield* frames.encode('part', [item.part], item.lane, item.segment);
    else if (node.remote === null) throw new BackupFailure('some streams are tiered, but this node has no storage.remote.url');
    else if (item.kind === 'object') yield* frames.encode('object', await objectBody(node.remote, item.name, item.checksum));
    else for await (const name of directNames(node.remote, item)) yield* frames.encode('object', await objectBody(node.remote, name, null));
  }
}

function warningsOf(reader: CatalogueReader, extents: readonly SnapshotExtent[]): string[] {
  const warnings: string[] = [];
  const quarantined = extents.reduce((sum, extent) => sum + extent.quarantined, 0);
  if (quarantined > 0) warnings.push(`Damaged segments that the broker had set aside, and that are not in the backup: ${quarantined}.`);
  if (unionOf(reader) === null && dataNodes(reader).length > 1)
    warnings.push('The nodes of the cluster are separate brokers, so the backup has the messages of one node only.');
  return warnings;
}

/** @param expected null for a direct object, whose batches have checksums of their own. */
async function objectBody(remote: RemoteStorage, name: string, expected: number | null): Promise<Uint8Array[]> {
  const bytes = await remote.read(name);
  if (bytes === null) throw new BackupFailure(`the object ${name} is missing from the remote store`);
  if (expected !== null && checksum(bytes, 0, bytes.length) !== expected >>> 0)
    throw new BackupFailure(`the object ${name} in the remote store does not match its checksum`);
  return [Buffer.from(`${name}\n`), bytes];
}

async function* directNames(remote: RemoteStorage, { folder, firstEpoch, lastEpoch }: DirectObjects): AsyncGenerator<string> {
  let next: string | null = null;
  do {
    const page: ObjectPage = await remote.list(folder, next);
    for (const { name } of page.objects) {
      const epoch = epochOfName(name);
      if (epoch !== null && epoch >= firstEpoch && epoch <= lastEpoch) yield name;
    }
    next = page.next;
  } while (next !== null);
}

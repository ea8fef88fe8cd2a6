import { randomUUID } from 'node:crypto';
import { ONE_NODE_ONLY } from '../../../admin/backup-report.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError, describeError } from '../../../base/errors.js';
import { PRODUCT_VERSION } from '../../../base/version.js';
import type { DirectObjects } from '../../../journal/direct/direct-lane.js';
import { epochOfName } from '../../../journal/direct/epochs.js';
import type { SnapshotExtent } from '../../../journal/snapshot/journal-snapshot.js';
import { dataNodes, unionOf } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { checksum } from '../../../storage/checksum.js';
import { ObjectError, type ObjectPage, type RemoteStorage } from '../../../storage/objects/ports.js';
import { FORMAT_NEWEST } from '../../core/data-directory/journal-shape.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import type { BackupHeader } from './archive.js';
import { type BackupHistory, CLIENT_GONE } from './backup-history.js';
import { BACKUP_ORDER, type PassOrder } from './backup-order.js';
import { BackupFailure, BrokerSnapshot, SnapshotLost, type SnapshotSources } from './broker-snapshot.js';
import { FrameWriter, SIGNATURE } from './frames.js';

export interface BackedUpNode extends SnapshotSources {
  readonly reader: CatalogueReader;
  readonly remote: RemoteStorage | null;
  readonly clock: Clock;
  readonly history: BackupHistory;
  /** Writes to the log and to the audit log. */
  readonly note: (event: 'started' | 'sent' | 'interrupted' | 'failed', fields: { readonly id: string; readonly why?: string }) => void;
}

/** The errors of shards and of the catalogue that have no leader at the moment. */
const TEMPORARY_CODES: readonly string[] = ['RMQ-1024', 'RMQ-1029'];

/** Carries out an order of robust-ctl. An older one sends none, and gets a full backup. @throws if the order is not valid. */
export async function* sendBackup(node: BackedUpNode, orderLine: string | null): AsyncGenerator<Uint8Array> {
  const order = orderLine === null ? plainOrder() : BACKUP_ORDER.parse(JSON.parse(orderLine));
  if (order.kind === 'pass') yield* sendPass(node, order, orderLine !== null);
  else node.history.end(order.id, order.error === null ? 'saved' : 'failed', order.error ?? '', order.storedBytes);
}

function plainOrder(): PassOrder {
  const held = { groupLanes: 0, segments: [], objects: [] };
  return { kind: 'pass', id: randomUUID(), attempt: 1, resumes: 0, copiedBytes: 0, location: '', base: null, clusterId: null, held };
}

/** The bytes of one pass, read as fast as the caller takes them. If the broker gives up, the last frame says why. */
async function* sendPass(node: BackedUpNode, order: PassOrder, canResume: boolean): AsyncGenerator<Uint8Array> {
  const { id, location, resumes, copiedBytes } = order;
  const snapshot = new BrokerSnapshot(node, id, order.attempt);
  const frames = new FrameWriter();
  let end: 'sent' | 'interrupted' | 'failed' = 'failed';
  let why = CLIENT_GONE;
  node.note('started', { id });
  node.history.begin({ id, kind: order.base === null ? 'full' : 'incremental', location, resumes, copiedBytes });
  try {
    yield SIGNATURE;
    const { header, chunks } = await takeSnapshot(node, snapshot, order);
    let bytes = copiedBytes;
    node.history.onProgress(id, bytes, copiedBytes + header.expectedBytes);
    yield* frames.encode('header', [Buffer.from(JSON.stringify(header))]);
    for (const chunk of chunks) yield* frames.encode('catalogue', [chunk]);
    const garbage = new BufferGarbage(2);
    for await (const piece of contentFrames(node, snapshot, new Set(order.held.objects), frames)) {
      yield piece;
      bytes += piece.length;
      node.history.onProgress(id, bytes, copiedBytes + header.expectedBytes);
      garbage.onReceived(piece.length);
    }
    [end, why] = ['sent', ''];
  } catch (error) {
    const isExpected = error instanceof BackupFailure || error instanceof BrokerError || error instanceof ObjectError;
    const isTemporary = error instanceof SnapshotLost || (error instanceof BrokerError && TEMPORARY_CODES.includes(error.code));
    why = isExpected ? error.message : describeError(error);
    if (isTemporary && canResume) end = 'interrupted';
  } finally {
    await snapshot.release();
    node.history.end(id, end, why);
    node.note(end, end === 'sent' ? { id } : { id, why });
  }
  yield* end === 'sent' ? frames.encode('end', []) : frames.encode(end === 'failed' ? 'failure' : 'interruption', [Buffer.from(why)]);
}

async function takeSnapshot(
  node: BackedUpNode,
  snapshot: BrokerSnapshot,
  { id, base, clusterId, held }: PassOrder,
): Promise<{ readonly header: BackupHeader; readonly chunks: readonly Uint8Array[] }> {
  const takenAtMs = Math.floor(node.clock.nowMs());
  const cluster = node.reader.get('cluster', {});
  if (cluster !== null && clusterId !== null && cluster.id !== clusterId)
    throw new BackupFailure(
      `${base ?? 'the beginning of the backup'} is from another broker, or from before a restore: ` +
        `it has cluster ${clusterId}, and this is cluster ${cluster.id}; take a full backup`,
    );
  const { extents, catalogue } = await snapshot.take(held);
  if (cluster?.id !== catalogue.clusterId) throw new BackupFailure('this node is joining a cluster');
  const header: BackupHeader = {
    id,
    version: PRODUCT_VERSION,
    format: FORMAT_NEWEST,
    takenAtMs,
    cluster: { id: cluster.id, name: cluster.name, createdAtMs: cluster.createdAtMs },
    shape: snapshot.shape,
    expectedBytes: extents.reduce((sum, { bytes }) => sum + bytes, 0),
    usesStore: extents.some(({ usesStore }) => usesStore),
    warnings: warningsOf(node.reader, extents),
  };
  return { header, chunks: catalogue.chunks };
}

async function* contentFrames(
  { remote }: BackedUpNode,
  snapshot: BrokerSnapshot,
  heldObjects: ReadonlySet<string>,
  frames: FrameWriter,
): AsyncGenerator<Uint8Array> {
  // An object never changes, and its name is never used again.
  const objectFrame = async (store: RemoteStorage, name: string, expected: number | null): Promise<Uint8Array[]> => {
    if (heldObjects.has(name)) return frames.encode('kept', [Buffer.from(name)]);
    try {
      return frames.encode('object', await objectBody(store, name, expected));
    } catch (error) {
      await snapshot.confirm(); // A new leader has no pins, and may have deleted the object.
      throw error;
    }
  };
  for await (const item of snapshot.items()) {
    if (item.kind === 'part') yield* frames.encode('part', [item.part], item.lane, item.segment);
    else if (item.kind === 'kept') yield* frames.encode('kept', [], item.lane, item.segment);
    else if (remote === null) throw new BackupFailure('some streams are tiered, but this node has no storage.remote.url');
    else if (item.kind === 'object') yield* await objectFrame(remote, item.name, item.checksum);
    else for await (const name of directNames(remote, item)) yield* await objectFrame(remote, name, null);
  }
}

function warningsOf(reader: CatalogueReader, extents: readonly SnapshotExtent[]): string[] {
  const warnings: string[] = [];
  const quarantined = extents.reduce((sum, extent) => sum + extent.quarantined, 0);
  if (quarantined > 0) warnings.push(`Damaged segments that the broker had set aside, and that are not in the backup: ${quarantined}.`);
  if (unionOf(reader) === null && dataNodes(reader).length > 1) warnings.push(ONE_NODE_ONLY);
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

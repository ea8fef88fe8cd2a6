import { setImmediate as nextTurn } from 'node:timers/promises';
import { BrokerError } from '../../../base/errors.js';
import type { Catalogue } from '../../../metadata/catalogue/catalogue.js';
import { RESOURCE_KINDS } from '../../../metadata/catalogue/record-forms.js';
import type { ResourceKind } from '../../../metadata/catalogue/resources.js';
import { isReservedSetting } from '../../../metadata/cluster-records.js';
import type { MetadataAccess } from '../../../metadata/grpc/ports.js';
import type { CatalogueSnapshot } from './orders.js';

/** A restored cluster has other nodes. The record of the cluster stays out too, because it has the hash of the join token. */
const KINDS_OF_MEMBERS: readonly ResourceKind[] = ['cluster', 'node', 'shape', 'placement'];

const LEADER_MS_MAX = 10_000;

/** Waits until this node has applied everything that was committed before. It rejects with RMQ-1029. */
export async function catchUp(access: MetadataAccess): Promise<void> {
  const isFresh = await new Promise<boolean>((resolve) => access.read(LEADER_MS_MAX, ({ kind }) => resolve(kind === 'fresh')));
  if (!isFresh) throw new BrokerError('RMQ-1029', '(no leader has confirmed the catalogue)');
}

/** Captures the catalogue for a backup or a checkpoint in the remote store, and encodes one chunk in each turn. */
export async function snapshotOf(catalogue: Catalogue): Promise<CatalogueSnapshot> {
  const { revision } = catalogue.reader;
  const clusterId = catalogue.reader.get('cluster', {})?.id ?? '';
  const chunks: Uint8Array[] = [];
  const kinds = RESOURCE_KINDS.filter((kind) => !KINDS_OF_MEMBERS.includes(kind));
  // Reserved settings belong to these nodes too. They have the generated encryption key and the dashboard's sessions.
  for (const chunk of catalogue.encodeFull(kinds, (setting) => !isReservedSetting(setting))) {
    chunks.push(chunk);
    await nextTurn();
  }
  return { clusterId, revision, chunks };
}

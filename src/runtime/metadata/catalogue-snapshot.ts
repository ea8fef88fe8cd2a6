import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Catalogue } from '../../metadata/catalogue/catalogue.js';
import { RESOURCE_KINDS } from '../../metadata/catalogue/record-forms.js';
import type { ResourceKind } from '../../metadata/catalogue/resources.js';
import type { CatalogueSnapshot } from './orders.js';

/** A restored cluster has other nodes. The record of the cluster stays out too, because it has the hash of the join token. */
const KINDS_OF_MEMBERS: readonly ResourceKind[] = ['cluster', 'node', 'shape', 'placement'];

/** Captures the catalogue for a checkpoint in the remote store, and encodes one chunk in each turn. */
export async function snapshotOf(catalogue: Catalogue): Promise<CatalogueSnapshot> {
  const { revision } = catalogue.reader;
  const clusterId = catalogue.reader.get('cluster', {})?.id ?? '';
  const chunks: Uint8Array[] = [];
  for (const chunk of catalogue.encodeFull(RESOURCE_KINDS.filter((kind) => !KINDS_OF_MEMBERS.includes(kind)))) {
    chunks.push(chunk);
    await nextTurn();
  }
  return { clusterId, revision, chunks };
}

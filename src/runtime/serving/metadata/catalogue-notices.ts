import type { ChangesDelta } from '../../../metadata/catalogue/delta.js';
import { encodeDelta } from '../../../metadata/catalogue/delta-codec.js';
import { RESOURCE_KINDS } from '../../../metadata/catalogue/record-forms.js';
import type { ResourceKind } from '../../../metadata/catalogue/resources.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import type { MetadataNotice } from './orders.js';

/* Encodes the catalogue for the other threads. Secrets are decrypted here, so these bytes must never be stored or sent to another node. */

/** Positions of consumers change all the time: they are asked for when they are needed. */
const KINDS_OF_MAIN: ReadonlySet<ResourceKind> = new Set(RESOURCE_KINDS.filter((kind) => kind !== 'offset' && kind !== 'group'));
const KINDS_OF_THREADS: ReadonlySet<ResourceKind> = new Set([...KINDS_OF_MAIN].filter((kind) => kind !== 'secret'));

export function fullNotice({ catalogue, encryption }: MetadataNode, isConfirmed: boolean): MetadataNotice {
  const encode = (kinds: ReadonlySet<ResourceKind>): Uint8Array[] =>
    catalogue.encodeShared(kinds, (kind, record) => encryption.decryptRecord(kind, record));
  const withSecrets = catalogue.reader.count('secret') > 0 ? encode(KINDS_OF_MAIN) : null;
  return { kind: 'full', chunks: encode(KINDS_OF_THREADS), withSecrets, isConfirmed };
}

export function deltaNotice({ encryption }: MetadataNode, stored: ChangesDelta): MetadataNotice {
  const delta = encryption.decryptDelta(stored);
  const withSecrets = delta.changes.some(({ kind }) => kind === 'secret') ? encodeDelta(delta, KINDS_OF_MAIN) : null;
  return { kind: 'delta', bytes: encodeDelta(delta, KINDS_OF_THREADS), withSecrets };
}

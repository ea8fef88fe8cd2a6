import type { NeededKey } from '../../../base/key-trial.js';
import { NewerVersion } from '../../../metadata/catalogue/forms.js';
import { decodeState } from '../../../metadata/catalogue/full-state.js';
import type { ResourceKind, ResourceRecord } from '../../../metadata/catalogue/resources.js';
import { type SecretHolder, secretsIn } from '../../../metadata/encryption/secret-fields.js';
import { tryKeys } from '../../../metadata/encryption/try-keys.js';

/** Lists the keys that the secrets in the catalogue of a backup need. @returns null if a newer version wrote the catalogue. */
export function neededKeysOf(chunks: readonly Uint8Array[]): NeededKey[] | null {
  const holders: SecretHolder[] = [];
  const onRecord = <K extends ResourceKind>(kind: K, record: ResourceRecord<K>): void => {
    if (kind !== 'secret' && kind !== 'user') return;
    const holder = record as SecretHolder; // The kind says what the record is.
    if (secretsIn(holder).length > 0) holders.push(holder);
  };
  try {
    decodeState(chunks, { onHead: () => {}, onRecord, onRequest: () => {} });
  } catch (error) {
    if (error instanceof NewerVersion) return null;
    throw error;
  }
  return tryKeys(holders, []).map(({ id, secrets }) => ({ id, secrets }));
}

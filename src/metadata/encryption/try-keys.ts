import { encryptionKeyIdOf } from '../../base/encrypted-text.js';
import type { KeyTrial, SecretName } from '../../base/key-trial.js';
import { KeyRing } from './key-ring.js';
import { contextOf, kindOf, type SecretHolder, secretsIn } from './secret-fields.js';

/** Decrypts the secrets of all holders with the given keys. @returns one result for each key that a secret needs. */
export function tryKeys(holders: Iterable<SecretHolder>, keys: readonly string[]): KeyTrial[] {
  const ring = new KeyRing(keys);
  const trials = new Map<string, { secrets: number; readonly unreadable: SecretName[] }>();
  for (const holder of holders) {
    const texts = secretsIn(holder);
    for (const id of new Set(texts.map(encryptionKeyIdOf))) {
      if (id === null) continue;
      const trial = trials.get(id) ?? { secrets: 0, unreadable: [] };
      trials.set(id, trial);
      trial.secrets += 1;
      if (texts.some((text) => encryptionKeyIdOf(text) === id && ring.decrypt(text, contextOf(holder)) === null))
        trial.unreadable.push({ kind: kindOf(holder), tenant: holder.tenant, name: holder.name });
    }
  }
  return [...trials].map(([id, trial]) => ({ id, hasKey: ring.ids.includes(id), ...trial }));
}

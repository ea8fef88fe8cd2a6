import { isDeepStrictEqual } from 'node:util';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import { generatedKeyOf } from '../../../metadata/encryption/generated-key.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import { keepKeys, keyFileOf } from '../../core/data-directory/key-file.js';

/** Copies the generated key into the key file of the data directory, and finds the keys that an operator has put there. */
export class KeyFileKeeper {
  readonly #dataPath: string;
  readonly #log: Logger;
  #keys: readonly string[];
  #lastFailure = '';

  /** @throws BrokerError RMQ-1005. */
  constructor(dataPath: string, log: Logger) {
    this.#dataPath = dataPath;
    this.#log = log;
    this.#keys = keepKeys(dataPath, []);
  }

  get keys(): readonly string[] {
    return this.#keys;
  }

  /** Touches the file only while it lacks the generated key, or the node lacks a key. @returns true if the node has got other keys. */
  update({ reader, encryption }: MetadataNode): boolean {
    const generated = generatedKeyOf(reader);
    const isUnsaved = generated !== null && !this.#keys.includes(generated);
    if (!isUnsaved && !encryption.hasUnreadableSecrets) return false;
    const before = this.#keys;
    try {
      this.#keys = keepKeys(this.#dataPath, generated === null ? [] : [generated]);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      if (error.message !== this.#lastFailure) this.#log.error('encryption.key-file', 'the key file cannot be used', { error });
      this.#lastFailure = error.message;
      return false;
    }
    if (isUnsaved)
      this.#log.info('encryption.key-saved', 'keep a copy of the encryption key: restoring the stored secrets from a backup needs it', {
        path: keyFileOf(this.#dataPath),
      });
    if (isDeepStrictEqual(this.#keys, before)) return false;
    encryption.setFileKeys(this.#keys);
    return true;
  }
}
